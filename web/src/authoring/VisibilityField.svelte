<!-- Chooses who may read a new problem. -->
<script lang="ts">
  import Choice from "../parts/Choice.svelte";
  import type { Schemas } from "../server/api";

  let { value = $bindable() }: { value: Schemas["ProblemVisibility"] } = $props();
  const HINTS = {
    private: "Only staff can read it. A contest with it shows it to its own teams, from its start.",
    tenant: "Every account of the tenant can read its statement and samples as soon as you save it.",
    public:
      "Every account can read its statement and samples as soon as you save it, and visitors if the server allows that.",
  };
</script>

<div class="columns">
  <Choice
    label="Visibility"
    hint={HINTS[value]}
    options={[
      ["private", "Private"],
      ["tenant", "Accounts of the tenant"],
      ["public", "Public"],
    ]}
    bind:value
  />
</div>
