<!-- Sets who may read a problem and submit to it. -->
<script lang="ts">
  import { api, type Schemas } from "../server/api";
  import EditFailure from "./EditFailure.svelte";
  import { EditAction, type ManagedProblem } from "./managed.svelte";

  const { problem, view }: { problem: ManagedProblem; view: Schemas["ProblemView"] } = $props();
  const saving = new EditAction();
  const choices = $derived([
    [
      "private",
      "Private",
      `Only the admins and services of ${view.owner}, and the judges and teams of its contests, can read and solve the problem.`,
    ],
    ["tenant", "Tenant", `Every account of ${view.owner} can read and solve the problem.`],
    [
      "public",
      "Public",
      "Every account can read and solve the problem, and anyone can read it if the server allows that.",
    ],
  ] as const);
  let chosen = $state<Schemas["ProblemVisibility"]>();
  const visibility = $derived(chosen ?? view.visibility);

  const save = () => problem.edit((params) => api.PATCH("/api/v1/problems/{id}", { params, body: { visibility } }));
</script>

<form class="card stack" onsubmit={(event) => saving.run(save, event)}>
  <fieldset class="stack">
    <legend>Visibility</legend>
    {#each choices as [value, name, description] (value)}
      <label>
        <input type="radio" name="visibility" checked={value === visibility} onchange={() => (chosen = value)} />
        <span><b>{name}</b><br />{description}</span>
      </label>
    {/each}
  </fieldset>
  <p class="muted">
    This publishes no secret testcase or reference solution. A contest that lists the problem hides it until the start.
    While it runs, only those who may view the contest can read the problem.
  </p>
  <EditFailure action={saving} {problem} />
  <p><button class="primary" aria-disabled={saving.busy}>Save visibility</button></p>
</form>

<style>
  label {
    gap: 0.75rem;
    white-space: normal;
  }
  input {
    flex: none;
  }
</style>
