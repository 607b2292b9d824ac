<script lang="ts">
  import { moment, span } from "../parts/format";
  import { live } from "../server/live.svelte";
  import { phaseOf, type Timed } from "./phase";

  const { contest }: { contest: Timed } = $props();
  const phase = $derived(phaseOf(contest, live.now));
</script>

<span class={["badge", { good: phase === "Running", wait: phase === "Upcoming" }]} role="timer">
  {#if phase === "Upcoming"}starts in {span(
      Date.parse(contest.startTime) - live.now,
    )}{:else if phase === "Running"}{span(Date.parse(contest.endTime) - live.now)} left{:else}ended {moment(
      contest.endTime,
    )}{/if}
</span>

<style>
  span {
    font-variant-numeric: tabular-nums;
  }
</style>
