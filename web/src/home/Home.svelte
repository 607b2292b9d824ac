<!-- The home page: contests and practice problems. -->
<script lang="ts">
  import Clock from "../contest/Clock.svelte";
  import { phaseOf } from "../contest/phase";
  import Failure from "../parts/Failure.svelte";
  import { bytes, count, millis } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import { absoluteId, PROBLEM_LIST } from "../problem/ids";
  import { api, unwrap } from "../server/api";
  import { live } from "../server/live.svelte";
  import { Reading } from "../server/requests.svelte";
  import { path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";

  const MAX_PROBLEMS = 50;
  const contests = new Reading(() => unwrap(api.GET("/api/v1/contests")));
  const problems = new Reading(() =>
    unwrap(api.GET("/api/v1/problems", { params: { query: { limit: MAX_PROBLEMS } } })),
  );
  const all = $derived(contests.value?.contests ?? []);
  const inUse = $derived(all.filter((one) => one.phase !== "over").flatMap((one) => Object.values(one.problemIds)));
  const practice = $derived(
    problems.value?.problems.filter(({ id, owner }) => me.isOpen || !inUse.includes(absoluteId(id, owner))) ?? [],
  );
</script>

<Title of="Contests" />
<div class="halves">
  <div class="stack">
    <h1>Contests</h1>
    <Failure of={contests} />
    {#if contests.value && !all.length}<p class="muted">
        There are no {me.name ? "" : "public "}contests.
      </p>{/if}
    {#each ["Running", "Upcoming", "Finished"] as phase (phase)}
      {const some = $derived(all.filter((one) => phaseOf(one, live.now) === phase))}
      {#if some.length}
        <h2>{phase}</h2>
        <div class="stack">
          {#each some as contest (contest.id)}
            <article class="card stack">
              <h3><a href={path("contests", contest.id)}><bdi>{contest.name}</bdi></a></h3>
              <p class="row">
                <Clock {contest} /><small>
                  {count(contest.problems.length, "problem")} · {count(contest.teams.length, "team")}
                </small>
              </p>
            </article>
          {/each}
        </div>
      {/if}
    {/each}
  </div>
  <Failure of={problems} />
  {#if contests.value && (practice.length || problems.value?.next)}
    <div class="stack">
      <div class="row">
        <h2 class="large">Practice</h2>
        <a class="push" href={PROBLEM_LIST}>All problems</a>
      </div>
      <div class="card">
        <Table name="Practice" heads={["Problem", "Time", "Memory"]}>
          {#each practice as problem (problem.id)}<tr>
              <td class="name"><a href={path("problems", problem.id)}><bdi>{problem.name}</bdi></a></td><td>
                {millis(problem.timeLimitMs) || "–"}
              </td><td>{bytes(problem.memoryLimitBytes)}</td>
            </tr>{/each}
        </Table>
      </div>
    </div>{/if}
</div>

<style>
  h2:not(.large) {
    color: var(--muted);
    font-size: 0.9rem;
  }
  .large {
    font-size: 1.45rem;
    line-height: 1.25;
  }
  h3 {
    font-size: 1.1rem;
  }
  .name {
    width: 100%;
    white-space: normal;
  }
</style>
