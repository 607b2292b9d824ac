<!-- The latest announcement or answer that the user has not read. It stays until they have. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";

  const { context }: { context: ContestContext } = $props();
  const { clarifications } = $derived(context);
  const [latest, ...earlier] = $derived(clarifications.isJury ? [] : clarifications.unread);
</script>

{#if latest}
  {const problem = $derived(context.listed(latest.problem)?.label)}
  <section class="note wait row" aria-label="Unread">
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <p tabindex="0">
      <b>{latest.question == null ? "Announcement" : "Answer from the jury"}{problem ? ` on ${problem}` : ""}:</b>
      {#if latest.question != null}<q dir="auto">{latest.question}</q>{/if}
      <bdi>{latest.answer}</bdi>
    </p>
    {#if earlier.length}<a href={context.path("clarifications")}>{earlier.length} more</a>{/if}
    <button class="small" onclick={() => clarifications.markOneRead(latest)}>Mark as read</button>
  </section>
{/if}

<style>
  section {
    flex: none;
    padding-block: 0.25rem;
  }
  p {
    flex: 1 1 14rem;
    max-height: 3lh;
    overflow-y: auto;
  }
  bdi {
    white-space: pre-wrap;
  }
  a {
    color: inherit;
  }
</style>
