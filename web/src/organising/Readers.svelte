<!-- Says who sees a contest and each of its problems. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import Failure from "../parts/Failure.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";

  const { context }: { context: ContestContext } = $props();
  const readers = new Reading(() => {
    void [context.version, context.problemChanges];
    return unwrap(api.GET("/api/v1/contests/{id}/readers", byId(context.id)));
  });
</script>

<section class="card stack" aria-label="Who sees it">
  <h2>Who sees it</h2>
  <Failure of={readers} />
  {#if readers.value}
    <p>{readers.value.contest}</p>
    {#if readers.value.problems.length}
      <ul>
        {#each readers.value.problems as problem (problem.id)}<li>{problem.text}</li>{/each}
      </ul>
    {/if}
  {/if}
</section>

<style>
  ul {
    margin: 0;
    padding-inline-start: 1.2rem;
    line-height: 1.5rem;
    overflow-wrap: anywhere;
  }
</style>
