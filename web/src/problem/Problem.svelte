<!-- The problem statement, with the editor next to it if the user may submit. -->
<script lang="ts">
  import { untrack } from "svelte";
  import OfProblem from "../clarifications/OfProblem.svelte";
  import { colourOf } from "../contest/colours";
  import Absent from "../parts/Absent.svelte";
  import Divider from "../parts/Divider.svelte";
  import { bytes, millis } from "../parts/format";
  import SignInLink from "../parts/SignInLink.svelte";
  import Title from "../parts/Title.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { Kept } from "../state/kept.svelte";
  import { me } from "../state/me.svelte";
  import Corrections from "./Corrections.svelte";
  import type { Entry } from "./entry";
  import { editPath } from "./ids";
  import Solving from "./Solving.svelte";
  import Statement from "./Statement.svelte";

  const props: { id: string; entry?: Entry; isPreview?: boolean } = $props();
  const { id, entry, isPreview } = $derived(props);
  const listed = $derived(entry?.context.listed(entry.problem));
  const maySolve = $derived(
    me.may("submit") &&
      (!entry || me.isOpen || me.hasExpired || entry.context.sender || entry.context.view.phase === "over"),
  );
  const share = new Kept("statement-share", 48);
  const language = new Kept<string | undefined>("statement", undefined);
  /** Milliseconds between checks for a new version. Only contests announce one. */
  const POLL = 30_000;
  const context = $derived(entry?.context);
  const problem = new Reading(
    () => {
      void context?.problemChanges;
      return unwrap(api.GET("/api/v1/problems/{id}", byId(id)));
    },
    untrack(() => (entry ? undefined : POLL)),
    () => `problem ${id}`,
  );
  const version = $derived(problem.value?.package);
  const statement = new Reading(
    async () => {
      const params = { path: { id }, query: { language: language.value } };
      return version ? unwrap(api.GET("/api/v1/problems/{id}/statement", { params })) : undefined;
    },
    undefined,
    () => `statement ${id}`,
  );

  $effect(() => {
    if (!statement.value?.pending) return;
    const timer = setTimeout(() => statement.again(), 3000);
    return () => clearTimeout(timer);
  });

  function nameOf(code: string) {
    try {
      return new Intl.DisplayNames(code, { type: "language" }).of(code);
    } catch {
      return code;
    }
  }
</script>

{#if problem.value && statement.value}
  {const { name, languages, samples } = $derived(statement.value)}
  {const title = $derived(entry ? `${entry.label}. ${name}` : name)}
  <div class={["problem", maySolve ? "workbench" : "stack narrow"]} style:--statement="{share.value}%">
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <article class={["card stack", { listed }]} tabindex="0" style:--colour={listed && colourOf(listed)}>
      <h1><bdi>{title}</bdi></h1>
      <div class="row">
        {#if problem.value.timeLimitMs}<span class="badge">Time {millis(problem.value.timeLimitMs)}</span>{/if}
        <span class="badge">Memory {bytes(problem.value.memoryLimitBytes)}</span>
        {#if problem.value.inputFile}<span class="badge clip">Input file {problem.value.inputFile}</span>{/if}
        {#if problem.value.outputFile}<span class="badge clip">Output file {problem.value.outputFile}</span>{/if}
        {#if problem.value.embargoUntil}<span class="badge warn clip">
            Embargo until {problem.value.embargoUntil}
          </span>{/if}
        {#if entry?.context.team}
          <a href="{entry.context.path('clarifications')}?problem={encodeURIComponent(entry.problem)}">
            Ask a question
          </a>
        {/if}
        {#if problem.value.editable && !isPreview}<a href={editPath(problem.value.id)}>Edit</a>{/if}
        {#if languages.length > 1}<select
            class="push"
            aria-label="Language of the statement"
            value={statement.value.language}
            onchange={(event) => (language.value = event.currentTarget.value)}
          >
            {#each languages as code (code)}<option value={code}>{nameOf(code)}</option>{/each}
          </select>{/if}
      </div>
      {#if !isPreview}<Corrections problem={problem.value} statement={statement.value} />{/if}
      {#if entry}<OfProblem context={entry.context} problem={entry.problem} />{/if}
      <Statement statement={statement.value} signature={problem.value.function} />
    </article>
    {#if maySolve}
      <Divider name="Width of the statement" isVertical bind:share={share.value} />
      <Solving problem={problem.value} {title} {entry} {samples} />
    {:else}<Title of={title} />
      <p class="card">
        {#if me.name}Only the teams of this contest can submit until it ends.{:else}<SignInLink
            text="Sign in to solve it"
          />{/if}
      </p>{/if}
  </div>
{:else if problem.error || statement.error}<Absent why={problem.error || statement.error} />{/if}

<style>
  .workbench {
    display: flex;
    flex-direction: column;
    gap: 0.75rem;
  }
  .listed {
    border-top: 4px solid var(--colour);
  }
  /* The page fills the window, and each pane scrolls by itself. */
  @media screen and (min-width: 900px) and (min-height: 560px) {
    :global(main:has(> .workbench)) {
      display: flex;
      flex-direction: column;
      gap: 0.6rem;
      max-width: none;
      height: calc(100dvh - 3rem);
      padding: 0.6rem 0.75rem 0.75rem;
    }
    .workbench {
      flex: 1 1 0;
      flex-direction: row;
      gap: 0;
      min-height: 0;
    }
    article {
      position: relative;
      flex: 0 0 calc(var(--statement) - 6px);
      grid-auto-rows: max-content;
      overflow-y: auto;
    }
    .workbench > :global(.pane) {
      flex: 1 1 0;
      min-width: 0;
    }
    .workbench :global(.divider) {
      display: grid;
    }
  }
  /* Solving.svelte puts its results below the statement, so that the editor keeps its height. */
  @media screen and (min-width: 900px) and (min-height: 560px) and (max-height: 879px) {
    .workbench {
      display: grid;
      grid-template:
        "statement divider editor" minmax(0, 1fr)
        "handle divider editor" auto
        "results divider editor" auto
        / calc(var(--statement) - 6px) 12px minmax(0, 1fr);
    }
    article {
      grid-area: statement;
    }
    .workbench > :global(.divider) {
      grid-area: divider;
    }
  }
  @media print {
    :global(main:has(> .problem) > :not(.problem)),
    .problem > :global(:not(article)),
    article :global(:is(button, select)),
    .row a {
      display: none !important;
    }
    :global(main:has(> .problem)),
    .problem,
    article {
      display: block;
      padding: 0;
    }
    article,
    article.listed {
      border: 0;
      box-shadow: none;
    }
    article > :global(*) {
      margin-bottom: 0.75rem;
    }
    article :global(pre[tabindex]) {
      max-height: none;
      white-space: pre-wrap;
    }
  }
</style>
