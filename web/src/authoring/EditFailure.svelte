<!-- Shows the job of an edit, or why the edit failed. After a conflict, it offers to load the latest version. -->
<script lang="ts">
  import FormFailure from "./FormFailure.svelte";
  import type { EditAction, ManagedProblem } from "./managed.svelte";
  import OpenImport from "./OpenImport.svelte";

  const { action, problem }: { action: EditAction; problem: ManagedProblem } = $props();

  async function reload() {
    await problem.load();
    if (!problem.error) action.conflict = "reloaded";
  }
</script>

<FormFailure of={action} />
{#if action.busy}<OpenImport of={problem.trying} />{/if}
{#if action.conflict === "found"}
  <p class="note warn row" role="alert" {@attach (note) => note.scrollIntoView({ block: "nearest" })}>
    Not saved: someone else has changed this problem. Your input is kept when you load their version.
    <button type="button" onclick={reload}>Load the latest version</button>
  </p>
{:else if action.conflict === "reloaded"}
  <p class="note wait" role="status" tabindex="-1" {@attach (note) => note.focus()}>
    The latest version is loaded. Check your change, and then try again.
  </p>
{/if}
