<!-- Names the contests that a change to a problem affects. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { Reading } from "../server/requests.svelte";
  import { path } from "../state/address.svelte";
  import { NAMED, otherUses, readUses, stateOf } from "./uses";

  const { id }: { id: string } = $props();
  const uses = new Reading(() => readUses(id), 30_000);
</script>

<Failure of={uses} />
{#if uses.value && uses.value.contests.length + uses.value.otherContests > 0}
  <section class="note warn" aria-label="Affected contests">
    <p>A change applies at once to these contests. Earlier verdicts stay until they are rejudged.</p>
    <ul>
      {#each uses.value.contests.slice(0, NAMED) as contest (contest.id)}
        <li><a href={path("contests", contest.id)}><bdi>{contest.name}</bdi></a> ({stateOf(contest)})</li>
      {/each}
      {#each otherUses(uses.value) as text (text)}<li>{text}</li>{/each}
    </ul>
  </section>
{/if}

<style>
  ul {
    margin: 0.25rem 0 0;
    line-height: 1.5rem;
    overflow-wrap: anywhere;
  }
  a {
    color: inherit;
    text-decoration: underline;
  }
</style>
