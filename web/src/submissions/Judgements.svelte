<!-- The judgements of a submission that has several. Only staff receive the causes. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { History } from "./history.svelte";

  const { history, rejudgingPath }: { history: History; rejudgingPath?: (id: string) => string } = $props();
  const CAUSES: Record<string, string> = {
    rejudging: "Rejudged",
    override: "Overridden",
    ignore: "Ignored",
    undo: "Decision undone",
  };
  const all = $derived(history.judgements.value?.toReversed() ?? []);
</script>

<Failure of={history.judgements} /><Failure of={history.earlier} />
{#if all.length}
  <Table name="Judgements" heads={["Judgement", "Verdict", rejudgingPath ? "Cause" : "Time"]}>
    {#each all as one (one.generation)}
      <tr>
        <td>
          <button
            class="small"
            aria-label="Show judgement {one.generation}{one.current ? ', current' : ''}"
            aria-pressed={one.generation === history.view?.generation}
            onclick={() => (history.chosen = one.current ? undefined : one.generation)}
          >
            {one.generation}{one.current ? ", current" : ""}
          </button>
        </td>
        <td><Verdict of={{ ...one, status: "done", contest: history.view?.contest, overridden: false }} /></td>
        {#if rejudgingPath}
          <td class="wide">
            {#if one.rejudging}<a href={rejudgingPath(one.rejudging)}>{CAUSES.rejudging}</a>
            {:else}{CAUSES[one.cause ?? ""] ?? "First judgement"}{/if}
            {#if one.by}by <bdi>{one.by}</bdi>{/if}
            <small class="clip">{one.at && moment(one.at)}</small>
          </td>
        {:else}<td>{one.at && moment(one.at)}</td>{/if}
      </tr>
    {/each}
  </Table>
{/if}

<style>
  [aria-pressed="true"] {
    border-color: var(--accent);
    background: var(--accent);
    color: var(--on-accent);
  }
</style>
