<script lang="ts">
  import TenantField from "../accounts/TenantField.svelte";
  import FormFailure from "../authoring/FormFailure.svelte";
  import { openCreated } from "../contest/context.svelte";
  import { api, unwrap } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import { bodyOf, explained, mayStartAt, suggestions, valuesOf } from "./settings";
  import SettingsFields from "./SettingsFields.svelte";

  const creating = new Action();
  let values = $state(valuesOf());
  let tenant = $state<string>();

  confirmLeaving(() => JSON.stringify(values) !== JSON.stringify(valuesOf()));

  // A field follows the suggestion until the user changes it.
  let suggested = suggestions(valuesOf());
  const edited: Record<string, boolean> = {};
  $effect(() => {
    const next = suggestions(values);
    for (const key of ["freezeDuration", "feedback"] as const) {
      edited[key] ||= values[key] !== suggested[key];
      if (!edited[key]) Object.assign(values, { [key]: next[key] });
    }
    suggested = next;
  });

  async function create() {
    if (!mayStartAt(values.startTime)) return;
    const contest = await explained(
      unwrap(api.POST("/api/v1/contests", { body: { ...bodyOf(values, values), tenant } })),
    );
    await openCreated(contest, "problems");
  }
</script>

<form class="stack" onsubmit={(event) => creating.run(create, event)}>
  <TenantField bind:value={tenant} />
  <SettingsFields bind:values />
  <FormFailure of={creating} />
  <p class="row">
    <button class="primary" aria-disabled={creating.busy}>Create contest</button>
    <span class="muted">You add problems and teams next.</span>
  </p>
</form>
