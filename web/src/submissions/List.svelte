<!-- A list of submissions, next to the details of the one selected in the URL. -->
<script lang="ts">
  import Letter from "../contest/Letter.svelte";
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { Schemas } from "../server/api";
  import { address } from "../state/address.svelte";
  import { languageName } from "../state/languages.svelte";
  import Details from "./Details.svelte";
  import type { Lines } from "./lines.svelte";

  const { contest, lines }: { contest: Schemas["ContestView"]; lines: Lines } = $props();
  const id = $derived(address.searchParams.get("id"));
</script>

<Failure of={lines} />
<div class="halves">
  <div class="card stack">
    {#if lines.all.length}
      <Table name="Submissions" heads={["Time", "Problem", "Verdict", "Language"]}>
        {#each lines.all as line (line.id)}
          <tr class={{ chosen: line.id === id }}>
            <td><a href="?id={line.id}">{moment(line.receivedAt)}</a></td>
            <td>
              <Letter
                of={contest.problems.find((one) => one.id === line.problem) ?? {
                  id: line.problem,
                  label: line.problem,
                }}
              />
            </td>
            <td><Verdict of={line} /></td>
            <td><bdi class="clip short">{languageName(line.language)}</bdi></td>
          </tr>
        {/each}
      </Table>
      {#if lines.hasMore}<button onclick={() => lines.more()}>Show older</button>{/if}
    {:else}<p class="muted">{lines.isRead ? "No submissions yet." : "Loading…"}</p>{/if}
  </div>
  {#if id}{#key id}<Details {id} />{/key}{/if}
</div>

<style>
  tr {
    position: relative;
  }
  tr:hover,
  .chosen {
    background: var(--sunken);
  }
  /* The whole row is the link. */
  a::after {
    position: absolute;
    inset: 0;
    content: "";
  }
</style>
