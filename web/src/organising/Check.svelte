<!-- Everything that is wrong with the setup, and which teams have signed in and submitted. -->
<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import { Listing } from "../parts/listing.svelte";
  import Table from "../parts/Table.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import Finding from "./Finding.svelte";
  import Readers from "./Readers.svelte";

  const { context }: TabProps = $props();
  const PAGE = 100;
  let latest = $state.raw<Schemas["ContestCheck"]>();
  const teams = new Listing(async (cursor) => {
    void context.version;
    const params = { path: { id: context.id }, query: { limit: PAGE, cursor } };
    const page = (latest = await unwrap(api.GET("/api/v1/contests/{id}/check", { params })));
    return { items: page.teams, nextCursor: page.nextCursor };
  }, 15_000);
</script>

<Failure of={teams.reading} />
{#if latest}
  <section class="card stack" aria-label="Findings">
    <div class="row">
      <h2>Setup</h2>
      <button class="small push" onclick={() => teams.reading.again()}>Check again</button>
    </div>
    {#each latest.findings as finding, at (at)}
      <Finding {context} {finding} />
    {:else}<p class="note good">✓ Nothing is wrong with the setup.</p>{/each}
    <small>
      The check runs no programs. To judge the jury's solutions, open a problem under “Problems”, and verify it.
    </small>
  </section>
  <Readers {context} />
  {#if latest.teamCount}
    <section class="card stack">
      <div class="row">
        <h2>Teams</h2>
        <span class="badge">{latest.signedInCount} of {latest.teamCount} signed in</span>
        <span class="badge">{latest.submittedCount} of {latest.teamCount} submitted</span>
      </div>
      <Table name="Teams" heads={["Team", "Location", "Accounts", "Signed in", "Submitted"]}>
        {#each teams.items as team, at (at)}
          <tr>
            <td class="wide"><bdi>{team.name}</bdi></td>
            <td><bdi class="clip short">{team.location}</bdi></td>
            <td>
              {#if team.accounts.length}<span class="clip short">{team.accounts.join(", ")}</span>{:else}<span
                  class="badge bad"
                >
                  none
                </span>{/if}
            </td>
            <td>
              {#if team.signedInAt}{moment(team.signedInAt)}{:else}<span class="badge warn">not yet</span>{/if}
            </td>
            <td>
              <span class={["badge", team.submitted ? "good" : "warn"]}>{team.submitted ? "yes" : "not yet"}</span>
            </td>
          </tr>
        {/each}
      </Table>
      {#if teams.hasMore}<button onclick={() => teams.more()}>Show more</button>{/if}
    </section>
  {/if}
{/if}
