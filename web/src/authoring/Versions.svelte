<!-- Lists, downloads, uploads and deletes the versions of a problem, and deletes the problem. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { PROBLEM_LIST } from "../problem/ids";
  import { api, ApiError, byId, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { go, path } from "../state/address.svelte";
  import { news } from "../state/news.svelte";
  import type { ManagedProblem } from "./managed.svelte";
  import UploadForm from "./UploadForm.svelte";
  import { confirmWithUses } from "./uses";

  const { problem, view }: { problem: ManagedProblem; view: Schemas["ProblemView"] } = $props();
  const id = $derived(problem.id);
  const list = new Reading(() => unwrap(api.GET("/api/v1/problems/{id}/versions", byId(id))));
  const versions = $derived(list.value?.versions ?? []);
  const [deletingVersion, deletingProblem] = [new Action(), new Action()];
  let isInUse = $state(false);
  let heading: HTMLElement;

  async function reload(message: string) {
    list.again();
    await problem.load();
    news.show(message, "good");
  }

  async function deleteVersion({ hash, active }: Schemas["VersionView"]) {
    const effect = active ? " The previous version will be used for judging." : " No result changes.";
    if (!(await confirmWithUses(id, `Delete the version ${hash.slice(0, 12)}?${effect}`))) return;
    await unwrap(api.DELETE("/api/v1/problems/{id}/versions/{hash}", { params: { path: { id, hash } } }));
    heading.focus();
    await reload("Deleted the version");
  }

  async function deleteProblem(force: boolean) {
    const effect = force
      ? "Its contests will lose it, and queued submissions will get a judge error."
      : "This cannot be undone.";
    if (!(await confirmWithUses(id, `Delete the problem ${view.id} with all its versions? ${effect}`))) return;
    try {
      await unwrap(api.DELETE("/api/v1/problems/{id}", { params: { path: { id }, query: { force } } }));
    } catch (error) {
      isInUse = error instanceof ApiError && error.status === 409;
      throw error;
    }
    news.show(`Deleted the problem ${view.id}`, "good");
    await go(PROBLEM_LIST, { discardInput: true });
  }
</script>

<section class="card stack">
  <h2 tabindex="-1" bind:this={heading}>Versions</h2>
  <p class="muted">Every change creates a version. To return to an older one, download it and upload it again.</p>
  <Failure of={list} /><Failure of={deletingVersion} />
  <Table name="Versions" heads={["Version", "Actions", "Saved", "Name", "Testcases"]}>
    {#each versions as version (version.hash)}
      {const short = $derived(version.hash.slice(0, 12))}
      <tr>
        <td>
          <code>{short}</code>
          {#if version.active}<span class="badge good">in use</span>{/if}
        </td>
        <td>
          <a
            href="/api/v1{path('problems', id, 'package')}?version={version.hash}"
            download
            aria-label="Download {short}"
          >
            Download
          </a>
          {#if versions.length > 1 && version.source === "upload"}
            <button
              class="small"
              aria-label="Delete {short}"
              onclick={() => deletingVersion.run(() => deleteVersion(version))}
            >
              Delete
            </button>
          {/if}
        </td>
        <td>{version.uploadedAt ? moment(version.uploadedAt) : "in a configured directory"}</td>
        <td><bdi class="clip short">{version.name}</bdi></td>
        <td>{version.testcases}</td>
      </tr>
    {/each}
  </Table>
</section>
<UploadForm
  existingId={id}
  onsaved={({ created }) => reload(created ? "Uploaded a new version" : "This version exists and is now in use")}
/>
<section class="card stack">
  <h2>Delete the problem</h2>
  {#if view.uploaded}
    <Failure of={deletingProblem} />
    <div class="row">
      <button class="danger" onclick={() => deletingProblem.run(() => deleteProblem(false))}>Delete problem</button>
      {#if isInUse}<button class="danger" onclick={() => deletingProblem.run(() => deleteProblem(true))}>
          Delete anyway
        </button>{/if}
    </div>
  {:else}<p class="muted">
      This problem is in a configured directory of the server, so it cannot be deleted here.
    </p>{/if}
</section>

<style>
  h2 {
    outline: none;
  }
  td button {
    margin-inline-start: 0.5rem;
  }
</style>
