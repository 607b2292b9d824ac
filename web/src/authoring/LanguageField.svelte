<!-- Selects the language of a checker or a reference solution. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";

  /** Without a value, the language of `fileName` is chosen. */
  let {
    label,
    value = $bindable(),
    required,
    fileName,
  }: { label: string; value: string; required: boolean; fileName?: string } = $props();
  const id = $props.id();
  const offered = new Reading(() => unwrap(api.GET("/api/v1/languages")));
  const languages = $derived(
    offered.value?.languages
      .filter((one) => one.state !== "off" && one.extensions.length)
      .sort((a, b) => a.name.localeCompare(b.name)) ?? [],
  );

  $effect(() => {
    const fits = (ending: string) => fileName?.endsWith(ending.replace(/^\.?/, "."));
    const detected = languages.find((one) => one.detected && one.extensions.some(fits));
    if (!value && detected) value = detected.id;
  });
</script>

<div class="field">
  <label for={id}>{label}</label>
  <select {id} {required} bind:value>
    <option value="">Choose a language</option>
    {#if value && !languages.some((one) => one.id === value)}<option {value}>{value}</option>{/if}
    {#each languages as language (language.id)}<option value={language.id}>{language.name}</option>{/each}
  </select>
  <Failure of={offered} />
</div>
