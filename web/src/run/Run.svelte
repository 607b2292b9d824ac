<!--
  Runs a snippet with custom input. A link only puts its program into the editor, and runs nothing.
  The address never has what the user writes, because the next person can read the browser's history.
-->
<script lang="ts">
  import { untrack } from "svelte";
  import Editor from "../editor/Editor.svelte";
  import { copy } from "../parts/clipboard";
  import Failure from "../parts/Failure.svelte";
  import SignInLink from "../parts/SignInLink.svelte";
  import Title from "../parts/Title.svelte";
  import { Action } from "../server/requests.svelte";
  import { address } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import { linkTo, snippetIn } from "./links";
  import Results from "./Results.svelte";
  import { Scratch } from "./scratch.svelte";
  import { Trials } from "./trials.svelte";

  const [trials, action, sharing] = [new Trials(), new Action(), new Action()];
  const scratch = new Scratch();
  const { draft } = scratch;
  let editor = $state<{ showLine: (line: number) => void }>();

  function open(hash: string) {
    const snippet = snippetIn(hash);
    sharing.error = snippet ? "" : "This link is incomplete or damaged, so the snippet cannot be loaded";
    scratch.seed(snippet ?? { language: draft.language, source: "", input: "" });
    // A reload must keep the edits, and not open the link again.
    history.replaceState(null, "", "/run");
    address.href = location.href;
  }

  async function share() {
    if (draft.files.length) throw new Error("only the text of the editor can be shared");
    await copy(linkTo(scratch.snippet));
    news.show("Link copied", "good");
  }

  function restore() {
    if (!scratch.hasOwnWork || confirm("Replace the program in the editor with your earlier one?")) scratch.restore();
  }

  function run() {
    sharing.error = "";
    void action.run(() => trials.run(draft, [{ name: "Result", input: draft.input.value, returnFiles: ["*"] }]));
  }

  $effect.pre(() => {
    const { hash } = address;
    if (hash) untrack(() => open(hash));
  });
</script>

<Title of={action.busy ? "Running…" : "Run"} />
<h1>Run a program</h1>
{#if scratch.hasReplaced}
  <p class="note wait row">
    Your earlier program was put aside.
    <button class="small" onclick={restore}>Bring it back</button>
    <button class="small" onclick={() => scratch.discard()}>Discard it</button>
  </p>
{/if}
<div class="halves">
  <div class="card stack source">
    <Editor bind:this={editor} {draft} diagnostics={trials.diagnostics} {run} offersTestFrameworks />
  </div>
  <div class="card stack">
    <label class="above">Input <textarea rows="5" spellcheck="false" bind:value={draft.input.value}></textarea></label>
    <div class="row">
      {#if me.may("submit")}<button class="primary" aria-disabled={action.busy} onclick={run}>
          Run
        </button>{:else}<SignInLink text="Sign in to run it" />{/if}
      <button onclick={() => sharing.run(share)}>Share</button>
    </div>
    <Failure of={sharing} /><Failure of={action} /><Results trials={trials.all} showLine={editor?.showLine} />
  </div>
</div>

<style>
  @media (min-width: 960px) {
    .source {
      --editor-height: max(14rem, 100vh - 17rem);
    }
  }
</style>
