<!-- The name, clock, tabs and problem letters of a contest. -->
<script lang="ts">
  import { live } from "../server/live.svelte";
  import { me } from "../state/me.svelte";
  import Clock from "./Clock.svelte";
  import { JURY, type ContestContext } from "./context.svelte";
  import Letter from "./Letter.svelte";
  import { stateOf } from "./own.svelte";
  import { clockOf, elapsed, isTimeUp } from "./phase";
  import { mayOpen, TABS } from "./tabs";
  import TeamField from "./TeamField.svelte";

  const { context, path, part }: { context: ContestContext; path: string; part?: string } = $props();
  const contest = $derived(
    context.isShow ? { ...context.view, clock: undefined, lastEndTime: undefined } : context.view,
  );
  const tabs = $derived(TABS.filter((tab) => mayOpen(tab, context) && (tab.isListed?.(context) ?? true)));
  const clock = $derived(contest.clock?.startTime ? contest.clock : contest);
  const used = (at: number) => Math.max(0, elapsed(contest, at) - elapsed(contest, Date.parse(clock.startTime ?? "")));
  const percent = (at: number) => `${(100 * Math.min(1, used(at) / used(Date.parse(clock.endTime)))).toFixed(1)}%`;
  const hasCountdown = $derived(path === "overview" && contest.phase === "before");
</script>

<div class={["banner", { show: context.isShow, solving: path === "problems" }]}>
  <div class="title">
    <svelte:element
      this={path && path !== "overview" ? "p" : "h1"}
      class="name clip"
      title={contest.formalName ?? contest.name}
    >
      <bdi>{contest.name}</bdi>
    </svelte:element>
    {#if me.isOpen && !context.isShow}
      <div class="player">
        Play as <TeamField
          {context}
          label="Play as"
          isBare
          others={[[JURY, "Jury (unranked)"]]}
          bind:value={() => context.sender ?? "", (id) => (me.chosenTeam.value = id)}
        />
      </div>
    {/if}
    {#if !hasCountdown}<div class="timer"><Clock {contest} /></div>{/if}
  </div>
  {#if !context.isShow}
    <nav aria-label="Contest">
      <div class="tabs">
        {#each tabs as tab (tab.path)}
          {const [number, what] = $derived(tab.waiting?.(context) ?? [0, ""])}
          <a
            href={tab.path ? context.path(tab.path) : context.path()}
            aria-current={tab.path === path ? "page" : undefined}
          >
            {tab.text}{#if number}<span class="count">{number}<span class="spoken">&nbsp;{what}</span></span>{/if}
          </a>
        {/each}
      </div>
      <div class="tabs problems">
        {#each contest.problems.filter((one) => context.mayRead(one.id)) as one (one.id)}
          {const state = $derived(stateOf(context.own.cell(one.id)))}
          <a
            href={context.path("problems", one.label)}
            aria-current={path === "problems" && part === one.label ? "page" : undefined}
            aria-label="Problem {one.label}"
            title={[context.summary(one.id)?.name, state?.text].filter(Boolean).join(" · ")}
          >
            <Letter of={one} />{#if state}<span class="mark {state.tone}" data-mark={state.mark}></span>{/if}
          </a>
        {/each}
      </div>
    </nav>
  {/if}
  <div class="time">
    {#if contest.freezeTime && !contest.clock?.virtual}<div
        class="freeze"
        style:left={percent(Date.parse(contest.freezeTime))}
      ></div>{/if}
    <div class="gone" style:width={percent(clockOf(contest, live.now))}></div>
  </div>
</div>
{#if isTimeUp(contest, live.now) && !context.isShow}
  <p class="note wait" role="status">Your time is over. Practice opens when the time of all teams has ended.</p>
{:else if contest.pausedAt && contest.phase !== "before" && !context.isShow}
  <p class="note warn" role="status">The contest is paused. The clock stands still, and teams cannot submit.</p>
{/if}

<style>
  .banner {
    position: relative;
    flex: none;
    padding: 0.45rem 1rem 0.6rem;
    overflow: hidden;
  }
  .title {
    display: flex;
    align-items: center;
    gap: 0.2rem 1rem;
  }
  .name {
    flex: 1 1 0;
    font-size: 1.35rem;
    font-weight: 800;
    line-height: 1.5;
  }
  .player {
    display: flex;
    align-items: center;
    gap: 0.4rem;
    min-width: 0;
    white-space: nowrap;
  }
  .player > :global(*) {
    min-width: 0;
  }
  .player :global(:is(select, input)) {
    padding-block: 0.15rem;
  }
  .timer {
    display: flex;
    font-size: 1.6rem;
  }
  nav {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    margin-inline: -0.55rem -0.2rem;
  }
  nav a {
    position: relative;
    padding-block: 0.3rem;
    border-radius: 8px;
    outline-offset: -2px;
    white-space: nowrap;
  }
  nav .tabs a:is(:hover, [aria-current]) {
    background: #ffffff26;
    box-shadow: none;
  }
  .problems a {
    padding: 0.25rem;
    line-height: 1;
  }
  nav .problems a[aria-current] {
    box-shadow: inset 0 0 0 2px var(--on-banner);
  }
  .mark {
    position: absolute;
    z-index: 1;
    top: -3px;
    right: -3px;
    width: 15px;
    border-radius: 50%;
    box-shadow: 0 0 0 1px var(--banner);
    font:
      700 10px/15px system-ui,
      sans-serif;
    text-align: center;
  }
  .mark::before {
    content: attr(data-mark);
  }
  .time,
  .time div {
    position: absolute;
    inset: auto 0 0;
    height: 4px;
  }
  .time {
    background: #ffffff26;
  }
  .gone {
    background: #3ddc97;
  }
  .freeze {
    background: #5b8def;
  }
  .show {
    padding-bottom: 0.8rem;
  }
  @media (min-width: 761px) {
    /* board.css puts the head of the scoreboard directly below. */
    .show {
      position: sticky;
      z-index: 3;
      top: 0;
      display: grid;
      grid-template-columns: minmax(0, 1fr);
      height: 11vh;
      padding: 0 2vw;
      border-radius: 0;
    }
    .show .name {
      font-size: min(5vh, 3.2vw);
    }
    .show .timer {
      font-size: min(8vh, 4.6vw);
    }
    .show .time,
    .show .time div {
      height: 0.7vh;
    }
  }
  @media (max-width: 760px) {
    .banner {
      padding-inline: 0.75rem;
    }
    .title {
      flex-wrap: wrap;
    }
    .name {
      font-size: 1.15rem;
    }
    .player {
      flex-basis: 100%;
      order: 1;
    }
    .timer {
      font-size: 1.15rem;
    }
    .timer :global(.clock) {
      flex-direction: column;
      align-items: end;
    }
    nav {
      margin: 0.2rem -0.4rem 0;
    }
    .problems {
      flex-wrap: nowrap;
      max-width: 100%;
      overflow-x: auto;
    }
    .tabs:not(.problems) a {
      padding-inline: 0.4rem;
      font-size: 0.8rem;
    }
    .banner:not(.solving) .problems {
      display: none;
    }
    .problems {
      padding: 3px 0.3rem 0;
    }
  }
  @media (max-width: 899px) and (min-height: 600px) {
    .solving {
      position: sticky;
      z-index: 5;
      top: 0;
    }
  }
</style>
