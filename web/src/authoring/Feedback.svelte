<!-- Sets whether learners see the testcase that they failed. -->
<script lang="ts">
  import { api, type Schemas } from "../server/api";
  import EditFailure from "./EditFailure.svelte";
  import { EditAction, type ManagedProblem } from "./managed.svelte";

  const { problem, view }: { problem: ManagedProblem; view: Schemas["ProblemView"] } = $props();
  const saving = new EditAction();
  let showFailedTestcase = $derived(Boolean(view.showFailedTestcase));

  const save = () =>
    problem.edit((params) => api.PATCH("/api/v1/problems/{id}", { params, body: { showFailedTestcase } }));
</script>

<form class="card stack" onsubmit={(event) => saving.run(save, event)}>
  <fieldset class="stack">
    <legend>Feedback in practice</legend>
    <label class="check">
      <input type="checkbox" bind:checked={showFailedTestcase} /> Show learners the testcase that they failed
    </label>
  </fieldset>
  <p class="muted">
    They see the first 2 KiB of its input, the expected output and their own, also for earlier submissions. In this way
    they can collect the secret testcases. Nothing is shown in a contest, or while a contest with this problem is
    upcoming, running or frozen. The hints of a package, and its testcases with full feedback, are shown without this
    setting.
  </p>
  <EditFailure action={saving} {problem} />
  <p><button class="primary" aria-disabled={saving.busy}>Save feedback</button></p>
</form>
