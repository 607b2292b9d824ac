<!--
  The scoreboard. It loads a full snapshot after reconnecting, because a restart may have changed
  the contest.
-->
<script lang="ts">
  import Letter from "../contest/Letter.svelte";
  import { moment } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import type { Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import type { Message } from "../server/messages";
  import "./board.css";
  import { present } from "./motion";
  import Row from "./Row.svelte";
  import { fits, merged } from "./rows";

  const {
    contest,
    team,
    isStaff,
    isShow,
  }: { contest: Schemas["ContestView"]; team?: string; isStaff: boolean; isShow: boolean } = $props();
  /** Rows are rendered in batches, so that a large scoreboard does not block the UI. */
  const ROWS_PER_FRAME = 6;
  let rows = $state.raw<Schemas["Row"][]>([]);
  let isFrozen = $state(false);
  let unfrozen = $state(false);
  let search = $state("");
  let organization = $state("");
  let drawn = $state(ROWS_PER_FRAME);
  let field = $state<HTMLInputElement>();
  const contestId = $derived(contest.id);
  const view = $derived(unfrozen && !isShow ? "jury" : "public");
  const shown = $derived(rows.filter((row) => fits(row, search, organization)));
  const own = $derived(isShow ? undefined : rows.find((row) => row.teamId === team));
  const organizations = $derived([...new Set(contest.teams.flatMap((one) => one.organization ?? []))].sort());
  const medals = $derived(contest.teams.length < 48 ? 1 : 4);

  function hear({ type, payload }: Message) {
    if (type !== "scoreboard") return;
    const board = payload.kind === "snapshot" ? payload.standings : payload;
    if (board.contestId !== contestId || board.view !== view) return;
    if (payload.kind === "snapshot") isFrozen = Boolean(payload.standings.freezeNotice);
    rows = merged(rows, board.rows, payload.kind === "snapshot");
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "/" || event.target === field) return;
    event.preventDefault();
    field?.focus();
  }

  $effect(() => live.follow({ topic: { contestId, view }, hear }));
  $effect(() => (isShow ? present() : undefined));
  $effect(() => {
    const next = Math.max(ROWS_PER_FRAME, Math.min(drawn + ROWS_PER_FRAME, shown.length));
    if (next !== drawn) requestAnimationFrame(() => (drawn = next));
  });
</script>

<svelte:window {onkeydown} />
<Title of={[own && `Rank ${own.rank}`, isFrozen && "Frozen", contest.name].filter(Boolean).join(" · ")} />
{#if isFrozen}<p class="note warn">
    The scoreboard has been frozen since {moment(contest.freezeTime ?? "")}. Later submissions are shown as pending.
  </p>{/if}
{#if !isShow}
  <div class="row">
    <input
      type="search"
      aria-label="Search teams"
      placeholder="Search ( / )"
      size="14"
      bind:value={search}
      bind:this={field}
    />
    {#if organizations.length > 1}<select aria-label="Organisation" bind:value={organization}>
        <option value="">All organisations</option>{#each organizations as one (one)}<option>{one}</option>{/each}
      </select>{/if}
    {#if isStaff && (isFrozen || unfrozen)}<label>
        <input type="checkbox" bind:checked={unfrozen} /> Show unfrozen results
      </label>{/if}
    <a class="push" href="?show">Projector</a>
  </div>
{/if}
<table class="board" aria-label="Scoreboard">
  <thead>
    <tr class="heads">
      <th scope="col" class="rank">Rank</th><th scope="col" class="team">Team</th><th scope="col">Solved</th><th
        scope="col"
      >
        Penalty
      </th>{#each contest.problems as problem (problem.id)}<th scope="col" class="cell">
          <Letter of={problem} />
        </th>{/each}
    </tr>
    {#if own}{#key team}<Row row={own} place={0} {medals} isOwn />{/key}{/if}
  </thead>
  <tbody>
    {#each shown.slice(0, drawn) as row, place (row.teamId)}<Row
        {row}
        {place}
        {medals}
        isOwn={row.teamId === team}
      />{/each}
  </tbody>
</table>
{#if rows.length && !shown.length}<p class="muted">No matching teams.</p>{/if}
<p class="row">
  <span class="badge first">★ first to solve</span><span class="badge good">✓ solved</span><span class="badge bad">
    ✗ tried
  </span><span class="badge wait">? pending</span>
</p>
