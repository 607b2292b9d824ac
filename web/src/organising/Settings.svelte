<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import { confirmCorrection } from "../jury/corrections.svelte";
  import { api } from "../server/api";
  import { ContestForm } from "./form.svelte";
  import Save from "./Save.svelte";
  import { bodyOf, LABELS, mayStartAt, valuesOf } from "./settings";
  import SettingsFields from "./SettingsFields.svelte";

  const { contest, context }: TabProps = $props();
  // The router creates this component again for another contest.
  // svelte-ignore state_referenced_locally
  const form = new ContestForm(context, valuesOf);

  async function save() {
    const { changed } = form;
    if (contest.phase === "before" && changed.startTime && !mayStartAt(changed.startTime)) return;
    if (!(await confirmCorrection(context.id, { contest: bodyOf(changed, form.values) }))) return;
    await form.save((params) => api.PATCH("/api/v1/contests/{id}", { params, body: bodyOf(changed, form.values) }));
  }
</script>

<form class="stack" onsubmit={(event) => form.saving.run(save, event)}>
  <SettingsFields {contest} bind:values={form.values} />
  <Save {form} labels={LABELS} />
</form>
