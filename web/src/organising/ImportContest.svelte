<script lang="ts">
  import TenantField from "../accounts/TenantField.svelte";
  import Input from "../parts/Input.svelte";
  import { api, unwrap } from "../server/api";
  import Import, { type ImportOptions } from "./Import.svelte";
  import { asBody } from "./imports";
  import { timeZone, zoned } from "./settings";

  let tenant = $state<string>();
  let start = $state("");
  let replaceProblems = $state(false);
  let ignoreLeftovers = $state(false);

  function send(file: File, options: ImportOptions) {
    const startTime = zoned(start) || undefined;
    const query = { ...options, tenant, timeZone, replaceProblems, ignoreLeftovers, startTime };
    return unwrap(api.POST("/api/v1/contest-imports", { params: { query }, ...asBody(file) }));
  }
</script>

<Import title="Import a contest" label="Package or contest.yaml" accept=".zip,.yaml,.yml,.json" hasTimes {send}>
  <p>
    Choose an ICPC contest package as a zip archive, or DOMjudge's <code>contest.yaml</code>. A package can bring
    problems, teams, logos and accounts. Importing it again updates the same contest. A new contest is private unless
    its file says <code>public: true</code>.
  </p>
  {#snippet fields()}
    <div class="columns">
      <Input
        label="Other start"
        hint="Optional. Local times are in {timeZone}."
        type="datetime-local"
        bind:value={start}
      />
      <TenantField bind:value={tenant} />
    </div>
    <label class="check">
      <input type="checkbox" bind:checked={replaceProblems} /> Replace other problems that have the same id
    </label>
    <label><input type="checkbox" bind:checked={ignoreLeftovers} /> Ignore leftovers and unknown settings</label>
  {/snippet}
</Import>

<style>
  label {
    white-space: normal;
  }
  [type="checkbox"] {
    flex: none;
  }
</style>
