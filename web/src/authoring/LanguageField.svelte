<!-- Selects the language of a checker or a reference solution. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";

  let { label, value = $bindable(), required }: { label: string; value: string; required: boolean } = $props();
  const id = $props.id();
  const offered = new Reading(() => unwrap(api.GET("/api/v1/languages")));
  const languages = $derived(
    offered.value?.languages
      .filter((one) => one.state !== "off" && one.extensions.length)
      .sort((a, b) => a.name.localeCompare(b.name)) ?? [],
  );
</script>

<div class="field">
  <label for={id}>{label}</label>
  <select {id} {required} bind:value>
    <option value="">Choose a language</option>
    {#each languages as language (language.id)}<option value={language.id}>{language.name}</option>{/each}
  </select>
  <Failure of={offered} />
</div>
