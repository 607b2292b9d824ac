<!-- Run times on a common axis, with a lane for each language, which can have its own limit. -->
<script lang="ts">
  import { collate, count, millis, VERDICTS } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { languageName } from "../state/languages.svelte";
  import type { JuryContext } from "./jury.svelte";
  import { shortNumber } from "./words";

  type Time = Schemas["RunTime"];

  const { jury, times }: { jury: JuryContext; times: Time[] } = $props();
  const SHAPES = { accepted: "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0", late: "M0-5 5 4H-5Z", other: "M-3.5-3.5h7v7h-7Z" };
  const kindOf = ({ verdict }: Time) => (verdict === "AC" ? "accepted" : verdict === "TLE" ? "late" : "other");
  const highest = $derived(Math.max(1, ...times.map((one) => one.timeLimitMs)));
  /** Slower runs are drawn at this end of the axis. */
  const end = $derived(1.3 * highest);
  const ticks = $derived.by(() => {
    const unit = 10 ** Math.floor(Math.log10(end / 5));
    const step = unit * ([1, 2, 5].find((factor) => end / (factor * unit) < 5) ?? 10);
    return Array.from({ length: Math.ceil((0.95 * end) / step) }, (_, at) => at * step);
  });
  const x = (ms: number) => `${(100 * Math.min(1, ms / end)).toFixed(1)}%`;
  /** Spreads the marks over five rows, by the random end of the id. */
  const y = ({ id }: Time) => 8 + 6 * (parseInt(id.slice(-4), 16) % 5);
  const lanes = $derived(
    [...new Set(times.map((one) => one.language))].sort(collate).map((language) => {
      const all = times.filter((one) => one.language === language);
      // Of marks that would cover each other, only one is drawn. Accepted ones are on top.
      const place = (one: Time) => `${kindOf(one)} ${y(one)} ${Math.floor((100 * one.cpuMs) / one.timeLimitMs)}`;
      const distinct = Object.values(Object.fromEntries(all.map((one) => [place(one), one])));
      const marks = distinct.sort((a, b) => Number(a.verdict === "AC") - Number(b.verdict === "AC"));
      const limits = [...new Set(all.map((one) => one.timeLimitMs))].sort((a, b) => a - b);
      return { language, name: languageName(language), total: all.length, marks, limits };
    }),
  );
</script>

<div class="plot">
  {#each lanes as { language, name, total, marks, limits } (language)}
    <small class="clip">{name}</small>
    <svg
      class="lane"
      role="img"
      aria-label="{name}: {count(total, 'submission')}, limit {limits.map(millis).join(' or ')}"
    >
      <rect class="over" x={x(limits.at(-1) ?? 0)} width={x(end - (limits.at(-1) ?? 0))} height="100%" />
      {#each ticks as tick (tick)}<line x1={x(tick)} x2={x(tick)} y2="100%" />{/each}
      {#each limits as limit (limit)}
        <line class="limit" x1={x(limit)} x2={x(limit)} y2="100%"><title>Limit {millis(limit)}</title></line>
      {/each}
      {#each marks as one (one.id)}
        <svg x={x(one.cpuMs)} y={y(one)}>
          <path class={kindOf(one)} d={SHAPES[kindOf(one)]}>
            <title>
              {shortNumber(one.id)} · {jury.context.teamName(one.team ?? "")} · {VERDICTS[one.verdict]} · {millis(
                one.cpuMs,
              )}
            </title>
          </path>
        </svg>
      {/each}
    </svg>
  {/each}
  <svg class="axis" aria-hidden="true">
    {#each ticks as tick (tick)}<text x={x(tick)} y="13">{tick ? millis(tick) : 0}</text>{/each}
  </svg>
</div>

<style>
  .plot {
    display: grid;
    grid-template-columns: 4.5rem minmax(0, 1fr);
    align-items: center;
    gap: 3px 0.5rem;
    padding-right: 5px;
  }
  svg {
    overflow: visible;
  }
  .lane {
    width: 100%;
    height: 40px;
    background: var(--sunken);
  }
  .axis {
    grid-column: 2;
    width: 100%;
    height: 16px;
    fill: var(--muted);
    font-size: 0.75rem;
    text-anchor: middle;
  }
  line {
    stroke: var(--line);
  }
  .limit {
    stroke: var(--bad);
    stroke-width: 2;
  }
  .over {
    fill: var(--bad-ground);
  }
  path {
    stroke: var(--card);
    stroke-width: 0.75;
  }
  .accepted {
    fill: #2b9551;
  }
  .late {
    fill: var(--bad);
  }
  .other {
    fill: var(--edge);
  }
</style>
