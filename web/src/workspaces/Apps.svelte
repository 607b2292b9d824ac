<!-- A prompt field for creating an app, and the user's apps. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import AppCard from "./AppCard.svelte";

  const { offered }: { offered: Schemas["Profiles"] } = $props();
  const generators = $derived(offered.profiles.filter((one) => one.app && !one.unavailable));
  const all = new Reading(() => unwrap(api.GET("/api/v1/workspaces")));
  const own = $derived(all.value?.workspaces.filter((one) => one.app && (me.isOpen || one.user === me.name)) ?? []);
  const making = new Action();
  const body = $state({ prompt: "", profile: "static-site" });

  async function make() {
    await unwrap(api.POST("/api/v1/workspaces", { body }));
    body.prompt = "";
    all.again();
  }
</script>

<Title of="Apps" />
<div class="stack">
  <h1>What should your app be?</h1>
  <form class="row" onsubmit={(event) => making.run(make, event)}>
    <input
      required
      aria-label="App description"
      placeholder="A page for our chess club, Tuesdays at seven"
      bind:value={body.prompt}
    />
    {#if generators.length > 1}<select aria-label="Generator" bind:value={body.profile}>
        {#each generators as { name } (name)}<option>{name}</option>{/each}
      </select>{/if}
    <button class="primary" aria-disabled={making.busy}>Create app</button>
  </form>
  <small>{generators.find((one) => one.name === body.profile)?.description}</small>
  <Failure of={making} /><Failure of={all} />
  {#each own.slice(0, own.filter((one) => !one.reason).length + 3) as listed (listed.id)}<AppCard {listed} />{/each}
</div>

<style>
  div {
    width: min(100%, 46rem);
    margin: 3vh auto;
  }
  input {
    flex: 1 1 14rem;
  }
  form > * {
    padding-block: 0.6rem;
  }
</style>
