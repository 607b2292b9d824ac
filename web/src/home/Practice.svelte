<!-- The problems outside of contests, by title, with a mark on those that the user has solved. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { bytes, collate, millis } from "../parts/format";
  import Search from "../parts/Search.svelte";
  import Table from "../parts/Table.svelte";
  import { absoluteId, PROBLEM_LIST } from "../problem/ids";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";

  const { contests }: { contests: Schemas["ContestView"][] } = $props();
  /** The server sorts by id, so the order by title needs a whole page of its largest size. */
  const MAX_PROBLEMS = 1000;
  const PAGE = 50;
  let search = $state("");
  let wanted = $state(PAGE);
  const found = new Reading(async () => {
    const query = { search, limit: MAX_PROBLEMS };
    return { search, ...(await unwrap(api.GET("/api/v1/problems", { params: { query } }))) };
  });
  const solved = new Reading(async () => {
    if (!me.may("submit")) return undefined;
    const { problems } = await unwrap(
      api.GET("/api/v1/users/{user}/progress", { params: { path: { user: me.name } } }),
    );
    return new Set(problems.filter((one) => one.solved).map((one) => absoluteId(one.problem, one.problemOwner)));
  });
  const inUse = $derived(
    new Set(contests.filter((one) => one.phase !== "over").flatMap((one) => Object.values(one.problemIds))),
  );
  const practice = $derived(
    found.value?.problems
      .filter(({ id, owner }) => me.isOpen || !inUse.has(absoluteId(id, owner)))
      .sort((a, b) => collate(a.name, b.name)) ?? [],
  );
</script>

{#if practice.length || search || found.value?.search || found.value?.nextCursor || found.error}
  <div class="stack">
    <div class="row">
      <h2>Practice</h2>
      <span class="push"><Search label="Search practice problems" bind:value={search} /></span>
      <a href={PROBLEM_LIST}>All problems</a>
    </div>
    <Failure of={found} />
    <div class="card stack">
      {#if practice.length}
        <Table name="Practice" heads={["Problem", "Time", "Memory"]}>
          {#each practice.slice(0, wanted) as problem (problem.id)}
            <tr>
              <td class="wide">
                <a href={path("problems", problem.id)}><bdi>{problem.name}</bdi></a>
                {#if solved.value?.has(absoluteId(problem.id, problem.owner))}<span class="badge good">
                    ✓ Solved
                  </span>{/if}
              </td>
              <td>{millis(problem.timeLimitMs) || "–"}</td>
              <td>{bytes(problem.memoryLimitBytes)}</td>
            </tr>
          {/each}
        </Table>
      {:else}<p class="muted" role="status">No problems found.</p>{/if}
      {#if practice.length > wanted}<button onclick={() => (wanted += PAGE)}>Show more</button>
      {:else if found.value?.nextCursor}<p class="muted">There are more problems. Search to find them.</p>{/if}
    </div>
  </div>
{/if}
