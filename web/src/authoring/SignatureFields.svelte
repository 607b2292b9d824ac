<!-- Chooses whether solutions are programs, functions or classes, and edits their signature. -->
<script lang="ts">
  import FieldError from "../parts/FieldError.svelte";
  import type { Schemas } from "../server/api";
  import CallableFields from "./CallableFields.svelte";

  let { signature = $bindable() }: { signature?: Schemas["FunctionSignature"] } = $props();
  const TYPES = ["int", "long", "double", "bool", "string", "char", "ListNode", "TreeNode"].flatMap((it) => [
    it,
    `${it}[]`,
    `${it}[][]`,
    `List<${it}>`,
  ]);
  const id = $props.id();
  const shape = $derived(!signature ? "program" : signature.methods ? "class" : "function");
  const emptyMethod = () => ({ name: "", parameters: [], returns: "void" });
  let addButton = $state<HTMLElement>();

  function setShape(shape: string) {
    const kept = { name: signature?.name ?? "", parameters: signature?.parameters ?? [], ignoreOrder: null };
    if (shape === "program") signature = undefined;
    else signature = shape === "class" ? { ...kept, methods: [emptyMethod()] } : { ...kept, returns: "int" };
  }

  function remove(index: number) {
    signature?.methods?.splice(index, 1);
    addButton?.focus();
  }
</script>

<section class="card stack">
  <div class="field">
    <label for={id}>A solution is</label>
    <select {id} bind:value={() => shape, setShape}>
      <option value="program">A program with input and output</option>
      <option value="function">A function</option>
      <option value="class">A class with methods</option>
    </select>
  </div>
  {#if signature}
    <datalist id="{id}-types">
      {#each [...TYPES, "void"] as value (value)}<option {value}></option>{/each}
    </datalist>
    <CallableFields
      kind={signature.methods ? "Class" : "Function"}
      types="{id}-types"
      path="function"
      bind:value={signature}
    />
    {#if signature.methods}
      {#each signature.methods as method, index (method)}
        <fieldset class="stack">
          <legend>Method {index + 1}</legend>
          <CallableFields
            kind="Method"
            path="function.methods[{index}]"
            types="{id}-types"
            bind:value={() => method, (changed) => signature?.methods?.splice(index, 1, changed)}
          />
          <p><button type="button" class="small" onclick={() => remove(index)}>Remove method {index + 1}</button></p>
        </fieldset>
      {/each}
      <p>
        <button type="button" bind:this={addButton} onclick={() => signature?.methods?.push(emptyMethod())}>
          Add a method
        </button>
      </p>
    {/if}
    <div class="columns">
      {#if signature.returns === "void" && !signature.methods}
        <div class="field">
          <label for="{id}-changes">Changed argument</label>
          <select id="{id}-changes" required bind:value={signature.changes}>
            {#each signature.parameters as parameter (parameter)}<option value={parameter.name}>
                {parameter.name}
              </option>{/each}
          </select>
          <FieldError id="{id}-changes" label="Changed argument" field="function.changes" />
        </div>
      {/if}
      <div class="field">
        <label for="{id}-order">Order of the result</label>
        <select id="{id}-order" bind:value={signature.ignoreOrder}>
          <option value={null}>Matters</option>
          <option value="outer">Any in the outer list</option>
          <option value="all">Any in all lists</option>
        </select>
        <FieldError id="{id}-order" label="Order of the result" field="function.ignoreOrder" />
      </div>
    </div>
    <label class="check">
      <input type="checkbox" bind:checked={signature.longAsNumber} /> In JavaScript, a long is a number, not a bigint
    </label>
  {/if}
</section>
