<!-- The statement of a problem: Markdown with images, which can be pasted or dropped, or a PDF. -->
<script lang="ts">
  import { toBase64 } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import { Action } from "../server/requests.svelte";
  import { LABELS, type Settings } from "./settings";
  import { checkRoom, imageName, isPdf, statementLabel } from "./statement";
  import TextField from "./TextField.svelte";

  let {
    settings = $bindable(),
    rows,
    language = "en",
  }: { settings: Settings; rows: number; language?: string } = $props();
  const adding = new Action();
  let box: HTMLElement;
  let imageChooser: HTMLInputElement;
  let pdfChooser: HTMLInputElement;

  async function add(files: File[]) {
    for (const file of files) {
      checkRoom(file, settings);
      const name = isPdf(file) ? file.name : imageName(file, settings.images);
      const contentBase64 = toBase64(new Uint8Array(await file.arrayBuffer()));
      if (isPdf(file)) {
        settings.pdf = { name, contentBase64 };
        continue;
      }
      settings.images.push({ name, contentBase64 });
      // A statement that was written elsewhere may refer to it already.
      if (!settings.statement.includes(`(${name})`)) insert(`![${name.replace(/\.\w+$/, "")}](${name})`);
    }
  }

  /** Inserts a paragraph at the cursor. It never replaces selected text, which could not be undone. */
  function insert(paragraph: string) {
    const area = box.querySelector("textarea");
    if (!area) return;
    const at = area.selectionEnd;
    const before = area.value.slice(0, at);
    const gap = !before || before.endsWith("\n\n") ? "" : before.endsWith("\n") ? "\n" : "\n\n";
    area.setRangeText(`${gap}${paragraph}\n\n`, at, at, "end");
    settings.statement = area.value;
  }

  function addChosen(chooser: HTMLInputElement) {
    const files = [...(chooser.files ?? [])];
    chooser.value = "";
    void adding.run(() => add(files));
  }

  function addTransferred(event: Event, transfer: DataTransfer | null) {
    const files = [...(transfer?.files ?? [])];
    if (files.length) void adding.run(() => add(files), event);
  }

  function onpaste(event: ClipboardEvent) {
    const data = event.clipboardData;
    // Office programs offer a picture of the copied text beside that text.
    const isText = data?.types.includes("text/html") && data.getData("text/plain").trim();
    if (!isText) addTransferred(event, data);
  }

  function ondragover(event: DragEvent) {
    if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
  }
</script>

<div
  class="stack"
  role="presentation"
  bind:this={box}
  {onpaste}
  {ondragover}
  ondrop={(event) => addTransferred(event, event.dataTransfer)}
>
  <TextField
    label={language === "en" ? LABELS.statement : statementLabel(language)}
    field="statement"
    {rows}
    placeholder="Write formulas between dollar signs: $a + b$"
    bind:value={settings.statement}
  />
  <div class="row">
    <button type="button" class="small" onclick={() => imageChooser.click()}>Add an image…</button>
    <button type="button" class="small" onclick={() => pdfChooser.click()}>Use a PDF…</button>
    <small>You can also paste or drop an image into the text.</small>
    <input
      type="file"
      accept=".png,.jpg,.jpeg,.gif,.webp,.svg"
      aria-label="Image files"
      multiple
      hidden
      bind:this={imageChooser}
      onchange={() => addChosen(imageChooser)}
    />
    <input
      type="file"
      accept=".pdf"
      aria-label="PDF file"
      hidden
      bind:this={pdfChooser}
      onchange={() => addChosen(pdfChooser)}
    />
  </div>
  <Failure of={adding} />
  {#each settings.images as { name }, index (name)}
    <p class="row">
      <code class="clip">{name}</code>
      <button type="button" class="small" aria-label="Remove {name}" onclick={() => settings.images.splice(index, 1)}>
        Remove
      </button>
    </p>
  {/each}
  {#if settings.pdf}
    <p class="row">
      <code class="clip">{settings.pdf.name}</code>
      <button type="button" class="small" onclick={() => (settings.pdf = undefined)}>Remove the PDF</button>
      {#if settings.statement}<small>Readers get both the text and this PDF.</small>{/if}
    </p>
  {/if}
</div>
