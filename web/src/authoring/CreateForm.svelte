<!-- The form for a new problem. -->
<script lang="ts">
  import { absoluteId } from "../problem/ids";
  import { api, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import ComparisonFields from "./ComparisonFields.svelte";
  import FormFailure from "./FormFailure.svelte";
  import GroupFields from "./GroupFields.svelte";
  import IdField from "./IdField.svelte";
  import LimitFields from "./LimitFields.svelte";
  import { claimId, remember, save } from "./managed.svelte";
  import { changedFields, hasChanges, LABELS, settingsOf, type Settings } from "./settings";
  import SignatureFields from "./SignatureFields.svelte";
  import SolutionFields from "./SolutionFields.svelte";
  import TextField from "./TextField.svelte";
  import VisibilityField from "./VisibilityField.svelte";

  const { onsaved }: { onsaved: (problem: Schemas["UploadedView"]) => Promise<void> } = $props();
  const initial = (): Settings => ({ ...settingsOf(), comparison: "tokens" });
  const emptyTestcase = (sample: boolean) => ({
    input: "",
    output: "",
    sample,
    group: null as Schemas["TestcaseGroup"] | null,
  });
  const creating = new Action();
  const testcases = $state([emptyTestcase(true), emptyTestcase(false)]);
  const filled = $derived(testcases.filter(({ input, output }) => input || output));
  let id = $state("");
  let prefix = $state("");
  let visibility = $state<Schemas["ProblemVisibility"]>("private");
  let settings = $state(initial());
  let signature = $state<Schemas["FunctionSignature"]>();
  let addButton: HTMLElement;
  const examples = $derived(
    signature?.methods ? ['[["Counter", "add"], [[], [5]]]', "[null, 5]"] : signature && ["[[2, 7, 11], 9]", "[0, 1]"],
  );

  confirmLeaving(() => filled.length > 0 || Boolean(signature?.name) || hasChanges(settings, initial()));

  function remove(index: number) {
    testcases.splice(index, 1);
    addButton.focus();
  }

  async function create() {
    const claim = await claimId(absoluteId(prefix + id.trim(), me.identity?.tenant));
    if (claim === "declined") return;
    const body = {
      ...changedFields(settings),
      id: prefix + id.trim(),
      function: signature && { ...signature, changes: signature.returns === "void" ? signature.changes : undefined },
      // Arguments stay text, because parsing would round 64-bit integers.
      testcases: filled.map(({ group, ...rest }) => ({
        ...rest,
        group: rest.sample || !settings.groups.length ? undefined : group?.name,
      })),
      visibility: claim === "new" ? visibility : undefined,
    };
    const saved = await save(api.POST("/api/v1/problems", { body }));
    if ("hash" in saved) await onsaved(remember(saved));
  }
</script>

<form class="stack" aria-label="Problem form" onsubmit={(event) => creating.run(create, event)}>
  <div class="card stack">
    <IdField bind:value={id} bind:prefix />
    <VisibilityField bind:value={visibility} />
    <LimitFields bind:settings />
    <TextField
      label={LABELS.statement}
      rows={10}
      placeholder="Write formulas between dollar signs: $a + b$"
      bind:value={settings.statement}
    />
    <ComparisonFields bind:settings isFunction={Boolean(signature)} />
  </div>
  <SignatureFields bind:signature />
  <GroupFields bind:groups={settings.groups} />
  <section class="card stack">
    <h2>Testcases</h2>
    <p class="muted">
      Samples are shown with the statement, and the other testcases are secret. Empty ones are left out.
    </p>
    {#each testcases as testcase, index (testcase)}
      <fieldset class="stack">
        <legend>Testcase {index + 1}</legend>
        <div class="columns">
          <TextField
            label={signature ? "Arguments (JSON)" : "Input"}
            placeholder={examples?.[0]}
            rows={3}
            bind:value={testcase.input}
          />
          <TextField
            label={signature ? "Expected value (JSON)" : "Expected output"}
            placeholder={examples?.[1]}
            rows={3}
            bind:value={testcase.output}
          />
        </div>
        <div class="row">
          <label><input type="checkbox" bind:checked={testcase.sample} /> Sample</label>
          {#if settings.groups.length && !testcase.sample}
            <select aria-label="Group" bind:value={testcase.group}>
              <option value={null}>Choose a group</option>
              {#each settings.groups as group (group)}<option value={group}>{group.name}</option>{/each}
            </select>
          {/if}
          <button type="button" class="small push" onclick={() => remove(index)}>Remove testcase {index + 1}</button>
        </div>
      </fieldset>
    {/each}
    <p>
      <button type="button" bind:this={addButton} onclick={() => testcases.push(emptyTestcase(false))}>
        Add a testcase
      </button>
    </p>
  </section>
  <SolutionFields bind:solutions={settings.solutions} />
  <FormFailure of={creating} />
  <p><button class="primary" aria-disabled={creating.busy}>{creating.busy ? "Creating…" : "Create problem"}</button></p>
</form>
