<script lang="ts">
  import Cell from "./Cell.svelte";
  import { glide, isSeen, watch } from "./motion";
  import type { Row } from "./rows";

  /** `medals` is the number of medals of each colour. */
  const { row, place, medals, isOwn }: { row: Row; place: number; medals: number; isOwn: boolean } = $props();
  const cells = $derived(row.problems);
  const medal = $derived(row.numSolved > 0 && ["gold", "silver", "bronze"][Math.floor((row.rank - 1) / medals)]);
  let element: HTMLElement;
  let before: number | undefined;

  $effect(() => {
    const moved = (before ?? place) - place;
    before = place;
    if (moved && (isSeen(element) || isSeen(element.nextElementSibling ?? element))) glide(element, moved);
  });
</script>

<tr bind:this={element} class={{ own: isOwn }} {@attach watch}>
  <td class={["rank", medal]}>{row.rank}</td>
  <th scope="row" class="team" title={row.teamName}>
    <bdi class="clip">{row.teamName}</bdi><small class="clip" dir="auto">{row.organization}</small>
  </th>
  <td class="solved">{row.numSolved}</td>
  <td class="penalty">{row.totalTime}</td>
  {#each cells as cell (cell.problemId)}<Cell {cell} />{/each}
</tr>
