<!-- Shows an error and scrolls to it, because Enter can submit a long form from its top. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";

  const { of }: { of: { error: string } } = $props();
</script>

{#if of.error}<div {@attach (box) => box.scrollIntoView({ block: "nearest" })}><Failure {of} /></div>{/if}
