<!-- The home page: contests and practice problems. -->
<script lang="ts">
  import Clock from "../contest/Clock.svelte";
  import { listContests, UNFINISHED, type ContestQuery } from "../contest/lists";
  import { lengthOf, phaseOf } from "../contest/phase";
  import { sizeOf } from "../contest/words";
  import Failure from "../parts/Failure.svelte";
  import FirstAccount from "../parts/FirstAccount.svelte";
  import { dateAndTime, length } from "../parts/format";
  import { Listing } from "../parts/listing.svelte";
  import Search from "../parts/Search.svelte";
  import Title from "../parts/Title.svelte";
  import { live } from "../server/live.svelte";
  import { path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import Featured from "./Featured.svelte";
  import Practice from "./Practice.svelte";

  const MAX_FEATURED = 2;
  const PAGE = 10;
  const REFRESH = 30_000;
  let search = $state("");
  const list = (query: ContestQuery) =>
    new Listing(
      (cursor) => listContests({ order: "start", limit: PAGE, search: search || undefined, ...query, cursor }),
      REFRESH,
    );
  const own = list({ phase: UNFINISHED, mine: true, order: "soonest" });
  const lists = {
    Running: list({ phase: "running,frozen" }),
    Upcoming: list({ phase: "before", order: "soonest" }),
    Finished: list({ phase: "over" }),
  };
  const sources = [own, ...Object.values(lists)];
  const isLoaded = $derived(sources.every((one) => one.reading.value));
  const all = $derived(
    isLoaded ? [...new Map(sources.flatMap((one) => one.items).map((one) => [one.id, one])).values()] : [],
  );
  const inPhase = (phase: string) => all.filter((one) => phaseOf(one, live.now) === phase);
  /** A team sees its own contests first, even if others are running. */
  const featured = $derived.by(() => {
    const [running, upcoming] = [inPhase("Running").sort((a, b) => b.teamCount - a.teamCount), inPhase("Upcoming")];
    const mine = [...running, ...upcoming].filter((one) => one.role === "team");
    return (mine.length ? mine : running.length ? running : upcoming.slice(0, 1)).slice(0, search ? 0 : MAX_FEATURED);
  });
  const groups = $derived(
    Object.entries(lists)
      .map(([phase, list]) => ({ phase, list, some: inPhase(phase).filter((one) => !featured.includes(one)) }))
      .filter(({ some }) => some.length),
  );
</script>

<Title of="Contests" />
<div class="row">
  <h1>Contests</h1>
  <span class="push"><Search label="Search contests" bind:value={search} /></span>
  {#if me.mayCreateContests}<a class="button" href="/contests/@new">New contest</a>{/if}
</div>
{#if me.isOpen}<FirstAccount />{/if}
<Failure of={(sources.find((one) => one.reading.error) ?? own).reading} />
{#if isLoaded && !all.length}<p class="card muted">
    There are no {search ? "matching " : me.name ? "" : "public "}contests.
  </p>{/if}
{#each featured as contest (contest.id)}<Featured {contest} />{/each}
<div class={["sides", { two: groups.length }]}>
  {#if groups.length}
    <div class="stack">
      {#each groups as { phase, list, some } (phase)}
        <h2>{phase}</h2>
        {#each some as contest (contest.id)}
          <article class="card stack">
            <h3><a href={path("contests", contest.id)}><bdi>{contest.name}</bdi></a></h3>
            <small>
              {dateAndTime(contest.startTime)} · {length(lengthOf(contest))} · {sizeOf(contest)}
            </small>
            {#if phase !== "Finished"}<p><Clock {contest} /></p>{/if}
          </article>
        {/each}
        {#if list.hasMore}<button onclick={() => list.more()}>Show more</button>{/if}
      {/each}
    </div>
  {/if}
  {#if isLoaded && !search}<Practice contests={all} />{/if}
</div>

<style>
  .sides {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: start;
    gap: 1.25rem;
    margin-top: 0.5rem;
  }
  h2 {
    line-height: 2.3rem;
  }
  article {
    gap: 0.2rem;
  }
  h3 {
    font-size: 1.1rem;
  }
  @media (min-width: 900px) {
    .two {
      grid-template-columns: minmax(0, 1fr) minmax(0, 2fr);
    }
  }
</style>
