<!-- A labelled text area that can be filled from a file. -->
<script lang="ts">
  import { readText } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import FieldError from "../parts/FieldError.svelte";
  import { Action } from "../server/requests.svelte";

  interface Props {
    label: string;
    value: string;
    field?: string;
    rows?: number;
    required?: boolean;
    placeholder?: string;
  }

  let { label, field, value = $bindable(), rows = 4, required = false, placeholder }: Props = $props();
  /** A larger text makes the text area unresponsive. */
  const MAX_BYTES = 1 << 20;
  const id = $props.id();
  const opening = new Action();
  let chooser: HTMLInputElement;

  async function open() {
    const [file] = chooser.files ?? [];
    chooser.value = "";
    if (!file) return;
    if (file.size > MAX_BYTES) throw new Error(`the file ${file.name} is larger than 1 MiB; upload it in an archive`);
    value = await readText(file);
  }
</script>

<div class="stack">
  <div class="row">
    <label for={id}>{label}</label>
    <button type="button" class="small push" aria-label="Open a file for {label}" onclick={() => chooser.click()}>
      Open…
    </button>
    <input type="file" hidden bind:this={chooser} onchange={() => opening.run(open)} />
  </div>
  <textarea {id} {rows} {required} {placeholder} spellcheck="false" bind:value></textarea>
  <FieldError {id} {label} {field} />
  <Failure of={opening} />
</div>

<style>
  .stack {
    gap: 0.15rem;
  }
</style>
