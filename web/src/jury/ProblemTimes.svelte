<!-- The run times of one problem: a plot, and the submissions that came closest to their limit. -->
<script lang="ts">
  import Letter from "../contest/Letter.svelte";
  import Failure from "../parts/Failure.svelte";
  import { count, millis } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { languageName } from "../state/languages.svelte";
  import type { JuryContext } from "./jury.svelte";
  import Plot from "./Plot.svelte";
  import { percent, shortNumber } from "./words";

  const { jury, problem }: { jury: JuryContext; problem: string } = $props();
  const CLOSEST = 10;
  const times = new Reading(() => {
    const path = { id: jury.context.id, problem };
    return unwrap(api.GET("/api/v1/contests/{id}/problems/{problem}/run-times", { params: { path } }));
  }, 30_000);
  const all = $derived(times.value?.submissions ?? []);
  const share = (one: Schemas["RunTime"]) => one.cpuMs / one.timeLimitMs;
  const slowest = $derived(all.filter((one) => one.verdict === "AC").sort((a, b) => share(b) - share(a))[0]);
  const closest = $derived(all.toSorted((a, b) => Math.abs(1 - share(a)) - Math.abs(1 - share(b))).slice(0, CLOSEST));
  const summary = $derived(
    `${times.value?.truncated ? "The newest " : ""}${count(all.length, "submission")}. ` +
      (slowest
        ? `The slowest accepted one took ${millis(slowest.cpuMs)}, ${percent(slowest.cpuMs, slowest.timeLimitMs)} of its limit.`
        : "None is accepted."),
  );
</script>

<section class="card stack" aria-label="Run times of {jury.letter(problem).label}">
  <div class="head">
    <Letter of={jury.letter(problem)} />
    <h2><bdi class="clip">{jury.problemName(problem)}</bdi></h2>
    {#if times.value}
      <span class="badge">Limit {times.value.timeLimitMs ? millis(times.value.timeLimitMs) : "not measured yet"}</span>
    {/if}
  </div>
  <Failure of={times} />
  {#if all.length}
    <Plot {jury} times={all} />
    <p>{summary}</p>
    <details>
      <summary>Closest to the limit</summary>
      <Table name="Closest to the limit" heads={["Number", "Slowest run", "Verdict", "Team", "Language"]}>
        {#each closest as one (one.id)}
          <tr>
            <td><a href={jury.path("", { id: one.id })}><code>{shortNumber(one.id)}</code></a></td>
            <td>{millis(one.cpuMs)} <small>{percent(one.cpuMs, one.timeLimitMs)}</small></td>
            <td><Verdict of={one} /></td>
            <td><bdi class="clip short">{jury.context.teamName(one.team ?? "")}</bdi></td>
            <td>{languageName(one.language)}</td>
          </tr>
        {/each}
      </Table>
    </details>
  {:else if times.value}<p class="muted">No submission has run yet.</p>{/if}
</section>

<style>
  .head {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    align-items: center;
    gap: 0.6rem;
  }
</style>
