<!-- One finding of a contest's check. -->
<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import { query } from "../jury/words";
  import { readable } from "../parts/readable";
  import type { Schemas } from "../server/api";

  const { context, finding }: { context: TabProps["context"]; finding: Schemas["ContestFinding"] } = $props();
  const { severity, code, problem, message } = $derived(finding);
  const offersRejudging = $derived(code === "outdated_verdicts" && !context.view.finalisedAt);
</script>

<p class={["note", severity === "error" ? "bad" : "warn"]}>
  <b>{severity === "error" ? "Error" : "Warning"}:</b>
  {#if offersRejudging}
    <!-- The link replaces the command at the end of the message. -->
    <bdi>{message.slice(0, message.lastIndexOf(";"))}</bdi>.
    <a href={context.path("jury", "rejudgings") + query({ problem: problem ?? undefined })}>Rejudge…</a>
  {:else}<bdi>{readable(message)}</bdi>{/if}
  {#if code === "held_submissions"}· <a href={context.path("jury", "late")}>Review them…</a>{/if}
</p>

<style>
  a {
    color: inherit;
  }
</style>
