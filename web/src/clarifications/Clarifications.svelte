<!-- Announcements, questions and answers. Teams ask here, and the jury answers. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { SvelteSet } from "svelte/reactivity";
  import type { TabProps } from "../contest/tabs";
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import Alerts from "../submissions/Alerts.svelte";
  import { PAGE, type Clarification } from "./clarifications.svelte";
  import Compose from "./Compose.svelte";
  import Thread from "./Thread.svelte";
  import { CATEGORIES, fieldsOf, topicOf } from "./topics";

  const { contest, context }: TabProps = $props();
  const clarifications = $derived(context.clarifications);
  const { isJury } = $derived(clarifications);
  /** What was unread during this visit keeps its mark until the user leaves. */
  const fresh = new SvelteSet<string>();
  let visibilityState = $state<DocumentVisibilityState>();
  let topic = $state("");
  let wanted = $state(PAGE);
  /** A question keeps its place while the user answers it, even if another judge is faster. */
  const drafts = new SvelteSet<string>();
  const isOpen = (one: Clarification) => one.answer == null || drafts.has(one.id);
  const ordered = $derived(
    isJury
      ? [
          ...clarifications.all.filter(isOpen).sort((a, b) => a.at.localeCompare(b.at)),
          ...clarifications.all.filter((one) => !isOpen(one)),
        ]
      : clarifications.all,
  );
  const shown = $derived(ordered.filter((one) => !topic || topicOf(one) === topic));
  const mayWrite = $derived(isJury || (context.team && !contest.finalisedAt));

  $effect(() => {
    const { unread } = clarifications;
    if (!unread.length || visibilityState !== "visible") return;
    untrack(() => {
      for (const one of unread) fresh.add(one.id);
      clarifications.markRead();
    });
  });
  $effect(() => {
    Object.assign(clarifications.wanted, { pages: wanted / PAGE, problem: fieldsOf(topic).problem });
    return () => Object.assign(clarifications.wanted, { pages: 1, problem: undefined });
  });
</script>

<svelte:document bind:visibilityState />
<Title of="{isJury && clarifications.waiting ? `${clarifications.waiting} unanswered · ` : ''}Clarifications" />
<div class="row">
  <h1>Clarifications</h1>
  <select aria-label="Filter by topic" bind:value={topic}>
    <option value="">All topics</option>
    {#each Object.entries(CATEGORIES) as [id, name] (id)}<option value="category:{id}">{name}</option>{/each}
    {#each contest.problems as one (one.id)}<option value="problem:{one.id}">Problem {one.label}</option>{/each}
  </select>
  <Alerts />
</div>
<Failure of={clarifications.list} />
<div class={["sides", { two: mayWrite }]}>
  {#if mayWrite}{#key isJury}<Compose {context} />{/key}{/if}
  <div class="stack">
    {#each shown.slice(0, wanted) as one (one.id)}<Thread
        {one}
        {context}
        {drafts}
        isNew={!isJury && fresh.has(one.id)}
      />
    {:else}<p class="card muted">No announcements or questions {topic ? "on this topic" : "yet"}.</p>{/each}
    {#if shown.length > wanted || clarifications.hasMore}<button onclick={() => (wanted += PAGE)}>
        Show older
      </button>{/if}
  </div>
</div>

<style>
  .sides {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: start;
    gap: 1rem;
  }
  @media (min-width: 900px) {
    .two {
      grid-template-columns: minmax(0, 25rem) minmax(0, 1fr);
    }
  }
</style>
