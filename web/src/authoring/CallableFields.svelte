<!-- The name, the parameters and the return type of a function, constructor or method. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  interface Props {
    value: Schemas["FunctionMethod"];
    kind: "Function" | "Class" | "Method";
    /** The id of the list of suggested types. */
    types: string;
  }

  let { value = $bindable(), kind, types }: Props = $props();
  let addButton: HTMLElement;

  function remove(index: number) {
    value.parameters?.splice(index, 1);
    addButton.focus();
  }
</script>

<div class="fields">
  <label class="above">{kind} name <input required spellcheck="false" bind:value={value.name} /></label>
  {#if kind !== "Class"}
    <label class="above">
      Return type <input required list={types} spellcheck="false" bind:value={value.returns} />
    </label>
  {/if}
</div>
{#each value.parameters ?? [] as parameter, index (parameter)}
  <div class="row">
    <label>Parameter {index + 1} <input required spellcheck="false" bind:value={parameter.name} /></label>
    <input
      required
      aria-label="Type of parameter {index + 1}"
      list={types}
      spellcheck="false"
      bind:value={parameter.type}
    />
    <button type="button" class="small" onclick={() => remove(index)}>Remove parameter {index + 1}</button>
  </div>
{/each}
<p>
  <button
    type="button"
    class="small"
    bind:this={addButton}
    onclick={() => value.parameters?.push({ name: "", type: "int" })}
  >
    Add a parameter
  </button>
</p>
