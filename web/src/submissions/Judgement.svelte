<!-- Live judging progress: a square per testcase, and the details of the first failure. -->
<script lang="ts">
  import { scoreText, verdictOf } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";
  import type { Progress } from "./followed.svelte";
  import Testcase from "./Testcase.svelte";

  interface Props {
    view: Progress;
    samples?: Schemas["Sample"][];
    isFunction?: boolean;
    /** The user's own arguments, on which the function ran. */
    args?: string;
  }

  const { view, samples = [], isFunction = false, args }: Props = $props();
  let chosen = $state<number>();
  const runs = $derived(view.runs ?? []);
  const run = $derived(
    runs.find((one) => one.ordinal === chosen) ??
      runs.find((one) => one.verdict !== "AC") ??
      (isFunction && view.samplesOnly ? runs[0] : undefined),
  );
  const sample = $derived(samples.find((one) => one.name === run?.testcase));
  const isCustom = $derived(runs[0]?.testcase === "sample/(custom)");
  const { text, tone } = $derived(verdictOf(isCustom && view.verdict === "AC" ? { verdict: "OK" } : view));
  const isSample = (run: Schemas["RunView"]) => run.testcase.startsWith("sample/");
  /** The number of testcases that this user can see, once they have all run. */
  const total = $derived(view.feedback === "verdict" ? runs.length : (view.testcaseCount ?? runs.length));
  const passed = $derived(runs.filter((one) => verdictOf(one).tone === "good").length);
  const kind = $derived(view.feedback === "verdict" || view.samplesOnly ? "samples" : "testcases");

  function toneOf({ score, maxScore, message }: Schemas["SubtaskView"]) {
    if (!score) return maxScore !== 0 && "bad";
    return message || score < (maxScore ?? 0) ? "warn" : "good";
  }
</script>

<div class="verdict {tone}">
  <b>{text}</b>
  {#if view.queue && view.status === "queued"}<span>position {view.queue.position} in the queue</span>
  {:else if runs.length && !isCustom && !(kind === "samples" && view.subtasks?.length)}<span>
      {`${passed} of ${total} ${kind} passed`}
    </span>
  {:else if view.verdict === "JE"}<span>{view.message}</span>{/if}
</div>
{#if view.subtasks?.length}
  <ul aria-label="Subtasks">
    {#each view.subtasks as subtask, at (at)}
      <li>
        <span class={["badge", toneOf(subtask)]}>
          Subtask {subtask.name}: {scoreText(subtask.score, subtask.maxScore)}
        </span>
        {#if subtask.message}<small>{subtask.message}</small>{/if}
      </li>
    {/each}
  </ul>
{/if}
{#if view.verdict === "CE" && !view.compile?.message}<p>{view.message}</p>{/if}
{#if view.compile?.message}<Text name="Compiler" text={view.compile.message} />{/if}
{#if runs.length && !isCustom}
  <div class="row squares">
    {#each runs as one (one.ordinal)}{const result = $derived(verdictOf(one))}
      <button
        class={result.tone}
        title={one.testcase}
        aria-label="{one.testcase}: {result.text}"
        aria-pressed={one === run}
        onclick={() => (chosen = one.ordinal)}
      >
        {result.text[0]}
      </button>
    {/each}
    {#each { length: Math.min(200, Math.max(0, total - runs.length)) }, at (at)}<span></span>{/each}
    {#if view.feedback === "verdict"}<small>This contest does not show secret testcases.</small>{/if}
  </div>
{/if}
{#if run}<Testcase
    {run}
    isMeasured={!view.feedback || isSample(run)}
    hasVerdict={run.verdict !== view.verdict}
    expected={sample?.output}
    args={isFunction || run.returnValue != null ? (args ?? sample?.input) : undefined}
  />{/if}
{#if view.staffMessage}<Text name="For staff" text={view.staffMessage} />{/if}

<style>
  .verdict {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    justify-content: space-between;
    gap: 0 1rem;
    padding: 0.5rem 0.9rem;
    border-radius: 10px;
  }
  b {
    font-size: 1.65rem;
    line-height: 1.3;
  }
  ul {
    display: grid;
    gap: 0.3rem;
    margin: 0;
    padding: 0;
    list-style: none;
    overflow-wrap: anywhere;
  }
  .squares {
    gap: 4px;
  }
  .squares > :not(small) {
    width: 1.7rem;
    height: 1.7rem;
    padding: 0;
    border: 0;
    border-radius: 5px;
  }
  .squares span {
    background: var(--sunken);
  }
  [aria-pressed="true"] {
    box-shadow: inset 0 0 0 2px;
  }
</style>
