<!-- The front page of a contest: its countdown or problems, announcements and rules. -->
<script lang="ts">
  import { moment } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import Countdown from "./Countdown.svelte";
  import Languages from "./Languages.svelte";
  import ProblemCards from "./ProblemCards.svelte";
  import Rules from "./Rules.svelte";
  import StartClock from "./StartClock.svelte";
  import type { TabProps } from "./tabs";

  const { contest, context }: TabProps = $props();
  const MAX_ANNOUNCEMENTS = 3;
  const isBefore = $derived(contest.phase === "before");
  const announcements = $derived(
    context.clarifications.all.filter((one) => one.question == null).slice(0, MAX_ANNOUNCEMENTS),
  );
  const status = $derived(context.ownTeam?.status);
  const STATUS_NOTES: Record<string, string> = {
    unranked: "Your team takes part as a guest. It is listed after the ranked teams.",
    hidden: "Your team is hidden. It can submit, but is not on the public scoreboard.",
    disqualified: "Your team is disqualified, and cannot submit.",
  };
</script>

{#snippet news()}
  {#if announcements.length}
    <section class="card stack" aria-label="Announcements">
      <div class="row">
        <h2>Announcements</h2>
        <a class="push" href={context.path("clarifications")}>Show all</a>
      </div>
      {#each announcements as one (one.id)}
        <div class="announcement">
          <small>
            {moment(one.at)}{one.problem ? ` · problem ${context.listed(one.problem)?.label ?? one.problem}` : ""}
            {#if one.team}· only to <bdi>{context.teamName(one.team)}</bdi>{/if}
          </small>
          <p class="prose" dir="auto">{one.answer}</p>
        </div>
      {/each}
    </section>
  {/if}
{/snippet}

<Title of={contest.name} />
{#if isBefore}<Countdown {contest} isShow={context.isShow} />{/if}
{#if !context.isShow}
  {#if !isBefore}<StartClock {context} />{/if}
  {#if contest.clock?.virtual && status === "unranked"}<p class="note wait">
      You take part virtually. Your result is listed after the original ones.
    </p>
  {:else if status && STATUS_NOTES[status]}<p class="note warn">{STATUS_NOTES[status]}</p>{/if}
  {#if isBefore || !contest.seesProblems}
    {@render news()}
    <div class="halves"><Rules {contest} /><Languages {contest} /></div>
    {#if contest.problems.length}<ProblemCards {context} />{/if}
    {#if context.isStaff}<p><a href="{context.path()}?show">Show the countdown on a projector</a></p>{/if}
  {:else}
    <div class="sides">
      <div class="stack"><ProblemCards {context} /><Languages {contest} /></div>
      <div class="stack">{@render news()}<Rules {contest} /></div>
    </div>
  {/if}
{/if}

<style>
  .sides {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: start;
    gap: 1rem;
  }
  .announcement {
    padding-inline-start: 0.7rem;
    border-inline-start: 3px solid var(--accent);
  }
  @media (min-width: 960px) {
    .sides {
      grid-template-columns: minmax(0, 1fr) minmax(0, 24rem);
    }
  }
</style>
