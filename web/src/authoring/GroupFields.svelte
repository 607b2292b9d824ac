<!-- The subtasks of a problem. -->
<script lang="ts">
  import Choice from "../parts/Choice.svelte";
  import Input from "../parts/Input.svelte";
  import { newGroup, type Group } from "./settings";

  interface Props {
    groups: Group[];
    /** Whether only the points and the scoring can change. */
    isFixed?: boolean;
  }

  let { groups = $bindable(), isFixed = false }: Props = $props();
  let addButton = $state<HTMLElement>();

  function remove(index: number) {
    groups.splice(index, 1);
    addButton?.focus();
  }
</script>

<section class="card stack">
  <h2>Subtasks</h2>
  <p class="muted">
    A subtask is a group of testcases that earns points. Without subtasks, a solution must pass all testcases. Teams see
    the numbers of subtasks, and their names only with full feedback.
  </p>
  {#each groups as group, index (group)}
    <fieldset class="fields">
      <legend>Subtask {index + 1}</legend>
      <Input label="Subtask name" field="groups[{index}].name" required disabled={isFixed} bind:value={group.name} />
      <Input
        label="Points"
        field="groups[{index}].points"
        type="number"
        min="0"
        step="any"
        required
        bind:value={group.points}
      />
      <Choice
        label="Scoring"
        options={[
          ["all", "All or nothing"],
          ["each", "Per testcase"],
          ["min", "Lowest score of a testcase"],
        ]}
        bind:value={group.scoring}
      />
      {#if !isFixed}<button type="button" class="small" onclick={() => remove(index)}>
          Remove subtask {index + 1}
        </button>{/if}
    </fieldset>
  {/each}
  {#if !isFixed}<p>
      <button type="button" bind:this={addButton} onclick={() => groups.push(newGroup())}>Add a subtask</button>
    </p>{/if}
</section>
