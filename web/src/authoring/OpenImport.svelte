<!-- Shows the job that a form is waiting for. -->
<script lang="ts">
  import ImportProgress from "./ImportProgress.svelte";
  import type { FollowedImport } from "./imports.svelte";

  const { of }: { of: FollowedImport } = $props();
</script>

{#if of.job}
  <p role="status">
    The server is {of.job.total ? "building the tests" : "trying the programs"}. It continues if you leave this page.
  </p>
  <ImportProgress job={of.job} />
{/if}
