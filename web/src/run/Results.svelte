<script lang="ts">
  import { bytes, millis } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import { firstDifference } from "../submissions/difference";
  import Outputs from "../submissions/Outputs.svelte";
  import type { Trial } from "./trials.svelte";

  const { trials }: { trials: Trial[] } = $props();
</script>

{#each trials as { name, output, result }, at (name)}
  <div class="row" role="status">
    <b>{name}</b>
    {#if !result}<span class="badge wait">Running…</span>
    {:else if result.outcome !== "OK" || output == null}<Verdict of={{ verdict: result.outcome }} />
    {:else if firstDifference(result.stdout ?? "", output) === undefined}<span class="badge good">✓ Same output</span>
    {:else}<span class="badge warn" title="If the problem has several correct answers, yours may still be accepted">
        ≠ Different output
      </span>{/if}
    {#if result?.cpuMs != null}<small>
        {millis(result.cpuMs)} · {bytes(result.memoryBytes)}{result.outcome === "OK" ? "" : ` · ${result.message}`}
      </small>{/if}
  </div>
  {#if at === 0 && result?.compile?.message}<Text name="Compiler" text={result.compile.message} />{/if}
  {#if result && result.outcome !== "CE"}<Outputs of={result} expected={output} />{/if}
{/each}
