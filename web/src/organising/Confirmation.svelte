<!-- Shows the preview of an edit, and asks whether to make it. -->
<script lang="ts">
  import { onDestroy } from "svelte";
  import type { ContestContext } from "../contest/context.svelte";
  import { asked } from "../jury/corrections.svelte";
  import Effects from "../jury/Effects.svelte";
  import Dialog from "../parts/Dialog.svelte";

  const { context }: { context: ContestContext } = $props();
  const cancel = () => asked.question?.answer(false);
  // A preview can arrive after its page was left.
  cancel();
  onDestroy(cancel);
</script>

{#if asked.question}
  <Dialog title="Review the changes" onclose={cancel}>
    <Effects {context} preview={asked.question.preview} />
    <p>{asked.question.text ?? "Nothing has changed yet."}</p>
    <p class="row">
      <button class="primary" onclick={() => asked.question?.answer(true)}>Apply the changes</button>
      <button onclick={cancel}>Cancel</button>
    </p>
  </Dialog>
{/if}
