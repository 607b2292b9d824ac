<!-- The times and settings of a contest in words, and the organiser's own rules. -->
<script lang="ts">
  import { count, dateAndTime, length } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { lengthOf, parseLength } from "./phase";
  import { FEEDBACKS, hasPenalty, SCORINGS, VISIBILITIES } from "./words";

  const { contest }: { contest: Schemas["ContestView"] } = $props();
  const medals = $derived(Object.entries(contest.medals).filter(([, number]) => number));
</script>

<section class="card stack" aria-label="Rules">
  <h2>Rules</h2>
  {#if contest.formalName}<p><bdi>{contest.formalName}</bdi></p>{/if}
  <!-- The server builds this HTML from Markdown, and escapes all HTML of the author. -->
  {#if contest.rulesHtml}<div
      class="text stack"
      dir="auto"
      {@attach (text) => void (text.innerHTML = contest.rulesHtml ?? "")}
    ></div>
  {:else if contest.rules}<p class="prose" dir="auto">{contest.rules}</p>{/if}
  <dl>
    <dt class="eyebrow">Time</dt>
    <dd>{dateAndTime(contest.startTime)}, for {length(lengthOf(contest))}</dd>
    {#if contest.window}<dd>Each team has {length(parseLength(contest.window))} from its own start.</dd>{/if}
    {#if contest.clock?.extraTime}<dd>You have {length(parseLength(contest.clock.extraTime))} of extra time.</dd>{/if}
    {#if contest.maxTries}<dt class="eyebrow">Tries</dt>
      <dd>{contest.maxTries} for each problem. Compile errors do not count.</dd>{/if}
    {#if contest.scoreboardVisibility && contest.scoreboardVisibility !== "everyone"}<dt class="eyebrow">Scoreboard</dt>
      <dd>{VISIBILITIES[contest.scoreboardVisibility].text}</dd>{/if}
    <dt class="eyebrow">Scoring: {SCORINGS[contest.scoring].name}</dt>
    <dd>
      {SCORINGS[contest.scoring].text}
      {#if hasPenalty(contest.scoring) && contest.penaltyMinutes}
        Each earlier rejected try adds {count(contest.penaltyMinutes, "minute")}. Compile errors are free.
      {/if}
    </dd>
    <dt class="eyebrow">Feedback</dt>
    <dd>{FEEDBACKS[contest.feedback].text} Running the samples is free.</dd>
    {#if contest.freezeTime && contest.scoreboardVisibility !== "staff"}
      <dt class="eyebrow">Freeze</dt>
      <dd>From {dateAndTime(contest.freezeTime)}, teams see only their own new results.</dd>
    {/if}
    {#if medals.length}
      <dt class="eyebrow">Medals</dt>
      <dd class="row">
        {#each medals as [medal, number] (medal)}<span class="badge {medal}">{number} {medal}</span>{/each}
      </dd>
    {/if}
  </dl>
</section>

<style>
  .text {
    gap: 0.5rem;
  }
  .text :global(:is(ul, ol, blockquote)) {
    margin: 0;
    padding-inline-start: 1.3rem;
  }
  dl,
  dd {
    margin: 0;
  }
  dd.row {
    margin-top: 0.2rem;
  }
  dd + dt {
    margin-top: 0.7rem;
  }
</style>
