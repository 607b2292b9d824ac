<script lang="ts">
  import { count } from "../parts/format";
  import type { Cell } from "./rows";

  const { cell }: { cell: Cell } = $props();
  const [tone, mark, spoken] = $derived(
    cell.firstToSolve
      ? ["first", "★", "first to solve, minute"]
      : cell.solved
        ? ["good", "✓", "solved, minute"]
        : cell.numPending
          ? ["wait", "?", "pending"]
          : cell.numJudged
            ? ["bad", "✗", "not solved"]
            : [],
  );
  const tries = $derived(
    tone === "wait" ? `${cell.numJudged} + ${cell.numPending} tries` : count(cell.numJudged, "try", "tries"),
  );
  let lit = $state(false);
  let before: Cell | undefined;

  $effect(() => {
    const isChange = before !== undefined;
    before = cell;
    if (!isChange) return;
    lit = true;
    const timer = setTimeout(() => (lit = false), 3000);
    return () => clearTimeout(timer);
  });
</script>

<td
  class={["cell", tone, { lit }]}
  data-label={cell.label}
  data-mark={mark}
  aria-label="{cell.label}: {tone ? `${spoken}${cell.solved ? ` ${cell.time}` : ''}, ${tries}` : 'not tried'}"
>
  {#if tone}<b>{tone === "good" ? "" : mark} {cell.solved ? cell.time : ""}</b><small>{tries}</small>{/if}
</td>
