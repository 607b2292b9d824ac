<!-- An audit log, newest first, one page at a time. -->
<script lang="ts">
  import type { Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import Failure from "./Failure.svelte";
  import { moment } from "./format";
  import { readable } from "./readable";
  import Table from "./Table.svelte";

  const { read }: { read: (cursor?: string) => Promise<Schemas["AuditPage"]> } = $props();
  /** Details end with the id of the decision, question or submission that they describe. */
  const LONG_ID = / \((?=\S*\d)[\w.~-]{16,}\)$/;
  /** The cursors that led to the current page. */
  let cursors = $state<string[]>([]);
  const page = new Reading(() => read(cursors.at(-1)), 15_000);
  const next = $derived(page.value?.nextCursor);
</script>

<section class="card stack">
  <h2>Audit log</h2>
  <Failure of={page} />
  {#if page.value?.entries.length}
    <Table name="Audit log" heads={["Time", "Who", "Action", "Details"]}>
      {#each page.value.entries as entry (entry.id)}
        <tr>
          <td title={entry.at}>{moment(entry.at)}</td>
          <td><bdi>{entry.user}</bdi></td>
          <td><span class="badge">{entry.action}</span></td>
          <td class="wide" title={entry.detail}><bdi>{readable(entry.detail.replace(LONG_ID, ""))}</bdi></td>
        </tr>
      {/each}
    </Table>
  {:else if page.value}<p class="muted">Nothing has been logged yet.</p>{/if}
  {#if cursors.length || next}
    <div class="row">
      {#if cursors.length}<button onclick={() => cursors.pop()}>Newer</button>{/if}
      {#if next}<button class="push" onclick={() => cursors.includes(next) || cursors.push(next)}>Older</button>{/if}
    </div>
  {/if}
</section>
