<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import { ApiError } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import { readContest } from "./context.svelte";
  import Tabs from "./Tabs.svelte";

  const { id, tab, label }: { id: string; tab?: string; label?: string } = $props();
  const asked = $derived(id);
  const first = new Reading(
    () => readContest(asked).catch(explain),
    undefined,
    () => `contest ${asked}`,
  );

  /** To a visitor, a private contest looks like one that does not exist. */
  function explain(error: unknown): never {
    const mayBePrivate = error instanceof ApiError && error.status === 404 && !me.name && !me.isOpen;
    throw mayBePrivate ? new ApiError("there is no contest with this id, or it is private", 404) : error;
  }
</script>

{#if first.value}<Tabs first={first.value} path={tab ?? ""} part={label} />{:else if first.error}<Absent
    why={first.error}
  />{/if}
