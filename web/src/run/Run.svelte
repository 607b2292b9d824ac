<!--
  Runs a snippet with custom input. A shared snippet is stored in the URL fragment, which is not
  sent to the server, and never runs automatically.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import { Draft } from "../editor/draft.svelte";
  import Editor from "../editor/Editor.svelte";
  import { copy } from "../parts/clipboard";
  import { textOf, toBase64 } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import SignInLink from "../parts/SignInLink.svelte";
  import Title from "../parts/Title.svelte";
  import { Action } from "../server/requests.svelte";
  import { address } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import Results from "./Results.svelte";
  import { Trials } from "./trials.svelte";

  const [trials, action] = [new Trials(), new Action()];
  const draft = $derived(address.hash ? new Draft("shared", { isPerTab: true }) : new Draft("run"));
  let editor = $state<{ showLine: (line: number) => void }>();

  function open(hash: string) {
    try {
      const [language, source, input] = (JSON.parse(textOf(null, hash.slice(1))) as unknown[]).map(String);
      draft.write(source ?? "", language);
      draft.input.value = input ?? "";
    } catch {
      action.error = "This link is incomplete or damaged, so the snippet cannot be loaded";
    }
  }

  function writeAddress() {
    const all = JSON.stringify([draft.language, draft.source, draft.input.value]);
    history.replaceState(null, "", `/run#${toBase64(new TextEncoder().encode(all))}`);
  }

  async function share() {
    if (draft.files.length) throw new Error("only the text of the editor can be shared");
    writeAddress();
    await copy(location.href);
    news.show("Link copied", "good");
  }

  function run() {
    // The next person at this computer can read the browser's history.
    if (!me.hasAccount) writeAddress();
    void action.run(() => trials.run(draft, [{ name: "Result", input: draft.input.value, returnFiles: ["*"] }]));
  }

  $effect.pre(() => {
    const { hash } = address;
    if (hash) untrack(() => open(hash));
  });
  // Keep the URL up to date, so that a reload does not restore older text.
  $effect(() => {
    void [draft.language, draft.source, draft.input.value];
    const timer = setTimeout(() => location.hash && writeAddress(), 400);
    return () => clearTimeout(timer);
  });
</script>

<Title of={action.busy ? "Running…" : "Run"} />
<h1>Run a program</h1>
<div class="halves">
  <div class="card stack source">
    {#key draft}<Editor bind:this={editor} {draft} diagnostics={trials.diagnostics} {run} offersTestFrameworks />{/key}
  </div>
  <div class="card stack">
    <label class="above">Input <textarea rows="5" spellcheck="false" bind:value={draft.input.value}></textarea></label>
    <div class="row">
      {#if me.may("submit")}<button class="primary" aria-disabled={action.busy} onclick={run}>
          Run
        </button>{:else}<SignInLink text="Sign in to run it" />{/if}
      <button onclick={() => action.run(share)}>Share</button>
    </div>
    <Failure of={action} /><Results trials={trials.all} showLine={editor?.showLine} />
  </div>
</div>

<style>
  @media (min-width: 960px) {
    .source {
      --editor-height: max(14rem, 100vh - 17rem);
    }
  }
</style>
