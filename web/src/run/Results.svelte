<script lang="ts">
  import { bytes, millis } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import Errors from "../submissions/Errors.svelte";
  import Outputs from "../submissions/Outputs.svelte";
  import ReturnedFiles from "./ReturnedFiles.svelte";
  import type { Trial } from "./trials.svelte";
  import UnitTests from "./UnitTests.svelte";

  const { trials }: { trials: Trial[] } = $props();
</script>

{#each trials as { name, result }, at (name)}
  <div class="row" role="status">
    <b>{name}</b>
    {#if !result}<span class="badge wait">Running…</span>
    {:else}<Verdict of={{ verdict: result.outcome }} />{/if}
    {#if result?.cpuMs != null}<small>
        {millis(result.cpuMs)} · {bytes(result.memoryBytes)}{result.outcome === "OK" ? "" : ` · ${result.message}`}
      </small>{/if}
  </div>
  {#if at === 0 && result?.compile?.message}<Text name="Compiler" text={result.compile.message} />{/if}
  {#if result?.testCounts && result.tests?.length}<UnitTests tests={result.tests} counts={result.testCounts} />{/if}
  {#if result?.outcome === "RTE"}<Errors of={result} />{/if}
  {#if result && result.outcome !== "CE"}<Outputs of={result} hasErrors={result.outcome !== "RTE"} />{/if}
  {#if result?.files}<ReturnedFiles files={result.files} />{/if}
{/each}
