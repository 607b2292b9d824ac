<!-- One field for a wish, and one's own apps. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import { answer, api, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import AppCard from "./AppCard.svelte";

  const { offered }: { offered: Schemas["Profiles"] } = $props();
  const generators = $derived(offered.profiles.filter((one) => one.app && !one.unavailable));
  const all = new Reading(() => answer(api.GET("/api/v1/workspaces")));
  const own = $derived(all.value?.workspaces.filter((one) => one.app && (me.isOpen || one.user === me.name)) ?? []);
  const making = new Action();
  const body = $state({ prompt: "", profile: "static-site" });

  async function make() {
    await answer(api.POST("/api/v1/workspaces", { body }));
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
      aria-label="Your wish"
      placeholder="A page for our chess club, Tuesdays at seven"
      bind:value={body.prompt}
    />
    {#if generators.length > 1}<select aria-label="Generator" bind:value={body.profile}>
        {#each generators as { name } (name)}<option>{name}</option>{/each}
      </select>{/if}
    <button class="primary" aria-disabled={making.busy}>Make it</button>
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
