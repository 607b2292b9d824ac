<!-- The clock of a contest. Its size follows the font size of its parent. -->
<script lang="ts">
  import { moment, span } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { clockOf, isFrozen, isTimeUp, phaseOf } from "./phase";

  const { contest }: { contest: Schemas["ContestView"] } = $props();
  const phase = $derived(phaseOf(contest, live.now));
  const until = (time: string) => span(Date.parse(time) - clockOf(contest, live.now));
  const [label, value] = $derived.by(() => {
    const { clock, pausedAt } = contest;
    if (phase === "Upcoming") return [pausedAt ? "On hold" : "Starts in", until(contest.startTime)];
    if (isTimeUp(contest, live.now)) return ["Your time", "Over"];
    if (clock?.state === "running") return [pausedAt ? "Paused" : "Your time left", until(clock.endTime)];
    if (clock?.state === "waiting" && clock.startTime) return ["You start in", until(clock.startTime)];
    if (phase === "Finished")
      return [
        `Ended ${moment(contest.endTime)}`,
        isFrozen(contest) ? "Frozen" : contest.finalisedAt ? "Final" : "Provisional",
      ];
    const extra = clockOf(contest, live.now) >= Date.parse(contest.endTime) && contest.lastEndTime;
    const name = extra ? "Extra time" : contest.window ? "Closes in" : "Time left";
    return [pausedAt ? "Paused" : name, until(extra || (clock ?? contest).endTime)];
  });
</script>

<span class={["clock", { stopped: contest.pausedAt }]} role="timer">
  <span class="eyebrow">{label}</span> <b>{value}</b>
</span>

<style>
  .clock {
    display: inline-flex;
    flex: none;
    align-items: baseline;
    gap: 0 0.4em;
    font-variant-numeric: tabular-nums;
    line-height: 1.15;
    white-space: nowrap;
  }
  .eyebrow {
    font-size: max(0.62rem, 0.42em);
  }
  .stopped,
  .stopped .eyebrow {
    color: var(--accent);
  }
</style>
