<!-- The accounts of the user's tenant, or for operators of all tenants. -->
<script lang="ts">
  import { listContests } from "../contest/lists";
  import Failure from "../parts/Failure.svelte";
  import { collate, count, matches, moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import AccountDialog from "./AccountDialog.svelte";
  import { Passwords } from "./passwords.svelte";
  import Slips from "./Slips.svelte";

  const PAGE = 100;
  const users = new Reading(() => unwrap(api.GET("/api/v1/admin/users")));
  /** The latest contests. Older ones are shown by their ids. */
  const list = new Reading(() => listContests({ order: "start", limit: PAGE }));
  const contests = $derived(list.value?.contests ?? []);
  const passwords = new Passwords();
  let search = $state("");
  let wanted = $state(PAGE);
  let dialog = $state.raw<{ user?: Schemas["UserView"] }>();
  const all = $derived(users.value?.users ?? []);
  const hasTenants = $derived(all.some((one) => one.tenant !== all[0]?.tenant));
  const found = $derived(
    all
      .filter((one) => matches(search, one.name, one.tenant, one.role, one.team, one.disabled ? "disabled" : ""))
      .sort((a, b) => collate(a.tenant, b.tenant) || collate(a.name, b.name)),
  );
  const nameOf = (id: string) => contests.find((one) => one.id === id)?.name ?? id;
  const dutyOf = ({ team, judgeOf, participations = [] }: Schemas["UserView"]) =>
    [
      participations.every((one) => one.team !== team) && team,
      ...participations.map((one) => `${one.team} in ${nameOf(one.contest)}`),
      ...judgeOf.map(nameOf),
    ]
      .filter(Boolean)
      .join(", ");

  function onclose() {
    dialog = undefined;
    users.again();
  }
</script>

<Slips {passwords} title="" />
<section class="card stack">
  <div class="row">
    <h2>{count(all.length, "account")}</h2>
    <input class="push" type="search" aria-label="Search accounts" placeholder="Search" size="14" bind:value={search} />
    <button class="primary" onclick={() => (dialog = {})}>New account</button>
  </div>
  <Failure of={users} />
  {#if found.length}
    <Table
      name="Accounts"
      heads={["Name", ...(hasTenants ? ["Tenant"] : []), "Role", "Team or contests", "Last signed in"]}
    >
      {#each found.slice(0, wanted) as user (`${user.tenant}/${user.name}`)}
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
    {#if found.length > wanted}<button onclick={() => (wanted += PAGE)}>Show more</button>{/if}
  {:else if users.value}<p class="muted">No matching accounts.</p>{/if}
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
