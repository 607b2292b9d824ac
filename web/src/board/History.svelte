<!-- A team's results and submissions, in a dialog. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import Letter from "../contest/Letter.svelte";
  import Logo from "../contest/Logo.svelte";
  import { minuteOf } from "../contest/phase";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Table from "../parts/Table.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { figuresOf, headsOf, type Row } from "./rows";

  interface Props {
    context: ContestContext;
    row: Row;
    /** Later submissions are left out. */
    at?: string;
    /** Staff receive frozen verdicts, but must not see them on top of a frozen scoreboard. */
    isFrozen: boolean;
    onclose: () => void;
  }

  const { context, row, at, isFrozen, onclose }: Props = $props();
  const MAX_LINES = 200;
  const contest = $derived(context.view);
  const team = $derived(row.teamId);
  const progress = $derived(row.problems.map((cell) => `${cell.numJudged}+${cell.numPending}`).join());
  const page = new Reading(() => {
    void progress;
    return unwrap(
      api.GET("/api/v1/submissions", { params: { query: { contest: context.id, team, limit: MAX_LINES } } }),
    );
  });
  const lines = $derived(
    page.value?.submissions.filter((line) => !at || Date.parse(line.receivedAt) < Date.parse(at)).toReversed() ?? [],
  );
  const hides = (time: string) => isFrozen && Date.parse(time) >= Date.parse(contest.freezeTime ?? "");
  const figures = $derived([
    ["Rank", row.status ? "–" : row.rank],
    ...headsOf(contest.scoring).map((head, at) => [head, figuresOf(row)[at]]),
    ...(row.status ? [] : (row.groups ?? [])).map(({ name, rank }) => [`Rank in ${name}`, rank]),
  ]);
</script>

<Dialog title={row.teamName} {onclose}>
  <div class="row">
    {#if row.logo}<Logo contestId={context.id} {team} name={row.teamName} logo={row.logo} />{/if}
    {#if row.organization}<bdi class="muted">{row.organization}</bdi>{/if}
    {#if row.medal}<span class="badge {row.medal}">{row.medal} medal</span>{/if}
  </div>
  <dl class="row">
    {#each figures as [name, value], at (at)}<div>
        <dt class="eyebrow">{name}</dt>
        <dd>{value}</dd>
      </div>{/each}
  </dl>
  <Failure of={page} />
  {#if lines.length}
    {#if page.value?.nextCursor}<small>These are the last {MAX_LINES} submissions.</small>{/if}
    <Table name="History" heads={["Minute", "Problem", "Verdict"]}>
      {#each lines as line (line.id)}
        <tr>
          <td>{minuteOf(contest, line.receivedAt, context.teams.get(row.teamId))}</td>
          <td class="wide">
            <Letter of={context.listed(line.problem) ?? { label: "?" }} />
            <bdi>{context.summary(line.problem)?.name}</bdi>
          </td>
          <td>
            {#if hides(line.receivedAt)}<span class="badge wait">? Pending</span>{:else}<Verdict of={line} />{/if}
          </td>
        </tr>
      {/each}
    </Table>
  {:else if page.value}<p class="muted">There are no submissions that you can see.</p>{/if}
</Dialog>

<style>
  td.wide {
    min-width: 0;
  }
  @media (max-width: 600px) {
    td bdi {
      display: none;
    }
  }
  dl,
  dd {
    margin: 0;
  }
  dl {
    column-gap: 1.5rem;
  }
  dd {
    font-size: 1.6rem;
    font-weight: 800;
    line-height: 1.2;
  }
</style>
