<!-- The accounts that play for a team. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { api, unwrap } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";

  interface Props {
    contestId: string;
    team: string;
    createAccount: () => Promise<void>;
  }

  const { contestId, team, createAccount }: Props = $props();
  const ROUTE = "/api/v1/contests/{id}/teams/{team}/members/{name}";
  const list = new Reading(() =>
    unwrap(api.GET("/api/v1/contests/{id}/teams/{team}/members", { params: { path: { id: contestId, team } } })),
  );
  const action = new Action();
  let login = $state("");
  const of = (name: string) => ({ params: { path: { id: contestId, team, name } } });

  async function add() {
    await unwrap(api.POST(ROUTE, of(login.trim())));
    login = "";
    list.again();
  }

  async function remove(name: string) {
    await unwrap(api.DELETE(ROUTE, of(name)));
    list.again();
  }
</script>

<fieldset class="stack">
  <legend>Members</legend>
  {#each list.value?.members ?? [] as { name, tenantWide } (name)}
    <p class="row">
      <code>{name}</code>
      {#if tenantWide}<small>This account has the team in all contests.</small>
      {:else if me.may("admin")}
        <button class="small" aria-label="Remove the member {name}" onclick={() => action.run(() => remove(name))}>
          Remove
        </button>
      {/if}
    </p>
  {:else}{#if list.value}<p class="muted">No account plays for this team.</p>{/if}{/each}
  {#if me.may("admin")}
    <form class="row" onsubmit={(event) => action.run(add, event)}>
      <input
        aria-label="Login of a new member"
        placeholder="Login"
        required
        maxlength={255}
        autocapitalize="off"
        bind:value={login}
      />
      <button aria-disabled={action.busy}>Add member</button>
      <small>It leaves any other team of this contest at once.</small>
    </form>
    <p><button aria-disabled={action.busy} onclick={() => action.run(createAccount)}>Create an account</button></p>
  {/if}
  <Failure of={list} />
  <Failure of={action} />
</fieldset>
