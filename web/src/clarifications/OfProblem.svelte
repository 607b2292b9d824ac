<!-- The announcements and answers about one problem, above its statement. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { count } from "../parts/format";
  import Answers from "./Answers.svelte";

  const { context, problem }: { context: ContestContext; problem: string } = $props();
  const { all, isJury } = $derived(context.clarifications);
  const shown = $derived(all.filter((one) => one.problem === problem && one.answer != null && (one.public || !isJury)));
  const latest = $derived(shown[0]?.answeredAt);
</script>

<!-- A new answer unfolds the list again. -->
{#key latest}{#if shown.length}
    <details open aria-label="Clarifications of this problem">
      <summary>{count(shown.length, "clarification")}</summary>
      {#each shown as one (one.id)}
        <div class="stack">
          {#if one.question != null}<p class="prose" dir="auto">{one.question}</p>{/if}<Answers {one} {context} />
        </div>
      {/each}
    </details>
  {/if}{/key}

<style>
  details {
    padding: 0.4rem 0.8rem;
    border: 1px solid var(--line);
    border-radius: 8px;
    box-shadow: inset 3px 0 var(--accent);
  }
  summary {
    min-height: 1.5rem;
    font-weight: 600;
  }
  div {
    gap: 0.3rem;
    padding-block: 0.4rem;
  }
  div + div {
    border-top: 1px solid var(--line);
  }
</style>
