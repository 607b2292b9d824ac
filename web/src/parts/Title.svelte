<!-- Sets the window title, prefixed with the latest notification. -->
<script lang="ts">
  import { live } from "../server/live.svelte";
  import { news } from "../state/news.svelte";

  const { of }: { of: string } = $props();
</script>

<svelte:head>
  <title>{[live.behind && "Offline", news.latest?.text, of, "Gavel"].filter(Boolean).join(" · ")}</title>
</svelte:head>
