<!-- Lists the subtasks that a package defines in scoring.yaml. -->
<script lang="ts">
  import { points, subtaskName } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import type { Schemas } from "../server/api";

  const { subtasks }: { subtasks: Schemas["SubtaskSummary"][] } = $props();
</script>

<section class="card stack">
  <h2>Scoring</h2>
  <p>
    The file scoring.yaml defines the subtasks and the order of the testcases. To change them, or to add or delete a
    testcase, download the package and upload a new version.
  </p>
  {#if subtasks.length}
    <Table name="Subtasks" heads={["Subtask", "Points", "Aggregation", "Testcases", "Requires"]}>
      {#each subtasks as subtask, at (subtask.name)}
        <tr>
          <td>{subtaskName(subtask, at)}</td>
          <td>{points(subtask.points)}</td>
          <td>{subtask.aggregation}</td>
          <td>{subtask.testcases.length}</td>
          <td>{subtask.requires.join(", ")}</td>
        </tr>
      {/each}
    </Table>
  {/if}
</section>
