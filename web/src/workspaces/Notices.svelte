<!-- The refused hosts, the delays and the warnings of a workspace. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  const { workspace }: { workspace: Schemas["WorkspaceView"] } = $props();
</script>

{#each workspace.notices ?? [] as notice (notice)}<p class="note warn" role="status">{notice}</p>{/each}

<style>
  p {
    overflow-wrap: anywhere;
  }
</style>
