<!-- The jury's pages. `?id=` opens a submission, or under "Rejudgings" a rejudging. -->
<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import Decisions from "../jury/Decisions.svelte";
  import { JuryContext } from "../jury/jury.svelte";
  import Late from "../jury/Late.svelte";
  import Rejudging from "../jury/Rejudging.svelte";
  import Rejudgings from "../jury/Rejudgings.svelte";
  import RunTimes from "../jury/RunTimes.svelte";
  import Submission from "../jury/Submission.svelte";
  import Submissions from "../jury/Submissions.svelte";
  import Absent from "../parts/Absent.svelte";
  import { address } from "../state/address.svelte";

  const { contest, context, part = "" }: TabProps = $props();
  const PAGES = {
    "": "Submissions",
    "run-times": "Run times",
    rejudgings: "Rejudgings",
    decisions: "Decisions",
    late: "Late",
  };
  // The router creates this component again for another contest.
  // svelte-ignore state_referenced_locally
  const jury = new JuryContext(context);
  const id = $derived(address.searchParams.get("id"));
</script>

<nav class="tabs" aria-label="Jury">
  {#each Object.entries(PAGES) as [path, text] (path)}
    <a href={jury.path(path)} aria-current={path === part ? "page" : undefined}>
      {text}{#if path === "rejudgings" && jury.open.length}<span class="count">
          {jury.open.length}<span class="spoken">&nbsp;open</span>
        </span>{/if}
    </a>
  {/each}
</nav>
{#if contest.finalisedAt}
  <p class="note wait">The results are final. An organiser must reopen the contest before verdicts can change.</p>
{/if}
{#if jury.paused.length && part !== "decisions"}
  <p class="note warn">
    The judging of {jury.paused.map((problem) => jury.letter(problem).label).join(", ")} is paused. To resume it,
    <a href={jury.path("decisions")}>undo the decision</a>.
  </p>
{/if}
{#key `${part} ${id}`}
  {#if !part && id}<Submission {jury} {id} />
  {:else if !part}<Submissions {jury} />
  {:else if part === "run-times"}<RunTimes {jury} />
  {:else if part === "rejudgings" && id}<Rejudging {jury} {id} />
  {:else if part === "rejudgings"}<Rejudgings {jury} />
  {:else if part === "decisions"}<Decisions {jury} />
  {:else if part === "late"}<Late {jury} />
  {:else}<Absent />{/if}
{/key}

<style>
  nav {
    margin-top: -0.4rem;
    border-bottom: 1px solid var(--line);
  }
  .note a {
    color: inherit;
  }
  @media (max-width: 600px) {
    nav a {
      padding-inline: 0.35rem;
      font-size: 0.82rem;
    }
  }
</style>
