<!-- The accounts of the user's tenant, or for operators of all tenants. -->
<script lang="ts">
  import { listContests } from "../contest/lists";
  import Failure from "../parts/Failure.svelte";
  import { count, moment } from "../parts/format";
  import { Listing } from "../parts/listing.svelte";
  import Search from "../parts/Search.svelte";
  import Table from "../parts/Table.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import AccountDialog from "./AccountDialog.svelte";
  import { Passwords } from "./passwords.svelte";
  import Slips from "./Slips.svelte";

  const PAGE = 100;
  let search = $state("");
  const users = new Listing(async (cursor) => {
    const query = { search: search || undefined, limit: PAGE, cursor };
    const page = await unwrap(api.GET("/api/v1/admin/users", { params: { query } }));
    return { ...page, items: page.users };
  });
  /** The latest contests. Older ones are shown by their ids. */
  const list = new Reading(() => listContests({ order: "start", limit: PAGE }));
  const contests = $derived(list.value?.contests ?? []);
  const passwords = new Passwords();
  let dialog = $state.raw<{ user?: Schemas["UserView"] }>();
  const found = $derived(users.items);
  const hasTenants = $derived(found.some((one) => one.tenant !== me.identity?.tenant));
  const nameOf = (id: string) => contests.find((one) => one.id === id)?.name ?? id;
  const dutyOf = ({ team, judgeOf, participations = [] }: Schemas["UserView"]) =>
    [team, ...participations.map((one) => `${one.team} in ${nameOf(one.contest)}`), ...judgeOf.map(nameOf)]
      .filter(Boolean)
      .join(", ");

  function onclose() {
    dialog = undefined;
    users.reading.again();
  }
</script>

<Slips {passwords} title="" />
<section class="card stack">
  <div class="row">
    <h2>{users.hasMore ? `${found.length}+ accounts` : count(found.length, "account")}</h2>
    <span class="push"><Search label="Search accounts" bind:value={search} /></span>
    <button class="primary" onclick={() => (dialog = {})}>New account</button>
  </div>
  <Failure of={users.reading} />
  {#if found.length}
    <Table
      name="Accounts"
      heads={["Name", ...(hasTenants ? ["Tenant"] : []), "Role", "Team or contests", "Last signed in"]}
    >
      {#each found as user (`${user.tenant}/${user.name}`)}
        <tr>
          <td>
            <button class="plain" aria-label="Edit {user.login}" onclick={() => (dialog = { user })}>
              {user.name}
            </button>
            {#if user.disabled}<span class="badge bad">disabled</span>{/if}
          </td>
          {#if hasTenants}<td>{user.tenant}</td>{/if}
          <td><span class="badge">{user.role}</span></td>
          <td class="wide"><bdi>{dutyOf(user)}</bdi></td>
          <td>{user.signedInAt ? moment(user.signedInAt) : "never"}</td>
        </tr>
      {/each}
    </Table>
    {#if users.hasMore}<button onclick={() => users.more()}>Show more</button>{/if}
  {:else if users.reading.value}<p class="muted">No matching accounts.</p>{/if}
  <small>To create the accounts of many teams at once, import a spreadsheet under “Manage” in their contest.</small>
</section>
{#if dialog}<AccountDialog user={dialog.user} {contests} {passwords} {onclose} />{/if}

<style>
  .plain {
    min-width: 1.5rem;
    min-height: 1.5rem;
    color: var(--accent);
    font-weight: 600;
  }
</style>
