<!-- Edits the settings of a problem. Only the fields that the user changed are sent. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Text from "../parts/Text.svelte";
  import { api, type Schemas } from "../server/api";
  import { confirmLeaving } from "../state/address.svelte";
  import { news } from "../state/news.svelte";
  import ComparisonFields from "./ComparisonFields.svelte";
  import EditFailure from "./EditFailure.svelte";
  import LimitFields from "./LimitFields.svelte";
  import { EditAction, type ManagedProblem } from "./managed.svelte";
  import { changedFields, hasChanges, LABELS, merge, settingsOf, type Settings } from "./settings";
  import SolutionFields from "./SolutionFields.svelte";
  import TextField from "./TextField.svelte";

  interface Props {
    problem: ManagedProblem;
    view: Schemas["ProblemView"];
    definition: Schemas["Definition"];
  }

  const { problem, view, definition }: Props = $props();
  const saving = new EditAction();
  let settings = $state(settingsOf());
  let saved = $state.raw(settingsOf());
  /** The fields that both the user and someone else have changed. */
  let conflicts = $state.raw<(keyof Settings)[]>([]);
  const isChanged = $derived(hasChanges(settings, saved));

  confirmLeaving(() => isChanged);

  $effect.pre(() => {
    const newer = settingsOf(definition);
    untrack(() => {
      const found = merge(settings, saved, newer);
      conflicts = [...conflicts.filter((key) => !found.includes(key)), ...found];
      saved = newer;
    });
  });

  async function save() {
    if (!isChanged) return news.show("There are no changes to save", "wait");
    const sent = $state.snapshot(settings);
    await problem.edit(
      (params) => api.PATCH("/api/v1/problems/{id}", { params, body: changedFields(sent, saved) }),
      () => ([saved, conflicts] = [sent, []]),
    );
  }

  function discard() {
    [settings, conflicts, saving.error, saving.conflict] = [settingsOf(definition), [], "", undefined];
  }

  function savedText(key: keyof Settings) {
    if (key !== "groups") return String(saved[key] ?? "");
    return saved.groups.map(({ name, points, scoring }) => `${name}: ${points} points (${scoring})`).join("\n");
  }
</script>

<form class="stack" aria-label="Settings" onsubmit={(event) => saving.run(save, event)}>
  <div class="card stack">
    <LimitFields bind:settings {saved} />
    <TextField label={LABELS.statement} rows={12} bind:value={settings.statement} />
    {#if definition.statement == null && view.statements?.some(({ language }) => language === "en")}
      <small>
        The current statement cannot be edited here. Leave this field empty to keep it, or enter a replacement.
      </small>
    {/if}
    <ComparisonFields bind:settings checkerFiles={definition.checkerFiles} isFunction={Boolean(view.function)} />
  </div>
  {#if settings.groups.length}
    <section class="card stack">
      <h2>Groups</h2>
      {#each settings.groups as group, index (index)}
        <div class="row">
          <label>
            Points of {group.name} <input type="number" min="0" step="any" required bind:value={group.points} />
          </label>
          <select aria-label="Scoring of {group.name}" bind:value={group.scoring}>
            <option value="all">if all testcases pass</option>
            <option value="each">a share per testcase</option>
          </select>
        </div>
      {/each}
    </section>
  {/if}
  <SolutionFields bind:solutions={settings.solutions} current={definition.solutions} />
  <EditFailure action={saving} {problem} />
  {#if conflicts.length}
    <section class="card stack" aria-label="Conflicts">
      <p>Someone else also changed these fields. Saving replaces their values with yours.</p>
      {#each conflicts as key (key)}<Text name="Their value: {LABELS[key]}" text={savedText(key)} />{/each}
    </section>
  {/if}
  <div class="row">
    <button class="primary" aria-disabled={saving.busy}>{saving.busy ? "Saving…" : "Save settings"}</button>
    <button type="button" onclick={() => isChanged && confirm("Discard your unsaved changes?") && discard()}>
      Discard changes
    </button>
    {#if isChanged}<small>There are unsaved changes.</small>{/if}
  </div>
</form>

<style>
  input {
    width: 7rem;
  }
</style>
