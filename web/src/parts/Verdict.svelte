<script lang="ts">
  import { verdictOf, type Judged } from "./format";

  const { of }: { of: Judged } = $props();
  const shown = $derived(verdictOf(of));
</script>

<span class="badge {shown.tone}">{shown.text}</span>{#if of.overridden}
  <small>set by the jury</small>{/if}
