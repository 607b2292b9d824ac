<script lang="ts">
  import { news } from "../state/news.svelte";
</script>

<div class="row push">
  <label>
    <input type="checkbox" bind:checked={() => news.notifies.value, (wanted) => news.notify(wanted)} /> Notify me
  </label>
  <label><input type="checkbox" bind:checked={news.sounds.value} /> Sound</label>
</div>
