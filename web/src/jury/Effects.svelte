<!-- Whose results and clocks a correction would change. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { dateAndTime } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { sentence, type Schemas } from "../server/api";
  import Paged from "./Paged.svelte";
  import Ranks from "./Ranks.svelte";

  const { context, preview }: { context: ContestContext; preview: Schemas["ContestPreview"] } = $props();
  /** The tables say the same as these warnings, for all teams. */
  const IN_TABLES = /^(results|ranks|clocks) change:/;
  const notes = $derived(preview.warnings.filter((one) => !IN_TABLES.test(one)));
</script>

{#snippet span(clock?: Schemas["ClockSpan"] | null)}
  <td>
    {#if clock}{dateAndTime(clock.startTime)}<br />to {dateAndTime(clock.endTime)}{:else}Not started{/if}
  </td>
{/snippet}

{#each notes as note, at (at)}<p class="note warn">{sentence(note)}</p>{/each}
{#if preview.ranks.length}<Ranks {context} ranks={preview.ranks} />
{:else if !preview.removed.length && !preview.added.length}<p class="muted">No total or rank changes.</p>{/if}
{#if preview.clocks.length}
  <Paged items={preview.clocks}>
    {#snippet children(shown)}
      <Table name="Changed clocks" heads={["Team", "Clock now", "Afterwards"]}>
        {#each shown as { team, teamName, before, after } (team)}
          <tr><td><bdi>{teamName}</bdi></td>{@render span(before)}{@render span(after)}</tr>
        {/each}
      </Table>
    {/snippet}
  </Paged>
{/if}
