<!-- Edits, runs and submits a solution. -->
<script lang="ts">
  import { tick, untrack } from "svelte";
  import { Draft } from "../editor/draft.svelte";
  import Editor from "../editor/Editor.svelte";
  import Failure from "../parts/Failure.svelte";
  import { verdictOf } from "../parts/format";
  import Title from "../parts/Title.svelte";
  import Results from "../run/Results.svelte";
  import { Trials } from "../run/trials.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { Kept } from "../state/kept.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import Alerts from "../submissions/Alerts.svelte";
  import { Followed } from "../submissions/followed.svelte";
  import Judgement from "../submissions/Judgement.svelte";
  import type { Entry } from "./entry";

  const {
    problem,
    title,
    entry,
    samples,
  }: { problem: Schemas["ProblemView"]; title: string; entry?: Entry; samples: Schemas["Sample"][] } = $props();
  const id = $derived(entry?.problem ?? problem.id);
  const takesAnswers = $derived(problem.submitAnswer);
  const starterCode = $derived(problem.function ? (problem.starterCode ?? {}) : undefined);
  /** A run has only the standard streams, and no driver that calls a function. */
  const mayRun = $derived(!takesAnswers && !starterCode && !problem.inputFile && !problem.outputFile);
  const draft = $derived(new Draft(`problem/${id}`));
  const practised = $derived(new Kept(`${me.key}:problem/${id}:last`, ""));
  const [trials, running, submitting] = [new Trials(), new Action(), new Action()];
  const runnable = $derived(
    samples
      .map((one, at) => ({ ...one, name: `Sample ${at + 1}` }))
      .filter((one) => one.input != null && !one.truncated && !one.interaction),
  );
  let hasOwnInput = $state(false);
  let sent = $state<string>();
  let results: HTMLElement;
  const last = $derived(sent ?? (entry ? entry.own.all.find((line) => line.problem === id)?.id : practised.value));
  const followed = new Followed(() => last);
  const view = $derived(sent || followed.view?.status ? followed.view : undefined);
  const diagnostics = $derived(trials.all.length || !sent ? trials.diagnostics : (view?.compile?.message ?? ""));
  const verdict = $derived(sent && view?.id === sent ? view.verdict : undefined);
  /**
   * The last request without a response. Retrying it reuses the idempotency key, which prevents a
   * duplicate submission.
   */
  let unconfirmed: { text: string; key: string } | undefined;

  const reveal = () => tick().then(() => results?.scrollIntoView({ block: "nearest" }));
  const run = () =>
    running
      .run(() =>
        trials.run(
          draft,
          hasOwnInput || !runnable.length ? [{ name: "Your input", input: draft.input.value }] : runnable,
        ),
      )
      .then(reveal);
  const submit = () => submitting.run(createSubmission).then(reveal);

  async function createSubmission() {
    if (entry && !entry.team)
      throw new Error(me.isOpen ? "choose a team under “Play as” first" : "only teams of this contest can submit");
    const body = {
      ...draft.program(),
      ...(takesAnswers && { language: undefined }),
      problem: id,
      contest: entry?.contest,
      team: entry?.team,
    };
    const text = JSON.stringify(body);
    if (unconfirmed?.text !== text) unconfirmed = { text, key: crypto.getRandomValues(new Uint32Array(4)).join("-") };
    sent = (await unwrap(api.POST("/api/v1/submissions", { body, headers: { "Idempotency-Key": unconfirmed.key } })))
      .id;
    [unconfirmed, trials.all, running.error] = [undefined, [], ""];
    if (!entry) practised.value = sent;
  }

  // In a contest, Tabs.svelte shows the verdict notifications.
  $effect(() => {
    const { text, tone } = verdictOf({ verdict });
    if (verdict && !entry) untrack(() => news.announce(sent ?? id, text, tone));
  });
</script>

<Title of={view && !news.latest ? `${verdictOf(view).text} · ${title}` : title} />
<div class="stack">
  <section class="card stack" aria-label="Your solution">
    <Editor {draft} {diagnostics} {takesAnswers} {starterCode} run={mayRun ? run : undefined} {submit} />
    {#if mayRun && (hasOwnInput || !runnable.length)}<label class="above">
        Input <textarea rows="3" spellcheck="false" bind:value={draft.input.value}></textarea>
      </label>{/if}
    <div class="row">
      {#if mayRun}
        <button aria-disabled={running.busy} onclick={run}>
          {hasOwnInput || !runnable.length ? "Run" : "Run samples"}
        </button>
        {#if runnable.length}<label><input type="checkbox" bind:checked={hasOwnInput} /> Custom input</label>{/if}
      {/if}
      <button class="primary push" aria-disabled={submitting.busy} onclick={submit}>Submit</button>
    </div>
  </section>
  <div class="stack" bind:this={results}>
    <Failure of={running} /><Failure of={submitting} />
    {#if trials.all.length}<section class="card stack" aria-label="Runs"><Results trials={trials.all} /></section>{/if}
    {#if view}<section class="card stack" aria-label="Last submission">
        <div class="row">
          <h2>Last submission</h2>
          <Alerts />
        </div>
        {#key view.id}<Judgement {view} {samples} />{/key}
      </section>{/if}
  </div>
</div>
