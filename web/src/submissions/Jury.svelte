<script lang="ts">
  import { VERDICTS } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import type { Schemas } from "../server/api";
  import { Lines, type Filter } from "./lines.svelte";
  import List from "./List.svelte";

  const { contest }: { contest: Schemas["ContestView"] } = $props();
  const filter = $state<Omit<Filter, "contest">>({});
  const id = $derived(contest.id);
  const lines = new Lines(() => ({ ...filter, contest: id }));
  const waiting = $derived(lines.all.filter((line) => !line.verdict).length);
</script>

{#snippet choice(key: keyof typeof filter, options: string[][])}
  <select aria-label="Filter by {key}" onchange={(event) => (filter[key] = event.currentTarget.value || undefined)}>
    <option value="">All {key}s</option>{#each options as [value, text] (value)}<option {value}>{text}</option>{/each}
  </select>
{/snippet}

<Title of="{waiting ? `${waiting} waiting · ` : ''}Jury" />
<div class="row">
  <h1>All submissions</h1>
  <div class="row push">
    {@render choice(
      "problem",
      contest.problems.map((one) => [one.id, one.label]),
    )}
    {@render choice("verdict", Object.entries(VERDICTS))}
    {@render choice(
      "team",
      contest.teams.map((one) => [one.id, one.name]),
    )}
  </div>
</div>
<List {contest} {lines} isJury />
