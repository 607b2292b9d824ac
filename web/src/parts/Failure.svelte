<script lang="ts">
  const { of }: { of: { error: string } } = $props();
</script>

{#if of.error}<p class="note bad" role="alert">{of.error}</p>{/if}
