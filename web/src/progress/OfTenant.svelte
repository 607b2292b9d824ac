<!-- The totals of a tenant's users, one page at a time. -->
<script lang="ts">
  import TenantField from "../accounts/TenantField.svelte";
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { address, go } from "../state/address.svelte";
  import { progressPath } from "./links";

  const { tenant }: { tenant?: string } = $props();
  const cursor = $derived(address.searchParams.get("cursor") || undefined);
  const page = new Reading(() => unwrap(api.GET("/api/v1/progress", { params: { query: { tenant, cursor } } })));
  let name = $state("");

  function onsubmit(event: Event) {
    event.preventDefault();
    void go(progressPath({ tenant, user: name.trim() }));
  }
</script>

<div class="row">
  <h1>Progress</h1>
  <form class="row push" role="search" {onsubmit}>
    <input
      aria-label="Name of a user"
      placeholder="Name of a user"
      size="16"
      required
      autocapitalize="off"
      bind:value={name}
    />
    <button>Show</button>
  </form>
</div>
<TenantField bind:value={() => tenant, (tenant) => void go(progressPath({ tenant }))} />
<Failure of={page} />
{#if page.value}
  <section class="card stack">
    {#if page.value.users.length}
      <Table name="Users" heads={["User", "Solved", "Tried", "Attempts", "Last submission"]}>
        {#each page.value.users as { user, solved, tried, attempts, incomplete, lastSubmittedAt } (user)}
          <tr>
            <td class="wide"><a href={progressPath({ tenant, user })}><bdi>{user}</bdi></a></td>
            <td>{solved}</td>
            <td>{tried}</td>
            <td>{attempts}{incomplete ? "+" : ""}</td>
            <td>{lastSubmittedAt ? moment(lastSubmittedAt) : ""}</td>
          </tr>
        {/each}
      </Table>
    {:else}<p class="muted">
        Nobody {cursor || page.value.nextCursor ? "on this page" : ""} has tried a problem yet.
      </p>{/if}
    {#if cursor || page.value.nextCursor}
      <nav class="row" aria-label="Pages">
        {#if cursor}<a href={progressPath({ tenant })}>First page</a>{/if}
        {#if page.value.nextCursor}<a class="push" href={progressPath({ tenant, cursor: page.value.nextCursor })}>
            Next page
          </a>{/if}
      </nav>
    {/if}
  </section>
{/if}
