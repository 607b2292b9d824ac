<!-- The editor with its language selector, file upload and keyboard shortcuts. -->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { NotUtf8, readText, toBase64 } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import Libraries from "../parts/Libraries.svelte";
  import { api, unwrap } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import { Kept } from "../state/kept.svelte";
  import Code from "./Code.svelte";
  import type { Draft } from "./draft.svelte";
  import { KEYS } from "./setup";

  interface Props {
    draft: Draft;
    /** The compiler's output for the draft. */
    diagnostics: string;
    takesAnswers?: boolean;
    /** The code to start from, by language id. Only these languages are offered. */
    starterCode?: Record<string, string>;
    /** The ids of the only languages that a contest allows. */
    allowed?: string[];
    offersTestFrameworks?: boolean;
    run?: () => void;
    submit?: () => void;
  }

  const {
    draft,
    diagnostics,
    takesAnswers = false,
    starterCode,
    allowed,
    offersTestFrameworks,
    run,
    submit,
  }: Props = $props();
  const keys = new Kept("keys", "Usual");
  const offered = new Reading(
    () => unwrap(api.GET("/api/v1/languages")),
    undefined,
    () => "languages",
  );
  const languages = $derived(
    offered.value?.languages
      .filter((one) => one.state !== "off" && one.extensions.length && (!starterCode || one.id in starterCode))
      .filter((one) => !allowed || allowed.includes(one.id))
      .sort((a, b) => a.name.localeCompare(b.name)) ?? [],
  );
  const frameworks = $derived(
    offered.value?.testFrameworks.filter((one) => offersTestFrameworks && one.state !== "off") ?? [],
  );
  const language = $derived([...languages, ...frameworks].find((one) => one.id === draft.language));
  const opening = new Action();
  let chooser: HTMLInputElement;
  let code = $state<{ showLine: (line: number) => void }>();
  /** The drafts that opened files have replaced. The editor's own history ends with its language. */
  let replaced = $state.raw<{ draft: Draft; fileName: string; language: string; source: string }[]>([]);
  const lastReplaced = $derived(
    replaced.findLast((one) => one.draft === draft && draft.sourceIn(one.language) !== one.source),
  );
  /** The attached file that the editor cannot show. */
  let notUtf8 = $state.raw<Draft["files"][number]>();

  export const showLine = (line: number) => code?.showLine(line);

  confirmLeaving(() => !draft.isSaved && Boolean(draft.source), "Your program is not saved. Leave this page?");

  // An empty draft may have inherited a language that the problem or the contest does not allow.
  $effect(() => {
    const [first] = languages;
    untrack(() => first && !language && !draft.isWritten && draft.switchTo(first.id));
  });

  function reset() {
    const starter = starterCode?.[draft.language];
    if (starter && confirm("Replace your program with the starter code?")) draft.write(starter);
  }

  /** Returns nothing for a source in a code page, which is submitted with its bytes. */
  async function readSource(file: File) {
    try {
      return await readText(file);
    } catch (error) {
      if (error instanceof NotUtf8) return undefined;
      throw error;
    }
  }

  async function open(files: File[]) {
    const [first] = files;
    const isText = files.length === 1 && !takesAnswers;
    if (!first) return;
    if (files.reduce((sum, file) => sum + file.size, 0) > (isText ? 1 : 12) << 20)
      throw new Error("the selected files are too large to submit");
    const fitting = languageOf(files.map(({ name }) => name)) ?? draft.language;
    const source = isText ? await readSource(first) : undefined;
    if (source !== undefined) {
      const old = draft.sourceIn(fitting);
      const isLost = old.trim() && old !== starterCode?.[fitting] && old !== source.replace(/\r\n?/g, "\n");
      if (isLost) replaced = [...replaced, { draft, fileName: first.name, language: fitting, source: old }];
      return replaceSource(source, fitting);
    }
    const attach = async (file: File) => ({
      name: file.name,
      contentBase64: toBase64(new Uint8Array(await file.arrayBuffer())),
    });
    draft.files = await Promise.all(files.map(attach));
    if (fitting !== draft.language) draft.switchTo(fitting);
    notUtf8 = isText ? draft.files[0] : undefined;
  }

  /** Prefers the current language. `.C` is C++, but `.PY` is only `.py` in capitals. */
  function languageOf(names: string[]) {
    const candidates = [language, ...languages.filter((one) => one.detected)];
    const find = (names: string[]) =>
      candidates.find((one) =>
        one?.extensions.some((ending) => names.some((name) => name.endsWith(ending.replace(/^\.?/, ".")))),
      );
    return (find(names) ?? find(names.map((name) => name.toLowerCase())))?.id;
  }

  /** Shows the language's draft before it replaces it, so that Ctrl+Z brings that back. */
  async function replaceSource(source: string, id: string) {
    draft.files = [];
    draft.write(draft.sourceIn(id), id);
    await tick();
    draft.write(source, id);
    await tick();
    showLine(1);
  }

  async function undoOpening() {
    const last = lastReplaced;
    if (!last) return;
    replaced = replaced.filter((one) => one !== last);
    await replaceSource(last.source, last.language);
  }

  function openChosen() {
    const files = [...(chooser.files ?? [])];
    chooser.value = "";
    void opening.run(() => open(files));
  }

  function ondropcapture(event: DragEvent) {
    const files = [...(event.dataTransfer?.files ?? [])];
    if (!files.length) return;
    event.stopPropagation();
    void opening.run(() => open(files), event);
  }

  function onkeydowncapture(event: KeyboardEvent) {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    event.stopPropagation();
    if (!event.repeat) (event.shiftKey ? submit : run)?.();
  }
</script>

<svelte:window {onkeydowncapture} {ondropcapture} ondragover={(event) => event.preventDefault()} />
<div class="row">
  {#if !takesAnswers}
    <select aria-label="Language" bind:value={() => draft.language, (id) => draft.choose(id)}>
      {#if !language}<option value={draft.language}>Choose a language</option>{/if}
      {#each languages as one (one.id)}<option value={one.id}>{one.name}</option>{/each}
      {#if frameworks.length}
        <optgroup label="Unit tests">
          {#each frameworks as one (one.id)}<option value={one.id}>{one.name}</option>{/each}
        </optgroup>
      {/if}
    </select>
    <select aria-label="Keys" bind:value={keys.value}>
      {#each Object.keys(KEYS) as name (name)}<option value={name}>{name} keys</option>{/each}
    </select>
  {/if}
  <button onclick={() => chooser.click()}>{takesAnswers ? "Choose your answers" : "Open"}…</button>
  {#if starterCode && language}<button onclick={reset}>Reset</button>{/if}
  <input type="file" multiple hidden bind:this={chooser} onchange={openChosen} />
</div>
{#if !offered.value}<Failure of={offered} />{/if}<Failure of={opening} />
{#if lastReplaced}
  <p class="row" role="status">
    <small class="clip">{lastReplaced.fileName} replaced your draft.</small>
    <button class="small" onclick={undoOpening}>Undo</button>
  </p>
{/if}
{#if notUtf8 && draft.files.includes(notUtf8)}
  <p class="note warn" role="status">
    {notUtf8.name} is not UTF-8, so it is attached unchanged. To edit it here, save it as UTF-8 and open it again.
  </p>
{/if}
{#if draft.files.length}<p class="row">
    {draft.files.map((file) => file.name).join(", ")}
    <button class="small" onclick={() => (draft.files = [])}>Remove</button>
  </p>
{:else if !takesAnswers}
  <!-- Undo must not bring back the source of another language. -->
  {#key draft.language}<Code bind:this={code} {draft} {language} keys={keys.value} {diagnostics} />{/key}
  {#if !draft.isSaved}<p class="note warn" role="alert">
      This browser cannot save your program, because its storage is full or switched off. Keep a copy.
    </p>{/if}
  <small id="editor-keys">
    {run ? "Ctrl+Enter runs · " : ""}{submit ? "Ctrl+Shift+Enter submits · " : ""}Esc, then Tab leaves the editor
  </small>
  {#if language}<Libraries {language} />{/if}
{/if}
