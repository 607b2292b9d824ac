<script lang="ts">
  import { count, points } from "../parts/format";
  import { isSame, type Cell } from "./rows";

  const { cell, isMarked = false }: { cell: Cell; isMarked?: boolean } = $props();
  const [tone, mark, outcome] = $derived(
    cell.firstToSolve && cell.solved
      ? ["first", "★", "first to solve"]
      : cell.solved
        ? ["good", "✓", "solved"]
        : cell.numPending
          ? ["wait", "?", "pending"]
          : cell.score
            ? ["warn", "◐", "partly solved"]
            : cell.numJudged
              ? ["bad", "✗", "not solved"]
              : [],
  );
  const tries = $derived(
    cell.numPending ? `${cell.numJudged} + ${cell.numPending} tries` : count(cell.numJudged, "try", "tries"),
  );
  const figure = $derived(cell.score != null ? points(cell.score) : cell.solved ? `${cell.time}` : "");
  const spoken = $derived(
    [
      outcome,
      cell.score != null && `${figure} points`,
      cell.time != null && `minute ${cell.time}`,
      tries,
      cell.isPrivate && "hidden from others",
    ]
      .filter(Boolean)
      .join(", "),
  );
  let lit = $state(false);
  let before: Cell | undefined;
  let timer: number | undefined;

  $effect(() => {
    const isChange = before !== undefined && !isSame(cell, before);
    before = cell;
    if (!isChange) return;
    lit = true;
    clearTimeout(timer);
    timer = window.setTimeout(() => (lit = false), 3000);
  });
</script>

<td
  class={["cell", tone, { lit, marked: isMarked, private: cell.isPrivate }]}
  data-label={cell.label}
  data-mark={cell.score ? Math.round(cell.score) : mark}
  aria-label="{cell.label}: {tone ? spoken : 'not tried'}"
>
  {#if tone}<b>{tone === "good" ? "" : mark} {figure}</b><small>{tries}</small>{/if}
</td>
