<!-- Chooses who may read a new problem. -->
<script lang="ts">
  import Choice from "../parts/Choice.svelte";
  import type { Schemas } from "../server/api";

  let { value = $bindable() }: { value: Schemas["ProblemVisibility"] } = $props();
</script>

<div class="columns">
  <Choice
    label="Visibility"
    hint="Teams see a private problem only once its contest has started."
    options={[
      ["private", "Private"],
      ["tenant", "Accounts of the tenant"],
      ["public", "Public"],
    ]}
    bind:value
  />
</div>
