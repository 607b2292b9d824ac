<!-- Uploads a new problem as an archive or as JSON, or a new version as an archive. -->
<script lang="ts">
  import { absoluteId } from "../problem/ids";
  import { api, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import ComparisonFields from "./ComparisonFields.svelte";
  import FormFailure from "./FormFailure.svelte";
  import IdField from "./IdField.svelte";
  import LimitFields from "./LimitFields.svelte";
  import { mayUseId, save } from "./managed.svelte";
  import { changedFields, settingsOf } from "./settings";

  interface Props {
    /** The id of the problem that gets a new version. */
    existingId?: string;
    onsaved: (problem: Schemas["UploadedView"]) => Promise<void>;
  }

  const { existingId, onsaved }: Props = $props();
  const uploading = new Action();
  let file = $state.raw<File>();
  let id = $state("");
  let settings = $state(settingsOf());
  const isJson = $derived(!existingId && /\.json$/i.test(file?.name ?? ""));
  const stemOf = (file?: File) => file?.name.replace(/\.\w+$/, "") ?? "";

  confirmLeaving(() => uploading.busy);

  function choose(chosen?: File) {
    if (!id || id === stemOf(file)) id = stemOf(chosen);
    file = chosen;
  }

  /** Returns nothing for invalid JSON, which the server then reports. */
  async function idInJson(file: File) {
    try {
      const { id } = JSON.parse(await file.text());
      return typeof id === "string" ? id : undefined;
    } catch {
      return undefined;
    }
  }

  async function upload() {
    const content = file;
    if (!content) return;
    // Browsers refuse to read a file that has changed since it was chosen.
    await content
      .slice(0, 1)
      .arrayBuffer()
      .catch(() => {
        throw new Error("the file has changed or cannot be read; choose it again");
      });
    const target = existingId ?? (isJson ? await idInJson(content) : id.trim());
    if (!existingId && target && !(await mayUseId(absoluteId(target, me.identity?.tenant)))) return;
    const query = isJson ? undefined : { ...changedFields(settings), id: target };
    const request = api.POST("/api/v1/problems", {
      params: { query },
      headers: { "Content-Type": isJson ? "application/json" : "application/zip" },
      body: {},
      // The file is sent unchanged, because JavaScript would round the 64-bit integers in JSON.
      bodySerializer: () => content,
    });
    await onsaved(await save(request));
  }
</script>

<form class="card stack" aria-label="Upload" onsubmit={(event) => uploading.run(upload, event)}>
  {#if existingId}<h2>Upload a new version</h2>{/if}
  <label class="above">
    {existingId ? "Archive" : "Archive or JSON file"}
    <input
      type="file"
      required
      accept={existingId ? ".zip,.kpp" : ".zip,.kpp,.json"}
      onchange={(event) => choose(event.currentTarget.files?.[0])}
    />
  </label>
  <small>
    A zip archive contains a problem package, or a plain folder of testcases such as 1.in and 1.out.
    {existingId ? "It replaces the whole problem." : "A JSON file contains the whole problem, including its id."}
  </small>
  {#if file && !isJson}
    {#if !existingId}<IdField bind:value={id} />{/if}
    <p>These optional settings complete a plain folder, and override those of a package.</p>
    <LimitFields bind:settings isArchive />
    <ComparisonFields bind:settings isArchive />
  {/if}
  <FormFailure of={uploading} />
  <p>
    <button class="primary" aria-disabled={uploading.busy}>
      {uploading.busy ? "Uploading and checking…" : "Upload"}
    </button>
  </p>
</form>
