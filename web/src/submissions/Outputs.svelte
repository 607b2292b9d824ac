<!-- A program's output next to the expected output. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Pair from "../parts/Pair.svelte";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";
  import { firstDifference } from "./difference";

  const { of, expected }: { of: Schemas["Outputs"]; expected?: string | null } = $props();
  const output = $derived(textOf(of.stdout, of.stdoutBase64));
  const errors = $derived(textOf(of.stderr, of.stderrBase64));
  const marked = $derived(expected == null ? undefined : firstDifference(output, expected));
</script>

{#if (of.stdout ?? of.stdoutBase64) != null}
  <Pair>
    <Text name="Output" text={output} cut={of.stdoutTruncated} {marked} />{#if marked !== undefined}<Text
        name="Expected"
        text={expected ?? ""}
        {marked}
      />{/if}
  </Pair>
{/if}
{#if errors}<Text name="Standard error" text={errors} cut={of.stderrTruncated} />{/if}
{#if of.outputExpired}<p class="muted">The output has expired.</p>{/if}
