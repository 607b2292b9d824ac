<!-- A CodeMirror editor bound to a draft. -->
<script lang="ts">
  import { isolateHistory } from "@codemirror/commands";
  import { setDiagnostics } from "@codemirror/lint";
  import { Compartment, Transaction, type Extension } from "@codemirror/state";
  import { EditorView } from "@codemirror/view";
  import { onMount } from "svelte";
  import type { Schemas } from "../server/api";
  import { complaints } from "./complaints";
  import type { Draft } from "./draft.svelte";
  import { modeOf } from "./modes";
  import { KEYS, setup } from "./setup";

  const {
    draft,
    language,
    keys,
    diagnostics,
  }: { draft: Draft; language?: Schemas["LanguageView"]; keys: string; diagnostics: string } = $props();
  const [keysPart, modePart] = [new Compartment(), new Compartment()];
  let parent: HTMLElement;
  let view: EditorView;

  onMount(() => {
    const keep = EditorView.updateListener.of(({ transactions, state }) => {
      // Writing back what another tab wrote could replace that tab's next change.
      if (transactions.some((one) => one.docChanged && !one.annotation(Transaction.remote)))
        draft.write(state.doc.toString());
    });
    view = new EditorView({
      parent,
      doc: draft.source,
      extensions: [keysPart.of([]), modePart.of([]), setup, keep],
    });
    return () => view.destroy();
  });

  export function showLine(line: number) {
    const { to, text } = view.state.doc.line(Math.max(1, Math.min(line, view.state.doc.lines)));
    view.dispatch({ selection: { anchor: to - text.trimStart().length }, scrollIntoView: true });
    view.focus();
  }

  function fill(part: Compartment, coming?: Promise<Extension>) {
    let isWanted = true;
    void coming?.then((extension) => isWanted && view.dispatch({ effects: part.reconfigure(extension) }));
    return () => (isWanted = false);
  }

  $effect(() => fill(keysPart, KEYS[keys]?.()));
  $effect(() => fill(modePart, language && modeOf(language)));
  $effect(() => {
    const [old, text] = [view.state.doc.toString(), draft.source];
    if (text === old) return;
    // Replacing only what differs keeps the cursor in its place.
    const shorter = Math.min(old.length, text.length);
    let [from, kept] = [0, 0];
    while (from < shorter && old[from] === text[from]) from++;
    while (from + kept < shorter && old.at(-1 - kept) === text.at(-1 - kept)) kept++;
    const changes = { from, to: old.length - kept, insert: text.slice(from, text.length - kept) };
    view.dispatch({ changes, annotations: [Transaction.remote.of(true), isolateHistory.of("full")] });
  });
  $effect(() => {
    const { doc } = view.state;
    const marks = complaints(diagnostics, language?.id).map(({ line, ...rest }) => {
      const { to, text } = doc.line(Math.max(1, Math.min(line, doc.lines)));
      return { ...rest, from: to - text.trimStart().length, to };
    });
    view.dispatch(setDiagnostics(view.state, marks));
  });
</script>

<div bind:this={parent}></div>

<style>
  div {
    height: var(--editor-height, max(14rem, 40vh));
    flex-grow: 1;
    min-height: 5rem;
    overflow: hidden;
    border: 1px solid var(--edge);
    border-radius: 6px;
    resize: var(--editor-resize, vertical);
  }
  div:focus-within {
    outline: 2px solid var(--accent);
    outline-offset: -1px;
  }
</style>
