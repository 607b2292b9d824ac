<!-- All decisions about a contest and its submissions. -->
<script lang="ts">
  import { onMount } from "svelte";
  import { hasPenalty } from "../contest/words";
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import DecisionDialog from "./DecisionDialog.svelte";
  import DecisionList from "./DecisionList.svelte";
  import type { JuryContext } from "./jury.svelte";

  const { jury }: { jury: JuryContext } = $props();
  let deciding = $state<"penalty" | "pause" | "override" | "ignore">();

  onMount(() => jury.decisions.again());
</script>

<Title of="Decisions" />
<div class="row">
  <h1>Decisions</h1>
  {#if jury.mayChange}
    <div class="row push">
      {#if hasPenalty(jury.context.view.scoring)}
        <button onclick={() => (deciding = "penalty")}>Add penalty time…</button>
      {/if}
      <button onclick={() => (deciding = "pause")}>Pause judging…</button>
    </div>
  {/if}
</div>
<Failure of={jury.decisions} />
<div class="card stack">
  {#if jury.decisions.value?.length}<DecisionList {jury} decisions={jury.decisions.value} />
  {:else if jury.decisions.value}<p class="muted">No decisions yet.</p>
  {:else}<p class="muted">Loading…</p>{/if}
</div>
<small>To override a verdict or to ignore a submission, open that submission.</small>
{#if jury.mayChange}
  <div class="row">
    <small>If it was deleted or erased:</small>
    <button class="small" onclick={() => (deciding = "override")}>Override by id…</button>
    <button class="small" onclick={() => (deciding = "ignore")}>Ignore by id…</button>
  </div>
{/if}
{#if deciding}<DecisionDialog {jury} type={deciding} onclose={() => (deciding = undefined)} />{/if}
