<!-- A source file with line numbers and highlighting, or its changes since an earlier version. -->
<script lang="ts">
  import { copy } from "../parts/clipboard";
  import { saveFile } from "../parts/download";
  import { fromBase64, textOf } from "../parts/encoding";
  import { count } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { news } from "../state/news.svelte";
  import { compare, folded, isChanged, linesOf, type Change } from "./comparison";

  interface Props {
    file: Schemas["SourceView"];
    language: string;
    /** The text to compare with. */
    earlier?: string;
    /** Whether the file exists only in the earlier version. */
    isRemoved?: boolean;
  }

  const { file, language, earlier, isRemoved = false }: Props = $props();
  const PAGE = 500;
  const MAX_COLUMNS = 2000;
  let wanted = $state(PAGE);
  const text = $derived(textOf(file.content, file.contentBase64));
  const [old, now] = $derived([linesOf(earlier ?? ""), linesOf(text)]);
  const changes = $derived(earlier === undefined ? undefined : compare(old, now));
  const rows = $derived<(Change | number)[]>(changes ? folded(changes) : now.map((_, after) => ({ after })));
  const added = $derived(changes?.filter((one) => one.before === undefined).length);
  const removed = $derived(changes?.filter((one) => one.after === undefined).length);
  const isCut = $derived(now.some((line) => line.length > MAX_COLUMNS));
  /** The source is shown without colours until they are loaded, and if they cannot be. */
  const coloured = new Reading(async () => {
    const [lines, id, name] = [now, language, file.name];
    return { lines, pieces: await (await import("./highlighting")).highlight(lines, id, name) };
  });

  function piecesOf({ before = 0, after }: Change) {
    const line = (after === undefined ? old[before] : now[after]) ?? "";
    if (line.length > MAX_COLUMNS) return [{ text: `${line.slice(0, MAX_COLUMNS)}…`, kind: "" }];
    const pieces = after !== undefined && coloured.value?.lines === now ? coloured.value.pieces[after] : undefined;
    return pieces ?? [{ text: line, kind: "" }];
  }

  function download() {
    const content = file.content ?? fromBase64(file.contentBase64 ?? "");
    saveFile(file.name, new Blob([content], { type: "application/octet-stream" }));
  }
</script>

<div role="group" aria-label={file.name}>
  <div class="row">
    <b><bdi class="clip">{file.name}</bdi></b>
    <small>
      {#if !changes}{count(now.length, "line")}
      {:else if isRemoved}removed
      {:else if added || removed}{count(added ?? 0, "line")} added, {removed} removed
      {:else}unchanged{/if}{isCut ? " (long lines are cut; the download has everything)" : ""}
    </small>
    {#if !isRemoved}
      <span class="push">
        <button class="small" onclick={() => copy(text).then(() => news.show("Copied", "good"))}>Copy</button>
        <button class="small" onclick={download}>Download</button>
      </span>
    {/if}
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="source" tabindex="0" style:--digits={`${Math.max(old.length, now.length, 10)}`.length}>
    <div class="lines">
      {#each rows.slice(0, wanted) as row, at (at)}
        {#if typeof row === "number"}<div class="fold">⋯ {count(row, "unchanged line")}</div>
        {:else}
          {const tag = $derived(!changes || !isChanged(row) ? "div" : row.after === undefined ? "del" : "ins")}
          <svelte:element this={tag} class="line">
            {#if changes}<span class="number" data-number={row.before === undefined ? "+" : row.before + 1}></span>{/if}
            <span class="number" data-number={row.after === undefined ? "−" : row.after + 1}></span>
            <code>
              {#each piecesOf(row) as { text, kind }, at (at)}<span class={kind}>{text}</span>{:else}<br />{/each}
            </code>
          </svelte:element>
        {/if}
      {/each}
    </div>
  </div>
  {#if rows.length > wanted}
    <button class="small more" onclick={() => (wanted += PAGE)}>
      Show more ({count(rows.length - wanted, "line")} left)
    </button>
  {/if}
</div>

<style>
  .source {
    max-height: 70vh;
    margin-top: 0.3rem;
    overflow: auto;
    border: 1px solid var(--line);
    border-radius: 6px;
    font: 0.85rem/1.5 var(--mono);
  }
  .more {
    margin-top: 0.4rem;
  }
  .lines {
    width: max-content;
    min-width: 100%;
    min-height: 1.5em;
  }
  .line {
    display: flex;
    text-decoration: none;
  }
  ins {
    background: var(--good-ground);
  }
  del {
    background: var(--bad-ground);
  }
  .number {
    flex: 0 0 calc(var(--digits) * 1ch + 1rem);
    padding-inline: 0.5rem;
    color: var(--muted);
    text-align: end;
  }
  div > .number {
    background: var(--sunken);
  }
  .number::before {
    content: attr(data-number);
  }
  code {
    padding-inline: 0.6rem;
    white-space: pre;
    tab-size: 4;
  }
  .fold {
    padding-inline: 0.5rem;
    background: var(--wait-ground);
    color: var(--wait);
  }
  .keyword {
    color: var(--keyword);
  }
  .string {
    color: var(--good);
  }
  .literal {
    color: var(--bad);
  }
  .name {
    color: var(--accent);
  }
  .comment {
    color: var(--muted);
    font-style: italic;
  }
</style>
