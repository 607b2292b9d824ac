<!-- Everything that is wrong with the setup, and which teams have signed in and submitted. -->
<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import Failure from "../parts/Failure.svelte";
  import { collate, moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import Finding from "./Finding.svelte";

  const { context }: TabProps = $props();
  const PAGE = 100;
  const check = new Reading(() => {
    void context.version;
    return unwrap(api.GET("/api/v1/contests/{id}/check", byId(context.id)));
  }, 15_000);
  let wanted = $state(PAGE);
  /** Teams that need help come first. */
  const teams = $derived(
    check.value?.teams.toSorted(
      (a, b) =>
        Number(a.submitted) - Number(b.submitted) ||
        Number(!b.signedInAt) - Number(!a.signedInAt) ||
        collate(a.name, b.name),
    ) ?? [],
  );
</script>

<Failure of={check} />
{#if check.value}
  <section class="card stack" aria-label="Findings">
    <div class="row">
      <h2>Setup</h2>
      <button class="small push" onclick={() => check.again()}>Check again</button>
    </div>
    {#each check.value.findings as finding, at (at)}
      <Finding {context} {finding} />
    {:else}<p class="note good">✓ Nothing is wrong with the setup.</p>{/each}
    <small>
      The check runs no programs. To judge the jury's solutions, open a problem under “Problems”, and verify it.
    </small>
  </section>
  {#if teams.length}
    <section class="card stack">
      <div class="row">
        <h2>Teams</h2>
        <span class="badge">{teams.filter((one) => one.signedInAt).length} of {teams.length} signed in</span>
        <span class="badge">{teams.filter((one) => one.submitted).length} of {teams.length} submitted</span>
      </div>
      <Table name="Teams" heads={["Team", "Location", "Accounts", "Signed in", "Submitted"]}>
        {#each teams.slice(0, wanted) as team (team.id)}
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
      {#if teams.length > wanted}<button onclick={() => (wanted += PAGE)}>Show more</button>{/if}
    </section>
  {/if}
{/if}
