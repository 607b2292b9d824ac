<!-- The wide card of a contest that is running or comes next. -->
<script lang="ts">
  import { figuresOf } from "../board/rows";
  import Clock from "../contest/Clock.svelte";
  import { isFrozen, phaseOf } from "../contest/phase";
  import { SCORINGS, sizeOf } from "../contest/words";
  import { period } from "../parts/format";
  import { api, unwrap, type Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { Reading } from "../server/requests.svelte";
  import { path } from "../state/address.svelte";

  const { contest }: { contest: Schemas["ContestView"] } = $props();
  const LEADERS = 5;
  const id = $derived(contest.id);
  const isRunning = $derived(phaseOf(contest, live.now) === "Running");
  const hasBoard = $derived(isRunning && contest.seesScoreboard);
  const board = new Reading(async () => {
    if (!hasBoard) return undefined;
    const params = { path: { id }, query: { to: LEADERS } };
    return (await unwrap(api.GET("/api/v1/contests/{id}/scoreboard", { params }))).rows;
  }, 15_000);
  const leaders = $derived(
    board.value?.filter((row) => !row.status && (row.numSolved || row.score)).slice(0, LEADERS) ?? [],
  );
</script>

<article class="banner">
  <div class="stack">
    <p class="eyebrow">{isRunning ? "● Running now" : "Next contest"}</p>
    <h2><a href={path("contests", id)}><bdi>{contest.name}</bdi></a></h2>
    <p class="muted">
      {period(contest.startTime, contest.endTime)}<br />
      {sizeOf(contest)} · {SCORINGS[contest.scoring].name}
    </p>
    <div class="row enter">
      <a class="button primary" href={path("contests", id, contest.role === "balloon" ? "balloons" : "overview")}>
        Enter
      </a>
      <span class="timer"><Clock {contest} /></span>
    </div>
  </div>
  {#if isRunning && board.value}
    <div class="leaders">
      <h3 class="eyebrow">Leaders{isFrozen(contest) ? " at the freeze" : ""}</h3>
      {#if leaders.length}
        <ol>
          {#each leaders as row (row.teamId)}
            <li>
              <span class={["rank", row.medal]}>{row.rank}</span><bdi class="clip">{row.teamName}</bdi>
              <span><b>{figuresOf(row)[0]}</b> <small>{row.score == null ? "solved" : "points"}</small></span>
            </li>
          {/each}
        </ol>
      {:else}<p class="muted">No team has scored yet.</p>{/if}
    </div>
  {/if}
</article>

<style>
  article {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 24rem), 1fr));
    gap: 1.25rem 3rem;
    padding: clamp(1rem, 3vw, 2rem);
  }
  h2 {
    font-size: clamp(1.5rem, 3vw, 2.3rem);
    line-height: 1.15;
  }
  h2 a {
    color: inherit;
    text-decoration: none;
  }
  h2 a:hover {
    text-decoration: underline;
  }
  .enter {
    gap: 0.75rem 1.5rem;
    margin-top: 0.4rem;
  }
  .enter a {
    padding: 0.55rem 2rem;
    font-size: 1.1rem;
  }
  .timer {
    font-size: 1.6rem;
  }
  .leaders {
    padding: 0.9rem 1.1rem;
    border-radius: 10px;
    background: #ffffff14;
  }
  ol {
    margin: 0.3rem 0 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    align-items: center;
    gap: 0.7rem;
    padding-block: 0.25rem;
  }
  .rank {
    min-width: 1.7rem;
    border-radius: 1rem;
    font-weight: 700;
    line-height: 1.7rem;
    text-align: center;
  }
</style>
