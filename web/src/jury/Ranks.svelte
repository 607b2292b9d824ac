<!-- The rows of a scoreboard that a rejudging or another correction changes. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { hasPenalty } from "../contest/words";
  import { points } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import type { Schemas } from "../server/api";
  import Paged from "./Paged.svelte";

  const { context, ranks }: { context: ContestContext; ranks: Schemas["RankChange"][] } = $props();
  const { scoring } = $derived(context.view);
</script>

{#snippet figure(before: string | number, after: string | number)}
  {#if before === after}<span class="muted">{after}</span>{:else}<span class="muted">{before} →</span>
    <b>{after}</b>{/if}
{/snippet}

<Paged items={ranks}>
  {#snippet children(shown)}
    <Table
      name="Changed ranks"
      heads={["Rank", "Team", scoring === "icpc" ? "Solved" : "Score", ...(hasPenalty(scoring) ? ["Time"] : [])]}
    >
      {#each shown as { contest, team, teamName, before, after } (`${contest} ${team}`)}
        {const gain = $derived(before.status || after.status ? 0 : before.rank - after.rank)}
        <tr>
          <td>
            {@render figure(before.status ?? before.rank, after.status ?? after.rank)}
            {#if gain}<span class={["badge", gain > 0 ? "good" : "bad"]}>
                {gain > 0 ? "▲" : "▼"}
                {Math.abs(gain)}
              </span>{/if}
          </td>
          <td class="team">
            <bdi class="clip">{teamName}</bdi>{#if contest !== context.id}<small>{contest}</small>{/if}
          </td>
          <td>
            {@render figure(points(before.score ?? before.numSolved), points(after.score ?? after.numSolved))}
          </td>
          {#if hasPenalty(scoring)}<td>{@render figure(before.totalTime, after.totalTime)}</td>{/if}
        </tr>
      {/each}
    </Table>
  {/snippet}
</Paged>

<style>
  .team {
    width: 100%;
    min-width: 5.5rem;
    max-width: 0;
  }
</style>
