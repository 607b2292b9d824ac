<!-- Preformatted text with a button that copies all of it. -->
<script lang="ts">
  import { copy } from "./clipboard";

  /** `marked` counts lines from 0. */
  const { name, text, cut, marked }: { name: string; text: string; cut?: boolean | null; marked?: number } = $props();
  /** Maximum number of characters shown. Rendering megabytes would block the UI. */
  const SHOWN = 100_000;
  const shown = $derived(text.slice(0, SHOWN));
  const lines = $derived(shown.split(/^/m));
  let copied = $state(false);

  async function onclick() {
    await copy(text);
    copied = true;
    setTimeout(() => (copied = false), 1500);
  }
</script>

<div role="group" aria-label={name}>
  <div class="row">
    <small>{name}{cut || text.length > SHOWN ? " (truncated)" : ""}</small><button
      type="button"
      class="small push"
      {onclick}
    >
      {copied ? "Copied" : "Copy"}
    </button>
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre tabindex="0">{#if marked === undefined}{shown}{:else}{lines.slice(0, marked).join("")}<mark class="warn"
        >{lines[marked] ?? "(ends here)"}</mark
      >{lines.slice(marked + 1).join("")}{/if}</pre>
</div>

<style>
  pre {
    min-height: 2.2rem;
    max-height: 22rem;
    margin-top: 0.2rem;
    overflow: auto;
    white-space: pre;
  }
</style>
