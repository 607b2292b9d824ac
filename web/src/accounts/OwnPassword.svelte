<!-- Changes the user's own password. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import Input from "../parts/Input.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";

  const blank = () => ({ oldPassword: "", newPassword: "", repeated: "" });
  const action = new Action();
  let values = $state(blank());
  let isChanged = $state(false);

  async function change() {
    const { repeated, ...body } = values;
    isChanged = false;
    if (repeated !== body.newPassword) throw new Error("the two new passwords differ");
    await unwrap(api.POST("/api/v1/password", { body }));
    [values, isChanged] = [blank(), true];
  }
</script>

<Title of="Change your password" />
<form class="card stack" onsubmit={(event) => action.run(change, event)}>
  <h1>Change your password</h1>
  <p class="muted">You are signed in as <b>{me.name}</b>, with the role {me.identity?.role}.</p>
  <input hidden autocomplete="username" value={me.name} />
  <Input
    label="Current password"
    field="oldPassword"
    type="password"
    required
    autocomplete="current-password"
    bind:value={values.oldPassword}
  />
  <Input
    label="New password"
    field="newPassword password"
    hint="At least 8 characters"
    type="password"
    required
    minlength={8}
    autocomplete="new-password"
    bind:value={values.newPassword}
  />
  <Input label="New password again" type="password" required autocomplete="new-password" bind:value={values.repeated} />
  <Failure of={action} />
  {#if isChanged}<p class="note good" role="status">Your password was changed. Your other sessions have ended.</p>{/if}
  <button class="primary" aria-disabled={action.busy}>Change password</button>
</form>

<style>
  form {
    width: min(100%, 26rem);
    margin: 6vh auto;
  }
</style>
