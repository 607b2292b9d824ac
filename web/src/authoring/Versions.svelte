<!-- Lists, downloads, uploads and deletes the versions of a problem, and deletes the problem. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { PROBLEM_LIST } from "../problem/ids";
  import { api, byId, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { go, path } from "../state/address.svelte";
  import { news } from "../state/news.svelte";
  import type { ManagedProblem } from "./managed.svelte";
  import UploadForm from "./UploadForm.svelte";
  import { confirmWithUses, describeUses } from "./uses";

  const { problem, view }: { problem: ManagedProblem; view: Schemas["ProblemView"] } = $props();
  const id = $derived(problem.id);
  const list = new Reading(() => unwrap(api.GET("/api/v1/problems/{id}/versions", byId(id))));
  const versions = $derived(list.value?.versions ?? []);
  const [deletingVersion, deletingProblem] = [new Action(), new Action()];
  let heading: HTMLElement;

  async function reload(message: string) {
    list.again();
    await problem.load();
    news.show(message, "good");
  }

  function outcomeOf({ created, hash, previousHash }: Schemas["UploadedView"]) {
    if (created) return "Uploaded a new version";
    if (previousHash === hash) return "Nothing changed: this version is in use already";
    return `Returned to the older version ${hash.slice(0, 12)}`;
  }

  async function deleteVersion({ hash, active }: Schemas["VersionView"]) {
    const effect = active ? " The previous version will be used for judging." : " No result changes.";
    if (!(await confirmWithUses(id, `Delete the version ${hash.slice(0, 12)}?${effect}`))) return;
    await unwrap(api.DELETE("/api/v1/problems/{id}/versions/{hash}", { params: { path: { id, hash } } }));
    heading.focus();
    await reload("Deleted the version");
  }

  async function deleteProblem() {
    const uses = await describeUses(id);
    const effect =
      " Ended contests keep their results, and unjudged submissions get a judge error." +
      " While an upcoming or running contest has the problem, it is not deleted.";
    const question = `Delete the problem ${view.id} with all its versions? This cannot be undone.`;
    if (!confirm(uses ? question + uses + effect : question)) return;
    await unwrap(api.DELETE("/api/v1/problems/{id}", { params: { path: { id }, query: { force: Boolean(uses) } } }));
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
<UploadForm existingId={id} onsaved={(saved) => reload(outcomeOf(saved))} />
<section class="card stack">
  <h2>Delete the problem</h2>
  {#if view.uploaded}
    <Failure of={deletingProblem} />
    <p><button class="danger" onclick={() => deletingProblem.run(deleteProblem)}>Delete problem</button></p>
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
