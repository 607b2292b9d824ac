<!-- A select whose options come from the server. If it has too many, a search narrows them. -->
<script lang="ts">
  import { Reading } from "../server/requests.svelte";
  import Failure from "./Failure.svelte";
  import { collate } from "./format";
  import type { Page } from "./listing.svelte";
  import Search from "./Search.svelte";

  /** A value and its text. */
  type Option = readonly [string, string];

  interface Props {
    label: string;
    /** What an option is, with its article. */
    noun: string;
    value: string;
    read: (query: { search?: string; limit: number }) => Promise<Page<Option>>;
    /** The options that always come first. */
    fixed: Option[];
    /** Names a chosen value that the search does not match. */
    textOf?: (value: string) => string;
    /** With fewer options from the server, nothing is shown. */
    fewest?: number;
    /** The id for a visible label. */
    id?: string;
  }

  let { label, noun, value = $bindable(), read, fixed, textOf = (value) => value, fewest = 0, id }: Props = $props();
  const LIMIT = 100;
  let search = $state("");
  const found = new Reading(async () => ({ search, ...(await read({ search: search || undefined, limit: LIMIT })) }));
  const items = $derived(found.value?.items.toSorted((a, b) => collate(a[1], b[1])) ?? []);
  const isLong = $derived(Boolean(search || found.value?.search || found.value?.nextCursor));
  const isListed = $derived([...fixed, ...items].some((one) => one[0] === value));
  const options = $derived([...fixed, ...(isListed ? [] : [[value, textOf(value)]]), ...items]);
</script>

{#if isLong || value || items.length >= fewest}
  <span class="picker">
    {#if isLong}<Search label="Find {noun}" placeholder="Find {noun}" bind:value={search} />{/if}
    <select {id} aria-label={id ? undefined : label} bind:value>
      {#each options as [value, text] (value)}<option {value}>{text}</option>{/each}
      {#if found.value?.nextCursor}<option disabled>Search to find more</option>{/if}
    </select>
  </span>
  <Failure of={found} />
{/if}

<style>
  .picker {
    display: inline-flex;
    gap: 0.25rem;
    max-width: 100%;
  }
  .picker > :global(*) {
    flex: 1 1 auto;
    min-width: 0;
  }
</style>
