<!-- Lists the problems that the user may see, one page at a time. The search is in the URL. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { bytes, millis } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { address, go, path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { editPath, NEW_PROBLEM } from "./ids";

  const PAGE_SIZE = 50;
  const search = $derived(address.searchParams.get("search") ?? "");
  const owner = $derived(address.searchParams.get("owner") ?? "");
  const cursor = $derived(address.searchParams.get("cursor") ?? "");
  const page = new Reading(() => {
    const query = { search, owner: owner || undefined, cursor: cursor || undefined, limit: PAGE_SIZE };
    return unwrap(api.GET("/api/v1/problems", { params: { query } }));
  });
  const heads = ["Problem", "Owner", "Visibility", "Time", "Memory", "Testcases"];
  let words = $derived(search);
  let results: HTMLElement;

  function linkTo(changes: Record<string, string>) {
    const parameters = Object.entries({ search, owner, ...changes }).filter(([, value]) => value);
    return `?${new URLSearchParams(parameters)}`;
  }

  function onsubmit(event: Event) {
    event.preventDefault();
    void go(linkTo({ search: words.trim() }));
  }

  /** The link that had the focus may be gone on the next page. */
  function focusResults() {
    results.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
</script>

<Title of="Problems" />
<div class="row">
  <h1>Problems</h1>
  {#if me.mayCreateProblems}<a class="push" href={NEW_PROBLEM}>New problem</a>{/if}
</div>
<form class="row" role="search" {onsubmit}>
  <input type="search" aria-label="Search problems" placeholder="Id, name or keyword" bind:value={words} />
  <button>Search</button>
  {#if me.mayCreateProblems}
    {const tenant = me.identity?.tenant ?? "operator"}
    <label>
      <input type="checkbox" checked={owner === tenant} onchange={() => go(linkTo({ owner: owner ? "" : tenant }))} />
      Owned by {tenant}
    </label>
  {/if}
</form>
<Failure of={page} />
<section class="card stack" aria-label="Search results" tabindex="-1" bind:this={results}>
  {#if page.value?.problems.length}
    <Table name="Problems" {heads}>
      {#each page.value.problems as problem (problem.id)}
        <tr>
          <td class="name">
            <div class="row">
              <a href={path("problems", problem.id)}><bdi>{problem.name}</bdi></a>
              <small>{problem.id}</small>
              {#if problem.editable}
                <a class="push" href={editPath(problem.id)} aria-label="Edit {problem.id}">Edit</a>
              {/if}
            </div>
          </td>
          <td>{problem.owner}</td>
          <td><span class="badge">{problem.visibility}</span></td>
          <td>{millis(problem.timeLimitMs) || "–"}</td>
          <td>{bytes(problem.memoryLimitBytes)}</td>
          <td>{problem.testcaseCount}</td>
        </tr>
      {/each}
    </Table>
  {:else}<p class="muted" role="status">{page.value || page.error ? "No problems found." : "Loading…"}</p>{/if}
  {#if cursor || page.value?.nextCursor}
    <nav class="row" aria-label="Pages">
      {#if cursor}<a href={linkTo({})} onclick={focusResults}>First page</a>{/if}
      {#if page.value?.nextCursor}
        <a class="push" href={linkTo({ cursor: page.value.nextCursor })} onclick={focusResults}>Next page</a>
      {/if}
    </nav>
  {/if}
</section>
{#if page.value?.broken.length}
  <section class="card stack">
    <h2>Invalid packages</h2>
    {#each page.value.broken as broken, at (at)}<p class="note bad"><b>{broken.package}</b>: {broken.message}</p>{/each}
  </section>
{/if}

<style>
  section {
    outline: none;
  }
  .name {
    width: 100%;
    min-width: 11rem;
    white-space: normal;
  }
</style>
