<!-- Shows how far an import job is, and cancels it. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import type { ImportJob } from "./imports.svelte";

  const { job }: { job: ImportJob } = $props();
  const cancelling = new Action();
  const cancel = () => unwrap(api.POST("/api/v1/problem-imports/{id}/cancel", byId(job.id)));
</script>

<div class="row">
  {#if job.total}
    <progress aria-label="Tests built" max={job.total} value={job.done}></progress>
  {:else}<progress aria-label="Trial of the programs"></progress>{/if}
  <button type="button" class="small" onclick={() => cancelling.run(cancel)}>Cancel import</button>
  {#if job.status !== "running"}<span>Waiting for a sandbox</span>
  {:else if job.total}<span>{job.done} of {job.total} tests</span>{/if}
  <small>{job.step}</small>
</div>
<Failure of={cancelling} />
