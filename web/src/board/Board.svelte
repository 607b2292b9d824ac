<!-- The scoreboard. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Letter from "../contest/Letter.svelte";
  import { MINUTE, momentOf } from "../contest/phase";
  import type { TabProps } from "../contest/tabs";
  import Failure from "../parts/Failure.svelte";
  import { matches, moment } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import { address } from "../state/address.svelte";
  import "./board.css";
  import Controls, { type Choices } from "./Controls.svelte";
  import History from "./History.svelte";
  import { present } from "./motion";
  import Row from "./Row.svelte";
  import { headsOf, summarise } from "./rows";
  import { Standings, withOwnResults } from "./standings.svelte";

  const { contest, context }: TabProps = $props();
  /** Rows are rendered in batches, so that a large scoreboard does not block the UI. */
  const ROWS_PER_FRAME = 6;
  /** A projector is scaled for at least and at most this many teams. */
  const [FEWEST_PROJECTED, MOST_PROJECTED] = [6, 16];
  let choices = $state<Choices>({ search: "", organization: "", isJuryView: false });
  let drawn = $state(ROWS_PER_FRAME);
  let isOwnInSight = $state(true);
  let chosen = $state<string>();
  const { isShow, id: contestId } = $derived(context);
  const group = $derived(address.searchParams.get("group") ?? "");
  const view = $derived(choices.isJuryView && !isShow ? "jury" : "public");
  const at = $derived(
    choices.minute === undefined || isShow
      ? undefined
      : new Date(momentOf(contest, choices.minute * MINUTE)).toISOString(),
  );
  // The router creates this component again for another contest.
  // svelte-ignore state_referenced_locally
  const standings = new Standings(
    context.id,
    () => view,
    () => at,
  );
  const problems = $derived(standings.snapshot?.problems ?? contest.problems);
  const heads = $derived(headsOf(standings.snapshot?.scoring ?? contest.scoring));
  const isFrozen = $derived(Boolean(standings.snapshot?.freezeNotice) && view === "public");
  const team = $derived(isShow ? undefined : context.team);
  const selected = $derived(
    standings.rows.filter(
      (row) =>
        (!group || row.groups?.some((one) => one.name === group)) &&
        (!choices.organization || row.organization === choices.organization),
    ),
  );
  const shown = $derived(
    selected
      .filter((row) => matches(choices.search, row.teamName, row.organization))
      .map((row) => (row.teamId === team && isFrozen && !at ? withOwnResults(row, context) : row)),
  );
  const own = $derived(shown.find((row) => row.teamId === team));
  const chosenRow = $derived(shown.find((row) => row.teamId === chosen));
  const summaries = $derived(summarise(selected, problems));
  const hasLogos = $derived(contest.teams.some((one) => one.logo));
  const onchoose = (id: string) => (chosen = id);
  const onsight = (isInSight: boolean) => (isOwnInSight = isInSight);

  // A penalty from the jury changes no submission, so only the public row announces it.
  const frozenTime = $derived(isFrozen && !at ? selected.find((row) => row.teamId === team)?.totalTime : undefined);
  $effect(() => {
    if (frozenTime !== undefined) untrack(() => context.own.refresh());
  });

  $effect(() => (isShow ? present() : undefined));
  $effect(() => {
    const next = Math.max(ROWS_PER_FRAME, Math.min(drawn + ROWS_PER_FRAME, shown.length));
    if (next !== drawn) requestAnimationFrame(() => (drawn = next));
  });
</script>

<Title
  of={[own && !own.status && `Rank ${own.rank}`, isFrozen && "Frozen", contest.name].filter(Boolean).join(" · ")}
/>
{#if !isShow}<Controls {context} {group} bind:choices />{/if}
<Failure of={standings.past} />
{#if at}
  <p class="note wait row">
    This is the scoreboard after {choices.minute} minutes.
    <button class="small" onclick={() => (choices.minute = undefined)}>Back to the present</button>
  </p>
{/if}
{#if isFrozen}
  <p class="note wait board-note">
    ❄ The scoreboard has been frozen since {moment(contest.freezeTime ?? "")}. Later submissions are shown as pending.
    {#if own && !at}Only you see your own new results, and they do not change your rank yet.{/if}
  </p>
{:else if contest.finalisedAt && !at}<p class="note good board-note">These results are final.</p>{/if}
<table
  class={["board", { show: isShow, points: heads[0] === "Score" }]}
  aria-label="Scoreboard"
  style:--figures={heads.length}
  style:--problems={problems.length}
  style:--rows={Math.min(MOST_PROJECTED, Math.max(FEWEST_PROJECTED, shown.length))}
>
  <thead>
    <tr class="heads">
      <th scope="col" class="rank"><span>Rank</span></th>
      <th scope="col" class="team"><span class="clip" dir="auto">{group || "Team"}</span></th>
      {#each heads as head (head)}<th scope="col" class="figure"><span>{head}</span></th>{/each}
      {#each problems as problem (problem.id)}
        {const name = $derived(context.summary(problem.id)?.name)}
        <th scope="col" class="cell">
          <a href={context.path("problems", problem.label)} title={name}>
            <Letter of={problem} /><small class="clip" dir="auto">{name}</small>
          </a>
        </th>
      {/each}
    </tr>
  </thead>
  <tbody>
    {#each shown.slice(0, drawn) as row, place (row.teamId)}
      {const isOwn = $derived(row.teamId === team)}
      <Row {contestId} {row} {place} {group} {hasLogos} {isOwn} {onchoose} onsight={isOwn ? onsight : undefined} />
    {/each}
  </tbody>
  <tfoot>
    <tr class="summary">
      <th scope="row" class="team" colspan={2 + heads.length}>
        <span>Solved<span class="tried">/tried</span></span><small>first solve</small>
      </th>
      {#each summaries as { id, solved, tried, first }, at (id)}
        <td class="cell" data-label={problems[at]?.label} data-mark={solved}>
          <b>{solved}/{tried}</b><small>{solved ? `${first} min` : "–"}</small>
        </td>
      {/each}
    </tr>
    {#if own && !isOwnInSight}<Row {contestId} row={own} place={0} {group} {hasLogos} isOwn isPinned {onchoose} />{/if}
  </tfoot>
</table>
{#if standings.snapshot && !shown.length}<p class="muted">
    {standings.rows.length ? "No matching teams." : "No teams yet."}
  </p>{/if}
{#if !isShow}
  <p class="row">
    <span class="badge first">★ first to solve</span><span class="badge good">✓ solved</span>
    {#if heads[0] === "Score"}<span class="badge warn">◐ partly solved</span>{/if}
    <span class="badge bad">✗ tried</span><span class="badge wait">? pending</span>
  </p>
{/if}
{#if chosenRow}
  <History {context} row={chosenRow} {at} isFrozen={isFrozen && chosen !== team} onclose={() => (chosen = undefined)} />
{/if}
