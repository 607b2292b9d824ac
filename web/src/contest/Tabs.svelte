<!-- The header and tabs of a contest. A team is notified of its verdicts on every tab. -->
<script lang="ts">
  import Board from "../board/Board.svelte";
  import Absent from "../parts/Absent.svelte";
  import { verdictOf } from "../parts/format";
  import Loaded from "../parts/Loaded.svelte";
  import type { Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { address, current, path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import { Lines } from "../submissions/lines.svelte";
  import Clock from "./Clock.svelte";
  import Letter from "./Letter.svelte";
  import { phaseOf } from "./phase";

  const { contest, tab, label }: { contest: Schemas["ContestView"]; tab?: string; label?: string } = $props();
  const id = $derived(contest.id);
  const base = $derived(path("contests", id));
  const team = $derived(me.teamIn(contest));
  const isStaff = $derived(me.isStaffOf(contest));
  const hasBegun = $derived(isStaff || phaseOf(contest, live.now) !== "Upcoming");
  const problem = $derived(contest.problems.find((one) => one.label === label)?.id);
  const isShow = $derived(address.searchParams.has("show"));
  const start = $derived(Date.parse(contest.startTime));
  const gone = $derived(Math.min(1, Math.max(0, (live.now - start) / (Date.parse(contest.endTime) - start))));
  const own = new Lines(
    () => (team ? { contest: id, team } : undefined),
    (line) => {
      const { text, tone } = verdictOf(line);
      news.announce(line.id, `${contest.problems.find((one) => one.id === line.problem)?.label}: ${text}`, tone);
    },
  );
</script>

{#snippet link(href: string, text: string)}<a {href} aria-current={current(href)}>{text}</a>{/snippet}

<div>
  <div class="row">
    <svelte:element this={tab ? "p" : "h1"} class="name clip" title={contest.name}>
      <bdi>{contest.name}</bdi>
    </svelte:element>
    <Clock {contest} />
    {#if me.isOpen && !isShow}
      <label class="push">
        Play as <select bind:value={() => team ?? "", (id) => (me.chosenTeam.value = id)}>
          <option value="">Choose a team</option>{#each contest.teams as one (one.id)}<option value={one.id}>
              {one.name}
            </option>{/each}
        </select>
      </label>
    {/if}
  </div>
  <div class="time"><div style:width="{(100 * gone).toFixed(1)}%"></div></div>
  {#if !isShow}
    <nav class="tabs" aria-label="Contest">
      {@render link(base, "Scoreboard")}
      {#if team}{@render link(`${base}/submissions`, "Submissions")}{/if}
      {#if isStaff}{@render link(`${base}/jury`, "Jury")}{/if}
      {#if hasBegun}<span class="tabs problems">
          <small>Problems</small>{#each contest.problems as one (one.id)}{const href = $derived(
              base + path("problems", one.label),
            )}<a {href} aria-current={current(href)} aria-label="Problem {one.label}"><Letter of={one} /></a>{/each}
        </span>{/if}
    </nav>
  {/if}
</div>
{#if !tab}<Board {contest} {team} {isStaff} {isShow} />
{:else if tab === "problems" && problem}
  {#if hasBegun}{#key problem}<Loaded
        page={() => import("../problem/Problem.svelte")}
        props={{ id: contest.problemIds[problem] ?? problem, entry: { contest: id, problem, team, label, own } }}
      />{/key}{:else}<Absent why="The problems open when the contest starts" />{/if}
{:else if tab === "submissions"}
  {#if team}<Loaded page={() => import("../submissions/Own.svelte")} props={{ contest, lines: own }} />{:else}<Absent
      why="This page is for teams"
    />{/if}
{:else if tab === "jury"}
  {#if isStaff}<Loaded page={() => import("../submissions/Jury.svelte")} props={{ contest }} />{:else}<Absent
      why="This page is for the jury"
    />{/if}
{:else}<Absent />{/if}

<style>
  .name {
    max-width: min(100%, 45rem);
    font-size: 1.3rem;
    font-weight: 700;
    line-height: 1.7;
  }
  .time {
    position: absolute;
    inset: 0 0 auto;
    height: 4px;
    background: var(--line);
  }
  .time div {
    height: 100%;
    background: var(--first);
  }
  .problems small {
    padding: 0 0.55rem;
  }
  .problems a {
    padding: 0.5rem 0.15rem;
  }
  @media (min-width: 760px) {
    .problems {
      margin-left: auto;
    }
  }
</style>
