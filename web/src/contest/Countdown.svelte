<!-- The large countdown before the start. -->
<script lang="ts">
  import { dateAndTime, length } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { clockOf, lengthOf } from "./phase";
  import { sizeOf } from "./words";

  const { contest, isShow }: { contest: Schemas["ContestView"]; isShow: boolean } = $props();
  const left = $derived(Math.max(0, Math.floor((Date.parse(contest.startTime) - clockOf(contest, live.now)) / 1000)));
  const parts = $derived(
    Object.entries({
      ...(left >= 86_400 && { days: Math.floor(left / 86_400) }),
      hours: Math.floor(left / 3600) % 24,
      minutes: Math.floor(left / 60) % 60,
      seconds: left % 60,
    }),
  );
</script>

<section class={["banner", { show: isShow }]} aria-label="Countdown">
  <h2>{contest.pausedAt ? "The countdown is on hold" : "The contest starts in"}</h2>
  <div class="digits" role="timer">
    {#each parts as [unit, value] (unit)}
      <div><b>{String(value).padStart(2, "0")}</b> <span class="eyebrow">{unit}</span></div>
    {/each}
  </div>
  <p class="muted">
    {contest.pausedAt ? "" : `${dateAndTime(contest.startTime)} · `}{length(lengthOf(contest))} ·
    {sizeOf(contest)}
  </p>
</section>

<style>
  section {
    --digit: clamp(2.2rem, 8vw, 6rem);
    display: grid;
    place-content: center;
    justify-items: center;
    gap: 1.2rem;
    padding: clamp(1.5rem, 4vw, 3rem) 0.5rem;
    text-align: center;
  }
  .show {
    --digit: 10vw;
    min-height: 80vh;
    font-size: max(1rem, 2vw);
  }
  h2 {
    font-size: 1.3em;
  }
  .digits {
    display: flex;
    gap: calc(var(--digit) / 6);
  }
  .digits div {
    display: grid;
    padding: calc(var(--digit) / 6) calc(var(--digit) / 4);
    border-radius: 12px;
    background: #ffffff17;
    white-space: nowrap;
  }
  b {
    font-size: var(--digit);
    font-variant-numeric: tabular-nums;
    line-height: 1.1;
  }
  .eyebrow {
    font-size: max(0.6rem, var(--digit) / 7);
  }
</style>
