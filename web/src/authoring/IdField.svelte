<!-- The id of a new problem. -->
<script lang="ts">
  import { me } from "../state/me.svelte";

  let { value = $bindable() }: { value: string } = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>Id</label>
  <input {id} required autocapitalize="off" spellcheck="false" aria-describedby="{id}-hint" bind:value />
  <small id="{id}-hint">
    Letters, digits, “_”, “.” and “-”. The id cannot be changed later.
    {#if me.isOperator}
      To create the problem for a tenant, enter TENANT~ID. The operator’s own problems are public at once.
    {:else}A new problem is private until you publish it.{/if}
  </small>
</div>
