<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import { Reading } from "../server/requests.svelte";
  import { readContest } from "./context.svelte";
  import Tabs from "./Tabs.svelte";

  const { id, tab, label }: { id: string; tab?: string; label?: string } = $props();
  const asked = $derived(id);
  const first = new Reading(
    () => readContest(asked),
    undefined,
    () => `contest ${asked}`,
  );
</script>

{#if first.value}<Tabs first={first.value} path={tab ?? ""} part={label} />{:else if first.error}<Absent
    why={first.error}
  />{/if}
