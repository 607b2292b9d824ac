<!-- Says whether the judgement that is shown counts. -->
<script lang="ts">
  import type { History } from "./history.svelte";

  const { history }: { history: History } = $props();
  const view = $derived(history.view);
</script>

{#if history.earlier.value}
  <p class="note wait row">
    This is judgement {view?.generation}, which no longer counts.
    <button class="small" onclick={() => (history.chosen = undefined)}>Show the current one</button>
  </p>
{:else if view?.ignored}<p class="note warn">The jury ignores this submission. It does not count on the scoreboard.</p>
{/if}
