<!-- Chooses how output is judged: by a comparison or by a checker. -->
<script lang="ts">
  import FieldError from "../parts/FieldError.svelte";
  import Input from "../parts/Input.svelte";
  import type { Schemas } from "../server/api";
  import LanguageField from "./LanguageField.svelte";
  import { allowsIgnoringCase, allowsTolerance, LABELS, type Settings } from "./settings";
  import TextField from "./TextField.svelte";

  interface Props {
    settings: Settings;
    /** The files of the problem's current checker. */
    checkerFiles?: string[];
    /** An archive brings its own checker. */
    isArchive?: boolean;
    isFunction?: boolean;
  }

  let { settings = $bindable(), checkerFiles = [], isArchive = false, isFunction = false }: Props = $props();
  const id = $props.id();
  const DESCRIPTIONS: Record<Settings["comparison"], string> = {
    "": "A package keeps its own comparison or checker. A plain folder is compared by tokens.",
    tokens: "The output must have the same words, with any white space between them.",
    lines: "The output must have the same words in the same lines.",
    exact: "The output must have the same bytes, including the line break at its end.",
    tolerance: "The output must have the same words, but numbers may have an absolute or relative error.",
    checker: "Your program decides whether the output is correct.",
  };
  const CONVENTIONS: Record<Schemas["CheckerConvention"], string> = {
    testlib: "testlib, exit code only",
    "testlib-percent": "testlib, points in percent",
    kattis: "Kattis",
    cms: "CMS",
    dmoj: "DMOJ",
    "dmoj-testlib": "DMOJ, testlib",
    coci: "DMOJ, COCI",
    peg: "DMOJ, PEG",
    "hydro-testlib": "Hydro, testlib",
    "hydro-kattis": "Hydro, Kattis",
    hustoj: "HUSTOJ",
    qduoj: "QDUOJ",
    syzoj: "SYZOJ",
    lemon: "Lemon",
    "domjudge-diff": "DOMjudge (prints differences)",
  };
</script>

<div class="fields">
  <div class="field">
    <label for={id}>{LABELS.comparison}</label>
    <select {id} aria-describedby="{id}-description" bind:value={settings.comparison}>
      {#if isArchive}<option value="">From the archive</option>{/if}
      <option value="tokens">{isFunction ? "Values" : "Tokens"}</option>
      <option value="lines" disabled={isFunction}>Lines</option>
      <option value="exact" disabled={isFunction}>Exact</option>
      <option value="tolerance">Tolerance</option>
      {#if !isArchive}<option value="checker">Checker</option>{/if}
    </select>
    <FieldError {id} label={LABELS.comparison} field="comparison" />
  </div>
  {#if allowsTolerance(settings)}
    <Input
      label={LABELS.tolerance}
      field="tolerance"
      type="number"
      min="0"
      step="any"
      placeholder={settings.comparison === "lines" ? "None" : "0.000001"}
      bind:value={settings.tolerance}
    />
  {:else if settings.comparison === "checker"}
    <LanguageField
      label="Checker language"
      required={Boolean(settings.checker.source)}
      fileName={checkerFiles[0]}
      bind:value={settings.checker.language}
    />
    <div class="field">
      <label for="{id}-convention">Checker convention</label>
      <select id="{id}-convention" bind:value={settings.checker.convention}>
        <option value={null}>testlib, printing "ok"</option>
        {#each Object.entries(CONVENTIONS) as [value, name] (value)}<option {value}>{name}</option>{/each}
      </select>
    </div>
  {/if}
</div>
<small id="{id}-description">
  {isFunction && settings.comparison !== "checker"
    ? "The values must be equal, but doubles may have a small error."
    : DESCRIPTIONS[settings.comparison]}
</small>
{#if !isArchive && allowsIgnoringCase(settings)}
  <label class="check"><input type="checkbox" bind:checked={settings.ignoreCase} /> {LABELS.ignoreCase}</label>
{/if}
{#if settings.comparison === "checker"}
  {#if checkerFiles.length}
    <p>The current checker is <code>{checkerFiles.join(", ")}</code>. Leave the source empty to keep it.</p>
  {/if}
  <TextField
    label="Checker source"
    field="checker checker.source"
    rows={8}
    required={!checkerFiles.length}
    bind:value={settings.checker.source}
  />
{:else if checkerFiles.length}<p class="note warn">Saving removes the current checker.</p>{/if}
