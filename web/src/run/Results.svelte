<script lang="ts">
  import { textOf } from "../parts/encoding";
  import { bytes, millis } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import Errors from "../submissions/Errors.svelte";
  import FirstError from "../submissions/FirstError.svelte";
  import Output from "../submissions/Output.svelte";
  import ReturnedFiles from "./ReturnedFiles.svelte";
  import type { Trial } from "./trials.svelte";
  import UnitTests from "./UnitTests.svelte";

  const { trials, showLine }: { trials: Trial[]; showLine?: (line: number) => void } = $props();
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
  {#if result?.outcome === "CE"}<FirstError output={result.compile?.message ?? ""} {showLine} />
  {:else if result?.outcome === "RTE"}<FirstError
      output={textOf(result.stderr, result.stderrBase64)}
      language={result.language}
      {showLine}
    />{/if}
  {#if result?.testCounts && result.tests?.length}<UnitTests tests={result.tests} counts={result.testCounts} />{/if}
  {#if result && result.outcome !== "CE"}<Output of={result} /><Errors of={result} />{/if}
  {#if at === 0 && result?.compile?.message}<Text name="Compiler" text={result.compile.message} />{/if}
  {#if result?.files}<ReturnedFiles files={result.files} />{/if}
{/each}
