<!-- Terminals side by side, then the result. -->
<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import Failure from "../parts/Failure.svelte";
  import { bytes, millis } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import Contender from "./Contender.svelte";
  import { outcome } from "./outcome";

  const { id }: { id: string } = $props();
  const race = new Reading(() => unwrap(api.GET("/api/jobs/{id}", byId(id))));
  const job = $derived(race.value?.job);
  const cancelling = new Action();
  const seconds = (value?: number | null) => (value == null ? "–" : `${value.toFixed(2)} s`);
  let replays = $state(0);

  // A lead becomes a win when enough time has passed, and no message announces that.
  $effect(() => {
    if (job?.status !== "running" || outcome(job) || job.results.every((one) => one.reason !== "completed")) return;
    const timer = setInterval(() => race.again(), 1000);
    return () => clearInterval(timer);
  });
</script>

{#if job}
  {const title = $derived(outcome(job) ?? `Race ${job.status}`)}
  {const isOver = $derived(job.results.every((one) => one.reason))}
  <Title of={title} />
  <div class="row">
    <h1 aria-live="polite">{title}</h1>
    <small>{job.repositoryUrl} <code>{job.results[0]?.commit?.slice(0, 8)}</code></small>
    {#if isOver}<button class="push primary" onclick={() => (replays += 1)}>Replay</button>
    {:else}<button
        class="push"
        aria-disabled={cancelling.busy}
        onclick={() => cancelling.run(() => unwrap(api.POST("/api/jobs/{id}/cancel", byId(id))))}
      >
        Cancel
      </button>{/if}
  </div>
  <Failure of={cancelling} />
  <div class="halves">
    {#each job.results as view (view.id)}<Contender {view} {replays} changed={() => race.again()} />{/each}
  </div>
  {#if isOver}
    <div class="card">
      <Table
        name="Result"
        heads={["Contender", "Check", "Counted", "Bell", "Time", "CPU", "Memory", "End", "Recording"]}
      >
        {#each job.results as one (one.id)}<tr>
            <th scope="row">
              {one.profile === job.winner || job.tied?.includes(one.profile) ? "★ " : ""}{one.profile}
            </th><td>{one.check ?? "–"}</td><td>{seconds(one.countedSeconds)}</td><td>
              {seconds(one.bellSeconds)}
            </td><td>{seconds(one.seconds)}</td><td>{millis(one.cpuMs)}</td><td>{bytes(one.memoryBytes)}</td><td
              class="end"
            >
              {one.message}
            </td><td><a href="{one.recording}?version=2" download="{one.profile}.cast">{one.profile}.cast</a></td>
          </tr>{/each}
      </Table>
    </div>
  {:else}<small>Click a terminal to type into it; Shift+Tab leaves it.</small>{/if}
{:else if race.error}<Absent why={race.error} />{/if}

<style>
  .end {
    min-width: 13rem;
    white-space: normal;
  }
</style>
