<!-- What a program wrote to standard error, if anything. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";

  const { of }: { of: Schemas["Outputs"] } = $props();
  const text = $derived(textOf(of.stderr, of.stderrBase64));
</script>

{#if text}<Text name="Standard error" {text} cut={of.stderrTruncated} />{/if}
