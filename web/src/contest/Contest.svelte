<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import Tabs from "./Tabs.svelte";

  const { id, tab, label }: { id: string; tab?: string; label?: string } = $props();
  const asked = $derived(id);
  const contest = new Reading(() => unwrap(api.GET("/api/v1/contests/{id}", byId(asked))));
</script>

{#if contest.value}<Tabs contest={contest.value} {tab} {label} />{:else if contest.error}<Absent
    why={contest.error}
  />{/if}
