<!-- The test groups of a new problem. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  let { groups = $bindable() }: { groups: Schemas["TestcaseGroup"][] } = $props();
  let addButton: HTMLElement;

  function remove(index: number) {
    groups.splice(index, 1);
    addButton.focus();
  }
</script>

<section class="card stack">
  <h2>Groups</h2>
  <p class="muted">Groups of testcases earn points. Without groups, a solution must pass all testcases.</p>
  {#each groups as group, index (group)}
    <fieldset class="row">
      <legend>Group {index + 1}</legend>
      <label>Group name <input required bind:value={group.name} /></label>
      <label>Points <input type="number" min="0" step="any" required bind:value={group.points} /></label>
      <select aria-label="Scoring" bind:value={group.scoring}>
        <option value="all">if all testcases pass</option>
        <option value="each">a share per testcase</option>
      </select>
      <button type="button" class="small push" onclick={() => remove(index)}>Remove group {index + 1}</button>
    </fieldset>
  {/each}
  <p>
    <button type="button" bind:this={addButton} onclick={() => groups.push({ name: "", points: 100, scoring: "all" })}>
      Add a group
    </button>
  </p>
</section>
