<!-- The past intervals that do not count as contest time. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { confirmCorrection } from "../jury/corrections.svelte";
  import Failure from "../parts/Failure.svelte";
  import { length, moment } from "../parts/format";
  import Input from "../parts/Input.svelte";
  import { api, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { timeZone, zoned } from "./settings";

  const { context }: { context: ContestContext } = $props();
  const { pauses } = $derived(context.view);
  const saving = new Action();
  let added = $state({ from: "", until: "" });

  async function save(pauses: Schemas["ContestPause"][]) {
    const { etag } = context.version;
    if (!(await confirmCorrection(context.id, { contest: { pauses } }))) return;
    await context.change((params) => api.PATCH("/api/v1/contests/{id}", { params, body: { pauses } }), etag);
    added = { from: "", until: "" };
  }

  const add = () => save([...pauses, { from: zoned(added.from), until: zoned(added.until) }]);
</script>

<section class="card stack">
  <h2>Time that does not count</h2>
  <p class="muted">Pauses are left out of the contest minutes. Changing this list does not move the end.</p>
  {#each pauses as pause (pause.from)}
    <p class="row">
      {moment(pause.from)} to {moment(pause.until)}
      <span class="badge">{length(Date.parse(pause.until) - Date.parse(pause.from))}</span>
      <button class="small" onclick={() => saving.run(() => save(pauses.filter((one) => one !== pause)))}>
        Count it again
      </button>
    </p>
  {/each}
  <details>
    <summary>Take out a past interval</summary>
    <form class="stack" onsubmit={(event) => saving.run(add, event)}>
      <div class="columns">
        <Input label="From" hint="In {timeZone}" type="datetime-local" required bind:value={added.from} />
        <Input label="Until" type="datetime-local" required bind:value={added.until} />
      </div>
      <p><button aria-disabled={saving.busy}>Take it out</button></p>
    </form>
  </details>
  <Failure of={saving} />
</section>

<style>
  form {
    margin-top: 0.5rem;
  }
</style>
