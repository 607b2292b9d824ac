<!-- The name, the parameters and the return type of a function, constructor or method. -->
<script lang="ts">
  import Input from "../parts/Input.svelte";
  import type { Schemas } from "../server/api";

  interface Props {
    value: Schemas["FunctionMethod"];
    kind: "Function" | "Class" | "Method";
    /** The id of the list of suggested types. */
    types: string;
    /** Its path in the request. */
    path: string;
  }

  let { value = $bindable(), kind, types, path }: Props = $props();
  let addButton: HTMLElement;

  function remove(index: number) {
    value.parameters?.splice(index, 1);
    addButton.focus();
  }
</script>

<div class="fields">
  <Input label="{kind} name" field="{path}.name" required spellcheck="false" bind:value={value.name} />
  {#if kind !== "Class"}
    <Input
      label="Return type"
      field="{path}.returns"
      required
      list={types}
      spellcheck="false"
      bind:value={value.returns}
    />
  {/if}
</div>
{#each value.parameters ?? [] as parameter, index (parameter)}
  <div class="fields">
    <Input
      label="Parameter {index + 1}"
      field="{path}.parameters[{index}].name"
      required
      spellcheck="false"
      bind:value={parameter.name}
    />
    <Input
      label="Type of parameter {index + 1}"
      field="{path}.parameters[{index}].type"
      required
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
