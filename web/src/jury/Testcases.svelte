<!-- All testcases of a judgement, including those that were skipped, and the evidence of one. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { millis, testcaseName, verdictOf } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import { api, ApiError, unwrap } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import type { Progress } from "../submissions/followed.svelte";
  import Evidence from "./Evidence.svelte";

  const { id, view }: { id: string; view: Progress } = $props();
  const POLL_MS = 1000;
  const generation = $derived(view.generation);
  const params = $derived({ path: { id }, query: { generation } });
  const runs = $derived(view.runs ?? []);
  /** Null if nobody has asked for the run, and undefined if the user may not see it. */
  const rerun = new Reading(() =>
    unwrap(api.GET("/api/v1/submissions/{id}/run-remaining", { params })).catch((error) => {
      if (!(error instanceof ApiError && [403, 404].includes(error.status))) throw error;
      return error.status === 404 ? null : undefined;
    }),
  );
  const isRunning = $derived(Boolean(rerun.value && rerun.value.status !== "done"));
  const later = $derived(rerun.value?.runs ?? []);
  const byOrdinal = (all: typeof runs) => Object.fromEntries(all.map((run) => [run.ordinal, run]));
  const [own, repeated] = $derived([byOrdinal(runs), byOrdinal(later)]);
  const total = $derived(view.testcaseCount ?? runs.length);
  const passed = (all: typeof runs) => all.filter((run) => run.verdict === "AC").length;
  let chosen = $state<number>();
  let prefersRerun = $state(false);
  const ordinal = $derived(chosen ?? (runs.find((run) => run.verdict !== "AC") ?? runs[0])?.ordinal ?? 1);
  const starting = new Action();

  async function start() {
    rerun.value = await unwrap(api.POST("/api/v1/submissions/{id}/run-remaining", { params }));
    prefersRerun = runs.length >= total;
  }

  function revealChosen(squares: HTMLElement) {
    const top = squares.querySelector<HTMLElement>("[aria-pressed=true]")?.offsetTop ?? 0;
    squares.scrollTop = top - squares.clientHeight / 2;
  }

  $effect(() => {
    if (!rerun.value || !isRunning) return;
    const timer = setTimeout(() => rerun.again(), POLL_MS);
    return () => clearTimeout(timer);
  });
</script>

<div class="row">
  <p role="status">
    {passed(runs)} of {total} testcases passed{runs.length < total ? `, ${total - runs.length} skipped` : ""}.
    {#if isRunning}Running all testcases…{:else if later.length}In the jury’s run, {passed(later)} passed.{/if}
  </p>
  {#if rerun.value !== undefined && me.may("judge")}
    <button class="small push" aria-disabled={isRunning || starting.busy} onclick={() => starting.run(start)}>
      {runs.length < total && !later.length ? "Run the remaining testcases" : "Run again for full outputs"}
    </button>
  {/if}
</div>
<Failure of={starting} /><Failure of={rerun} />
{#if rerun.value?.staffMessage}<Text name="The jury’s run failed" text={rerun.value.staffMessage} />{/if}
<div class="row squares" role="group" aria-label="Testcases" {@attach revealChosen}>
  {#each { length: total }, at (at)}
    {const run = $derived(own[at + 1] ?? repeated[at + 1])}
    {const result = $derived(run && verdictOf(run))}
    {const text = $derived(run ? `${testcaseName(run)}: ${result?.text}, ${millis(run.cpuMs)}` : "not run")}
    <button
      class={[result?.tone, { later: !own[at + 1] }]}
      title={text}
      aria-label="{at + 1}, {text}"
      aria-pressed={at + 1 === ordinal}
      onclick={() => (chosen = at + 1)}
    >
      {at + 1}{#if run}<span data-mark={run.verdict === "AC" ? "✓" : run.verdict}></span>{/if}
    </button>
  {/each}
</div>
{#if own[ordinal] && repeated[ordinal]}
  <label><input type="checkbox" bind:checked={prefersRerun} /> Show the jury’s run of this testcase</label>
{/if}
<Evidence
  {id}
  {generation}
  {ordinal}
  rerun={Boolean(repeated[ordinal]) && (prefersRerun || !own[ordinal])}
  fallback={own[ordinal]}
/>

<style>
  .squares {
    gap: 4px;
    position: relative;
    max-height: 21.6rem;
    margin: -3px;
    padding: 3px;
    overflow-y: auto;
  }
  .squares button {
    display: grid;
    place-content: center;
    width: 2.3rem;
    height: 2.3rem;
    padding: 0;
    border-color: transparent;
    font-size: 0.8rem;
    font-weight: 600;
    line-height: 1.15;
  }
  .squares .later {
    border: 1px dashed var(--edge);
  }
  span::before {
    font-size: 0.65rem;
    content: attr(data-mark);
  }
  [aria-pressed="true"] {
    box-shadow: inset 0 0 0 2px;
  }
</style>
