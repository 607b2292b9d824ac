<!-- What a program wrote to standard output, if the server shows it. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";
  import type { Span } from "./difference";

  const { of, marked }: { of: Schemas["Outputs"]; marked?: Span } = $props();
</script>

{#if (of.stdout ?? of.stdoutBase64) != null}
  <Text name="Output" text={textOf(of.stdout, of.stdoutBase64)} cut={of.stdoutTruncated} {marked} tone="bad" />
{/if}
{#if of.outputExpired}<p class="muted">The output has expired.</p>{/if}
