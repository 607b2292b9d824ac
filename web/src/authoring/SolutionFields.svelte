<!-- A list of reference solutions, each with the verdict that it must get. -->
<script lang="ts">
  import { VERDICTS } from "../parts/format";
  import type { Schemas } from "../server/api";
  import LanguageField from "./LanguageField.svelte";
  import TextField from "./TextField.svelte";

  let { solutions = $bindable(), current = [] }: { solutions: Schemas["Solution"][]; current?: string[] } = $props();
  const id = $props.id();
  let addButton: HTMLElement;

  function remove(index: number) {
    solutions.splice(index, 1);
    addButton.focus();
  }
</script>

<section class="card stack">
  <h2>Reference solutions</h2>
  {#if current.length}<p>Current solutions: <code>{current.join(", ")}</code></p>
  {:else}<p class="muted">Verifying the problem checks that each solution gets its expected verdict.</p>{/if}
  {#each solutions as solution, index (solution)}
    <fieldset class="stack">
      <legend>Solution {index + 1}</legend>
      <div class="fields">
        <LanguageField label="Language" required bind:value={solution.language} />
        <div class="field">
          <label for="{id}-{index}">Expected verdict</label>
          <select id="{id}-{index}" bind:value={solution.verdict}>
            {#each ["AC", "WA", "TLE", "RTE"] as verdict (verdict)}<option value={verdict}>
                {VERDICTS[verdict]}
              </option>{/each}
          </select>
        </div>
      </div>
      <TextField label="Source" field="solutions[{index}].source" rows={6} required bind:value={solution.source} />
      <p><button type="button" class="small" onclick={() => remove(index)}>Remove solution {index + 1}</button></p>
    </fieldset>
  {/each}
  {#if current.length && solutions.length}<p class="note warn">
      Saving replaces all current solutions with these.
    </p>{/if}
  <p>
    <button
      type="button"
      bind:this={addButton}
      onclick={() => solutions.push({ language: "", source: "", verdict: "AC" })}
    >
      {current.length && !solutions.length ? "Replace the solutions" : "Add a solution"}
    </button>
  </p>
</section>
