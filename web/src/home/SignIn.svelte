<!-- The sign-in form. On a server without accounts, it only asks for a name. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import { Action } from "../server/requests.svelte";
  import { address } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { announceSignIn, signIn } from "../state/session";

  const body = $state({ name: me.isOpen ? me.chosenName.value : "", password: "" });
  const action = new Action();
  const title = me.isOpen ? "Choose a name" : "Sign in";

  async function enter() {
    body.name = body.name.trim();
    if (!me.isOpen) await signIn(body);
    else if (/^[\w.@:-]{1,64}$/.test(body.name)) me.chosenName.value = body.name;
    else throw new Error("enter a name of up to 64 characters, using only a to z, digits and . _ - @ :");
    announceSignIn();
    const next = new URL(address.searchParams.get("next") ?? "/", location.origin);
    // Reload, because the WebSocket keeps the permissions that it was opened with.
    location.assign(next.origin === location.origin ? next : "/");
  }
</script>

<Title of={title} />
<form class="card stack" onsubmit={(event) => action.run(enter, event)}>
  <h1>{title}</h1>
  {#if me.isOpen}<p class="muted">This server has no accounts, so anyone can use any name.</p>{/if}
  <label class="above">
    Name <input
      bind:value={body.name}
      required
      autocomplete="username"
      autocapitalize="off"
      {@attach (input) => input.focus()}
    />
  </label>
  {#if !me.isOpen}<label class="above">
      Password <input type="password" bind:value={body.password} required autocomplete="current-password" />
    </label>{/if}
  <Failure of={action} />
  <button class="primary" aria-disabled={action.busy}>{me.isOpen ? "Continue" : "Sign in"}</button>
</form>

<style>
  form {
    width: min(100%, 24rem);
    margin: 10vh auto;
  }
</style>
