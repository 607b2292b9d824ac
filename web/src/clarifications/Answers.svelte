<!-- The text of an announcement, or the answers to a question, oldest first. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { moment } from "../parts/format";
  import { answersOf, type Clarification } from "./clarifications.svelte";

  const { one, context }: { one: Clarification; context: ContestContext } = $props();
  const isQuestion = $derived(one.question != null);
</script>

{#each answersOf(one) as given, at (at)}
  <div class={{ answer: isQuestion, earlier: given !== one }}>
    <p class="prose" dir="auto">{given.answer}</p>
    <small>
      {given === one ? "" : "Earlier answer ·"}
      {given.answeredBy ?? "The jury"} to
      <bdi>{given.public ? "everybody" : `${context.teamName(one.team ?? "")} only`}</bdi>
      {#if isQuestion && given.answeredAt}· {moment(given.answeredAt)}{/if}
    </small>
  </div>
{/each}

<style>
  .answer {
    padding: 0.5rem 0.8rem;
    border-radius: 8px;
    background: var(--sunken);
  }
  .earlier {
    border: 1px dashed var(--line);
    background: none;
    color: var(--muted);
  }
</style>
