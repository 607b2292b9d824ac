<!-- Says who really sees a problem, which its contests and its embargo decide too. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  const { view }: { view: Schemas["ProblemView"] } = $props();
  const readers: Record<Schemas["SeenBy"], string> = $derived({
    staff: "Only staff see this problem now.",
    teams: "Only staff and the teams of its contests see this problem now.",
    tenant: `Every account of ${view.owner} sees this problem now.`,
    accounts: "Every account of every tenant sees this problem now.",
    everybody: "Everybody sees this problem now, also without signing in.",
  });
</script>

{#if view.seenBy}
  <p class={view.embargoUntil ? "note wait" : "muted"}>
    {readers[view.seenBy]}
    {#if view.embargoUntil}An embargo in its package keeps it private until {view.embargoUntil}.{/if}
  </p>
{/if}
