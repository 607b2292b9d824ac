<!-- The name, limits and file names of a problem. -->
<script lang="ts">
  import Input from "../parts/Input.svelte";
  import { LABELS, type Settings } from "./settings";

  /** A setting that has a value in `saved` cannot be emptied. */
  let {
    settings = $bindable(),
    saved,
    isArchive,
  }: { settings: Settings; saved?: Settings; isArchive?: boolean } = $props();
  const placeholder = (usual: string) => (isArchive ? "From the archive" : usual);
</script>

<Input
  label={LABELS.name}
  field="name"
  bind:value={settings.name}
  required={Boolean(saved)}
  placeholder={placeholder("The id")}
  dir="auto"
/>
<div class="fields">
  <Input
    label={LABELS.timeLimitMs}
    field="timeLimitMs"
    type="number"
    min="1"
    bind:value={settings.timeLimitMs}
    required={Boolean(saved?.timeLimitMs)}
    placeholder={placeholder(saved ? "Measured" : "1000")}
  />
  <Input
    label={LABELS.memoryMib}
    field="memoryLimitBytes"
    type="number"
    min="1"
    step="any"
    bind:value={settings.memoryMib}
    required={Boolean(saved)}
    placeholder={placeholder("2048")}
  />
  {#if !isArchive}
    <Input
      label={LABELS.outputMib}
      field="outputLimitBytes"
      type="number"
      min="1"
      step="any"
      bind:value={settings.outputMib}
      required={Boolean(saved)}
      placeholder="8"
    />
  {/if}
  <Input
    label={LABELS.inputFile}
    field="inputFile"
    bind:value={settings.inputFile}
    placeholder={placeholder("Standard input")}
  />
  <Input
    label={LABELS.outputFile}
    field="outputFile"
    bind:value={settings.outputFile}
    placeholder={placeholder("Standard output")}
  />
</div>
<label class="check"><input type="checkbox" bind:checked={settings.forkServer} /> {LABELS.forkServer}</label>
