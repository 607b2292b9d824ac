<!-- The error that explains a compiler's output or a crash, with a link to its line. -->
<script lang="ts">
  import { firstError } from "../editor/complaints";

  /** `showLine` is absent if the editor has another program. */
  const { output, language, showLine }: { output: string; language?: string; showLine?: (line: number) => void } =
    $props();
  const { line, message } = $derived(firstError(output, language));
</script>

{#if message}
  <p role="group" aria-label="Error">
    {#if line && showLine}<button class="small" onclick={() => showLine(line)}>Line {line}</button>
    {:else if line}<b>Line {line}</b>{/if}
    <code>{message}</code>
  </p>
{/if}

<style>
  p {
    display: flex;
    align-items: baseline;
    gap: 0.6rem;
    color: var(--bad);
  }
  b,
  button {
    flex: none;
    font-weight: 600;
  }
  button {
    color: var(--accent);
    text-decoration: underline;
  }
</style>
