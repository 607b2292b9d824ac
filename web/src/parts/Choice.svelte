<!-- A select with its label above and an optional hint below. -->
<script lang="ts" generics="Value extends string">
  import FieldError from "./FieldError.svelte";

  interface Props {
    label: string;
    hint?: string;
    field?: string;
    value: Value;
    /** Pairs of a value and its text. */
    options: (readonly [string, string])[];
  }

  let { label, hint, field, value = $bindable(), options }: Props = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>{label}</label>
  <select {id} aria-describedby={hint ? `${id}-hint` : undefined} bind:value>
    {#each options as [value, text] (value)}<option {value}>{text}</option>{/each}
  </select>
  <FieldError {id} {label} {field} />
  {#if hint}<small id="{id}-hint">{hint}</small>{/if}
</div>
