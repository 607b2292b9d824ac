<!-- The user's submissions to one problem, newest first. -->
<script lang="ts">
  import { minuteOf } from "../contest/phase";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { Schemas } from "../server/api";
  import { languageName } from "../state/languages.svelte";

  interface Props {
    tries: Schemas["SubmissionLine"][];
    contest?: Schemas["ContestView"];
    /** The submission whose result is shown above. It is not listed again. */
    shown?: string;
    onchoose: (id: string) => void;
  }

  const { tries, contest, shown, onchoose }: Props = $props();
  const MAX_SHOWN = 50;
  const others = $derived(tries.filter((line) => line.id !== shown).slice(0, MAX_SHOWN));
  const name = $derived(tries.some((line, at) => at > 0 && line.id === shown) ? "Other tries" : "Earlier tries");
</script>

{#if others.length}
  <Table {name} heads={[name, "Verdict", "Language", ...(contest ? ["Minute"] : [])]}>
    {#each others as line (line.id)}
      <tr>
        <td><button class="plain" onclick={() => onchoose(line.id)}>{moment(line.receivedAt)}</button></td>
        <td><Verdict of={line} /></td>
        <td>{languageName(line.language)}</td>
        {#if contest}<td>
            {line.contest
              ? minuteOf(
                  contest,
                  line.receivedAt,
                  contest.teams.find(({ id }) => id === line.team),
                )
              : "practice"}
          </td>{/if}
      </tr>
    {/each}
  </Table>
{/if}

<style>
  button {
    min-height: 1.5rem;
    color: var(--accent);
    text-decoration: underline;
  }
</style>
