<!-- An announcement, or a question with its answer. The jury can answer, correct and delete it. -->
<script lang="ts">
  import { untrack } from "svelte";
  import type { ContestContext } from "../contest/context.svelte";
  import Letter from "../contest/Letter.svelte";
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import { api, ApiError, unwrap } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import Answers from "./Answers.svelte";
  import { answersOf, type Clarification } from "./clarifications.svelte";
  import { MAX_TEXT, STOCK_ANSWERS } from "./topics";

  interface Props {
    one: Clarification;
    context: ContestContext;
    isNew: boolean;
    /** The ids of the questions whose forms have text. */
    drafts: Set<string>;
  }

  const { one, context, isNew, drafts }: Props = $props();
  const { isJury } = $derived(context.clarifications);
  const problem = $derived(context.listed(one.problem));
  const isQuestion = $derived(one.question != null);
  const params = $derived({ path: { id: context.id, clarification: one.id } });
  const action = new Action();
  const body = $state({ text: "", public: false });
  /** The form stays open while it has text, even if another judge answers first. */
  const isAnswering = $derived(isJury && (one.answer == null || Boolean(body.text) || isCorrecting()));
  let corrected = $state<string>();

  /** Whether another judge has answered since the form was opened. */
  const isOvertaken = $derived(one.answer != null && !isCorrecting());

  function isCorrecting() {
    return corrected !== undefined && corrected === one.answeredAt;
  }

  confirmLeaving(() => Boolean(body.text.trim()));
  $effect(() => {
    const [id, hasText] = [one.id, Boolean(body.text) && corrected === undefined];
    untrack(() => (hasText ? drafts.add(id) : drafts.delete(id)));
  });

  function correct() {
    [body.text, body.public, corrected] = [one.answer ?? "", one.public, one.answeredAt ?? undefined];
  }

  function discard() {
    [body.text, corrected] = ["", undefined];
  }

  async function answer() {
    const knownAnswers = answersOf(one).length;
    if (
      isOvertaken &&
      !confirm(`${one.answeredBy} has answered in the meantime:\n\n${one.answer}\n\nSend your answer as well?`)
    )
      return;
    const route = "/api/v1/contests/{id}/clarifications/{clarification}/answer";
    try {
      context.clarifications.take(await unwrap(api.POST(route, { params, body: { ...body, knownAnswers } })));
    } catch (error) {
      if (error instanceof ApiError && error.status === 409) context.clarifications.refresh();
      throw error;
    }
    discard();
  }

  async function remove() {
    if (!confirm(`Delete this ${isQuestion ? "question" : "announcement"} for everybody? This cannot be undone.`))
      return;
    await unwrap(api.DELETE("/api/v1/contests/{id}/clarifications/{clarification}", { params }));
    context.clarifications.refresh();
  }
</script>

<article class={["card stack", { marked: isNew || (isJury && one.answer == null) }]}>
  <div class="row">
    {#if problem}<Letter of={problem} />{/if}
    <h2>
      {#if !isQuestion}Announcement{:else if !one.team}Question{:else if one.team === context.team}Your question{:else}<bdi>
          {context.teamName(one.team)}
        </bdi>{/if}
    </h2>
    {#if one.category}<bdi class="badge clip">{one.category}</bdi>{/if}
    {#if isNew}<span class="badge warn">New</span>{/if}
    {#if one.answer == null}<span class="badge wait">Waiting for an answer</span>{/if}
    <small class="push">{moment(one.at)}</small>
  </div>
  {#if isQuestion}<p class="prose" dir="auto">{one.question}</p>{/if}
  <Answers {one} {context} />
  {#if isAnswering}
    <form class="stack" onsubmit={(event) => action.run(answer, event)}>
      {#if isOvertaken && !action.busy}<p class="note warn" role="status">
          {one.answeredBy} has answered while you were typing.
        </p>{/if}
      <div class="row stock" role="group" aria-label="Stock answers">
        {#each STOCK_ANSWERS as text (text)}
          <button type="button" class="small" onclick={() => (body.text = text)}>{text}</button>
        {/each}
      </div>
      <textarea
        aria-label="Answer"
        placeholder="Answer"
        rows="2"
        required
        maxlength={MAX_TEXT}
        dir="auto"
        bind:value={body.text}></textarea>
      <div class="row">
        <button class="primary" aria-disabled={action.busy}>Send answer</button>
        {#if one.answer != null}<button type="button" onclick={discard}>Cancel</button>{/if}
        <label class="check"><input type="checkbox" bind:checked={body.public} /> Show to everybody</label>
        <button type="button" class="small push" onclick={() => action.run(remove)}>Delete</button>
      </div>
    </form>
  {:else if isJury}
    <div class="row">
      {#if isQuestion}<button class="small" onclick={correct}>Answer again</button>{/if}
      <button class="small push" onclick={() => action.run(remove)}>Delete</button>
    </div>
  {/if}
  <Failure of={action} />
</article>

<style>
  article,
  form {
    gap: 0.5rem;
  }
  .marked {
    border-color: var(--accent);
    box-shadow: inset 4px 0 var(--accent);
  }
  h2 {
    font-size: 1rem;
  }
  .stock {
    gap: 0.35rem;
  }
  textarea {
    font: inherit;
  }
</style>
