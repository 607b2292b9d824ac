<!-- An input with its label above and an optional hint below. -->
<script lang="ts" generics="Value">
  import type { HTMLInputAttributes } from "svelte/elements";
  import FieldError from "./FieldError.svelte";

  type Props = HTMLInputAttributes & { label: string; hint?: string; field?: string; value: Value };

  let { label, hint, field, value = $bindable(), ...rest }: Props = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>{label}</label>
  <input {id} aria-describedby={hint ? `${id}-hint` : undefined} {...rest} bind:value />
  <FieldError {id} {label} {field} />
  {#if hint}<small id="{id}-hint">{hint}</small>{/if}
</div>
