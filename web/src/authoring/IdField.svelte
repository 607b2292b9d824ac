<!-- The id of a new problem. An operator also chooses its tenant, which becomes a prefix. -->
<script lang="ts">
  import TenantField from "../accounts/TenantField.svelte";
  import Input from "../parts/Input.svelte";

  let { value = $bindable(), prefix = $bindable() }: { value: string; prefix: string } = $props();
</script>

<Input
  label="Id"
  field="id"
  hint="Letters, digits, “_”, “.” and “-”. The id cannot be changed later."
  required
  autocapitalize="off"
  spellcheck="false"
  bind:value
/>
<TenantField
  bind:value={() => prefix.slice(0, -1) || undefined, (tenant) => (prefix = tenant === "operator" ? "" : `${tenant}~`)}
/>
