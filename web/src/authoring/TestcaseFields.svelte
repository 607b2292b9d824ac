<!-- All testcases of a problem, each with its group. -->
<script lang="ts">
  import Choice from "../parts/Choice.svelte";
  import type { Settings } from "./settings";
  import { filled, newTestcase, type Testcase } from "./testcases";
  import TextField from "./TextField.svelte";

  let { testcases = $bindable(), settings }: { testcases: Testcase[]; settings: Settings } = $props();
  const { signature, groups } = $derived(settings);
  const sent = $derived(filled(testcases));
  const examples = $derived(
    signature?.methods ? ['[["Counter", "add"], [[], [5]]]', "[null, 5]"] : signature && ["[[2, 7, 11], 9]", "[0, 1]"],
  );
  let addButton: HTMLElement;

  function remove(index: number) {
    testcases.splice(index, 1);
    addButton.focus();
  }
</script>

<section class="card stack">
  <h2>Testcases</h2>
  <p class="muted">
    Samples are shown with the statement, and the other testcases are secret. Empty ones are left out.
  </p>
  {#each testcases as testcase, index (testcase)}
    {const path = $derived(`testcases[${sent.indexOf(testcase)}]`)}
    <fieldset class="stack">
      <legend>Testcase {index + 1}</legend>
      <div class="columns">
        <TextField
          label={signature ? "Arguments (JSON)" : "Input"}
          placeholder={examples?.[0]}
          field="{path}.input{sent.length ? '' : ' testcases'}"
          rows={3}
          bind:value={testcase.input}
        />
        <TextField
          label={signature ? "Expected value (JSON)" : "Expected output"}
          placeholder={examples?.[1]}
          field="{path}.output"
          rows={3}
          bind:value={testcase.output}
        />
      </div>
      <div class="row">
        <label><input type="checkbox" bind:checked={testcase.sample} /> Sample</label>
        {#if groups.length && !testcase.sample}
          <Choice
            label="Subtask"
            field="{path}.group"
            options={[["", "Choose a subtask"], ...groups.map(({ key, name }) => [key, name] as const)]}
            bind:value={testcase.group}
          />
        {/if}
        <button type="button" class="small push" onclick={() => remove(index)}>Remove testcase {index + 1}</button>
      </div>
    </fieldset>
  {/each}
  <p>
    <button type="button" bind:this={addButton} onclick={() => testcases.push(newTestcase(false))}>
      Add a testcase
    </button>
  </p>
</section>
