<!-- The form for a team's question, or for the jury's announcement. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import TeamField from "../contest/TeamField.svelte";
  import Choice from "../parts/Choice.svelte";
  import Failure from "../parts/Failure.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { address, confirmLeaving } from "../state/address.svelte";
  import { news } from "../state/news.svelte";
  import { CATEGORIES, fieldsOf, MAX_TEXT } from "./topics";

  const { context }: { context: ContestContext } = $props();
  const { isJury } = $derived(context.clarifications);
  const sending = new Action();
  const asked = address.searchParams.get("problem");
  let topic = $state(asked ? `problem:${asked}` : "category:general");
  let team = $state("");
  let text = $state("");
  let beforeStart = $state(false);
  const hasWaiting = $derived(
    isJury && !team && context.view.window && !["before", "over"].includes(context.view.phase),
  );
  const title = $derived(isJury ? "Make an announcement" : "Ask the jury");
  const topics = $derived([
    ...Object.entries(CATEGORIES)
      .slice(0, isJury ? 1 : undefined)
      .map(([id, name]) => [`category:${id}`, name] as const),
    ...context.view.problems.map(
      ({ id, label }) => [`problem:${id}`, `${label}. ${context.summary(id)?.name ?? "Problem"}`] as const,
    ),
  ]);

  confirmLeaving(() => Boolean(text.trim()));

  async function send() {
    const { problem, category } = fieldsOf(topic);
    const request = isJury
      ? api.POST("/api/v1/contests/{id}/announcements", {
          ...byId(context.id),
          body: { text, problem, team: team || undefined, beforeStart: beforeStart || undefined },
        })
      : api.POST("/api/v1/contests/{id}/clarifications", {
          ...byId(context.id),
          body: { text, problem, category, team: context.team },
        });
    context.clarifications.take(await unwrap(request));
    [text, beforeStart] = ["", false];
    news.show(isJury ? "Announced" : "Your question was sent", "good");
  }
</script>

<form class="card stack" aria-label={title} onsubmit={(event) => sending.run(send, event)}>
  <h2>{title}</h2>
  <Choice label="Topic" options={topics} bind:value={topic} />
  {#if isJury}<TeamField {context} label="To" empty="Everybody" bind:value={team} />{/if}
  <label class="above">
    {isJury ? "Announcement" : "Question"}
    <textarea rows="4" required maxlength={MAX_TEXT} dir="auto" bind:value={text}></textarea>
  </label>
  {#if !isJury}<small>The jury may show your question to everybody, but not who asked.</small>{/if}
  {#if hasWaiting}
    {#if !fieldsOf(topic).problem}
      <label class="check">
        <input type="checkbox" bind:checked={beforeStart} /> It reveals nothing about the problems
      </label>
    {/if}
    <small>
      {beforeStart && !fieldsOf(topic).problem
        ? "Everybody sees it at once."
        : "Teams see it only once they have started their clock."}
    </small>
  {/if}
  <Failure of={sending} />
  <p><button class="primary" aria-disabled={sending.busy}>{isJury ? "Announce" : "Send question"}</button></p>
</form>

<style>
  textarea {
    font: inherit;
  }
</style>
