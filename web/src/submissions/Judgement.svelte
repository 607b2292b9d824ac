<!-- Live judging progress: a square per testcase, and the details of the first failure. -->
<script lang="ts">
  import { verdictOf } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { Schemas } from "../server/api";
  import type { Progress } from "./followed.svelte";
  import Testcase from "./Testcase.svelte";

  const { view, samples = [] }: { view: Progress; samples?: Schemas["Sample"][] } = $props();
  let chosen = $state<number>();
  const runs = $derived(view.runs ?? []);
  const run = $derived(runs.find((one) => one.ordinal === chosen) ?? runs.find((one) => one.verdict !== "AC"));
</script>

<div class="row">
  <Verdict of={view} />
  {#if view.queue && view.status === "queued"}<small>position {view.queue.position} in the queue</small>{/if}
  {#if runs.length}<small>
      {runs.filter((one) => one.verdict === "AC").length} of {view.testcaseCount} testcases passed
    </small>{:else}<small>{view.message}</small>{/if}
</div>
{#if view.compile?.message}<Text name="Compiler" text={view.compile.message} />{/if}
{#if runs.length}
  <div class="row squares">
    {#each runs as one (one.ordinal)}{const { text, tone } = $derived(verdictOf(one))}
      <button
        class={tone}
        title={one.testcase}
        aria-label="{one.testcase}: {text}"
        aria-pressed={one === run}
        onclick={() => (chosen = one.ordinal)}
      >
        {text[0]}
      </button>
    {/each}
    {#each { length: Math.min(200, Math.max(0, (view.testcaseCount ?? 0) - runs.length)) }, at (at)}<span></span>{/each}
  </div>
{/if}
{#if run}<Testcase {run} expected={samples.find((one) => one.name === run.testcase)?.output} />{/if}
{#if view.staffMessage}<Text name="For staff" text={view.staffMessage} />{/if}

<style>
  .squares {
    gap: 4px;
  }
  .squares > * {
    width: 1.7rem;
    height: 1.7rem;
    padding: 0;
    border: 0;
    border-radius: 5px;
  }
  span {
    background: var(--sunken);
  }
  [aria-pressed="true"] {
    box-shadow: inset 0 0 0 2px;
  }
</style>
