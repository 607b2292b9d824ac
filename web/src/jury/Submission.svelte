<!-- One submission as the jury sees it: its evidence, source, judgements and decisions. -->
<script lang="ts">
  import { onMount } from "svelte";
  import Letter from "../contest/Letter.svelte";
  import { minuteOf } from "../contest/phase";
  import Failure from "../parts/Failure.svelte";
  import { bytes, millis, moment } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import { absoluteId, editPath } from "../problem/ids";
  import { api, byId, unwrap } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { go } from "../state/address.svelte";
  import { languageName } from "../state/languages.svelte";
  import { History } from "../submissions/history.svelte";
  import Judgement from "../submissions/Judgement.svelte";
  import Judgements from "../submissions/Judgements.svelte";
  import Standing from "../submissions/Standing.svelte";
  import DecisionDialog from "./DecisionDialog.svelte";
  import DecisionList from "./DecisionList.svelte";
  import type { JuryContext } from "./jury.svelte";
  import Sources from "./Sources.svelte";
  import Testcases from "./Testcases.svelte";
  import { shortNumber } from "./words";

  const { jury, id }: { jury: JuryContext; id: string } = $props();
  const { context } = $derived(jury);
  const history = new History(() => id);
  const stored = $derived(history.followed.stored.value);
  const view = $derived(history.view);
  const [current, generation] = $derived([history.followed.view, stored?.generation]);
  const problemId = $derived(stored?.problem && absoluteId(stored.problem, stored.problemOwner));
  const problem = new Reading(async () =>
    problemId ? unwrap(api.GET("/api/v1/problems/{id}", byId(problemId))) : undefined,
  );
  const decisions = new Reading(async () => {
    void generation;
    return (await unwrap(api.GET("/api/v1/decisions", { params: { query: { submission: id } } }))).decisions;
  });
  const isOutdated = $derived(problem.value && view?.provenance && view.provenance.package !== problem.value.package);
  const acting = new Action();
  let deciding = $state<"override" | "ignore">();
  let heading: HTMLElement;

  const cancel = async () =>
    confirm("Cancel this submission? It will never get a verdict.") &&
    unwrap(api.POST("/api/v1/submissions/{id}/cancel", byId(id)));

  async function rejudge() {
    const created = await unwrap(api.POST("/api/v1/rejudgings", { body: { submission: id } }));
    await go(jury.path("rejudgings", { id: created.id }));
  }

  onMount(() => {
    heading.focus({ preventScroll: true });
    scrollTo(0, 0);
  });
</script>

<Title of="Submission {shortNumber(id)}" />
<div class="row">
  <h1 tabindex="-1" title={id} bind:this={heading}>Submission {shortNumber(id)}</h1>
  {#if stored?.contest === context.id && current && jury.mayChange && !current.cancelled}
    <div class="row push">
      {#if current.status !== "done"}
        <button class="danger" onclick={() => acting.run(cancel)}>Cancel this submission</button>
      {:else}
        <button onclick={() => acting.run(rejudge)}>Rejudge</button>
        <button onclick={() => (deciding = "override")}>Override…</button>
        {#if !current.ignored}<button onclick={() => (deciding = "ignore")}>Ignore…</button>{/if}
      {/if}
    </div>
  {/if}
</div>
<Failure of={history.followed.stored} /><Failure of={acting} />
{#if stored && stored.contest !== context.id}<p class="note warn">This submission is not part of this contest.</p>
{:else if stored?.problem && stored.receivedAt && view}
  <div class="sides">
    <section class="card stack" aria-label="Submission">
      <div class="row">
        <Letter of={jury.letter(stored.problem)} />
        <h2><bdi>{jury.problemName(stored.problem)}</bdi></h2>
        {#if problem.value?.editable}<a class="push" href={editPath(problem.value.id, "testcases")}>
            Edit the testcases
          </a>{/if}
      </div>
      <p class="muted">
        <b><bdi>{context.teamName(stored.team ?? "")}</bdi></b> (<bdi>{stored.user}</bdi>) · minute
        {minuteOf(context.view, stored.receivedAt, context.teams.get(stored.team ?? ""))} ({moment(stored.receivedAt)})
        ·
        {languageName(stored.language ?? "")}
      </p>
      <Standing {history} />
      {#if stored.scoreEstimated}
        <p class="note warn">
          The version that judged this submission is gone, so its subtasks may be wrong on the scoreboard.
        </p>
      {/if}
      {#if isOutdated && !history.earlier.value}
        <p class="note wait">
          The problem has changed since this judgement.
          {#if jury.mayChange}<a href={jury.path("rejudgings", { problem: stored.problem })}>
              Rejudge the problem…
            </a>{/if}
        </p>
      {/if}
      {#if view.status === "done" && view.runs?.length}
        <Judgement {view} showsRuns={false} />
        {#key view.generation}<Testcases {id} {view} />{/key}
      {:else}<Judgement {view} />{/if}
      {#if view.provenance}
        {const { judgehost, wall, languageVersion, attempt } = $derived(view.provenance)}
        <small>
          Judged by {judgehost} ({wall}, attempt {attempt}) with {languageVersion} and problem version
          {view.provenance.package.slice(0, 12)}, within {millis(view.timeLimitMs)} and {bytes(view.memoryLimitBytes)}
        </small>
      {/if}
    </section>
    <div class="stack">
      <Sources {jury} {id} team={stored.team ?? ""} problem={stored.problem} language={stored.language ?? ""} />
      {#if (generation ?? 1) > 1}
        <section class="card stack">
          <h2>Judgements</h2>
          <Judgements {history} rejudgingPath={(id) => jury.path("rejudgings", { id })} />
        </section>
      {/if}
      <Failure of={decisions} />
      {#if decisions.value?.length}
        <section class="card stack">
          <h2>Decisions</h2>
          <DecisionList {jury} decisions={decisions.value} />
        </section>
      {/if}
    </div>
  </div>
{/if}
{#if deciding}<DecisionDialog {jury} type={deciding} submission={id} onclose={() => (deciding = undefined)} />{/if}

<style>
  h1 {
    outline: none;
  }
  b {
    color: var(--text);
  }
  .note a {
    color: inherit;
  }
  .sides {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: start;
    gap: 0.75rem;
  }
  @media (min-width: 1000px) {
    .sides {
      grid-template-columns: minmax(0, 5fr) minmax(0, 4fr);
    }
  }
</style>
