<script lang="ts">
  import { news } from "../state/news.svelte";
</script>

<div class="row push">
  <!-- Over plain HTTP, browsers refuse notifications without asking. -->
  {#if isSecureContext}
    <label>
      <input type="checkbox" bind:checked={() => news.notifies.value, (wanted) => news.notify(wanted)} /> Notify me
    </label>
  {/if}
  <label><input type="checkbox" bind:checked={news.sounds.value} /> Sound</label>
</div>
