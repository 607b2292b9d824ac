<!-- A table that scrolls horizontally on narrow screens. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  const { name, heads, children }: { name: string; heads: string[]; children: Snippet } = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div tabindex="0">
  <table aria-label={name}>
    <thead>
      <tr>
        {#each heads as head (head)}<th scope="col">{head}</th>{/each}
      </tr>
    </thead><tbody>{@render children()}</tbody>
  </table>
</div>

<style>
  div {
    position: relative;
    overflow-x: auto;
  }
  table {
    width: 100%;
    white-space: nowrap;
  }
  th {
    color: var(--muted);
    font-size: 0.8rem;
  }
  tbody :global(tr) {
    border-top: 1px solid var(--line);
  }
</style>
