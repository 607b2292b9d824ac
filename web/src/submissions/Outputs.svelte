<!-- A program's output next to the expected output. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Pair from "../parts/Pair.svelte";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";
  import { firstDifference } from "./difference";
  import Errors from "./Errors.svelte";

  const {
    of,
    expected,
    hasErrors = true,
  }: { of: Schemas["Outputs"]; expected?: string | null; hasErrors?: boolean } = $props();
  const output = $derived(textOf(of.stdout, of.stdoutBase64));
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
{#if hasErrors}<Errors {of} />{/if}
{#if of.outputExpired}<p class="muted">The output has expired.</p>{/if}
