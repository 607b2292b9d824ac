<!-- The balloons to deliver, for a runner with a phone. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import { Listing } from "../parts/listing.svelte";
  import Search from "../parts/Search.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { colourOf, inkOn } from "./colours";
  import { isFrozen } from "./phase";
  import type { TabProps } from "./tabs";

  const { contest, context }: TabProps = $props();
  const PAGE = 60;
  /** The contest reports only deliveries, so new balloons are polled. */
  const REFRESH = 4000;
  let search = $state("");
  const list = (delivered: boolean) =>
    new Listing(async (cursor) => {
      void context.balloonChanges;
      const params = {
        path: { id: context.id },
        query: { delivered, search: search || undefined, limit: PAGE, cursor },
      };
      const page = await unwrap(api.GET("/api/v1/contests/{id}/balloons", { params }));
      return { ...page, items: page.balloons };
    }, REFRESH);
  const [due, delivered] = [list(false), list(true)];
  const waiting = $derived(`${due.items.length}${due.hasMore ? "+" : ""} to deliver`);
  const marking = new Action();
  /** A balloon that moves between two requests can be on both pages. */
  const byKey = (balloons: Schemas["Balloon"][]) => new Map(balloons.map((one) => [`${one.team}/${one.problem}`, one]));

  async function toggle({ team, problem, deliveredAt }: Schemas["Balloon"]) {
    const route = "/api/v1/contests/{id}/balloons/{team}/{problem}";
    const request = { params: { path: { id: context.id, team, problem } } };
    await unwrap(deliveredAt ? api.DELETE(route, request) : api.POST(route, request));
    for (const one of [due, delivered]) one.reading.again();
  }
</script>

{#snippet cards(name: string, balloons: Listing<Schemas["Balloon"]>)}
  <ul class="tiles" aria-label={name}>
    {#each byKey(balloons.items) as [key, one] (key)}
      {const colour = $derived(colourOf(one))}
      <li class="card">
        <span class="balloon" style:--colour={colour} style:color={inkOn(colour)}><b class="clip">{one.label}</b></span>
        <div>
          <b class="clip" dir="auto">{one.teamName}</b>
          {#if one.location}<span class="clip" dir="auto">{one.location}</span>{/if}
          <small>
            {[one.color, `minute ${one.minute}`, one.firstToSolve && "★ first to solve"].filter(Boolean).join(" · ")}
            {#if one.deliveredAt}<br />by {one.deliveredBy} at {moment(one.deliveredAt)}{/if}
          </small>
        </div>
        <button class={{ primary: !one.deliveredAt }} onclick={() => marking.run(() => toggle(one))}>
          {one.deliveredAt ? "Undo" : "Delivered"}
        </button>
      </li>
    {/each}
  </ul>
  {#if balloons.hasMore}<button onclick={() => balloons.more()}>Show more</button>{/if}
{/snippet}

<Title of="{due.items.length ? `${waiting} · ` : ''}Balloons" />
<div class="row">
  <h1>Balloons</h1>
  <span class="badge">{waiting}</span>
  <span class="push"><Search label="Search balloons" placeholder="Team or location" bind:value={search} /></span>
</div>
{#if isFrozen(contest)}<p class="note wait">Solves during the freeze get no balloon until the thaw.</p>{/if}
<Failure of={(due.reading.error ? due : delivered).reading} /><Failure of={marking} />
{#if due.items.length}{@render cards("To deliver", due)}{:else if due.reading.value}<p class="card muted">
    No balloon is waiting.
  </p>{/if}
{#if delivered.items.length}<h2>Already delivered</h2>
  {@render cards("Already delivered", delivered)}{/if}

<style>
  ul {
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 23rem), 1fr));
    gap: 0.75rem;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr) auto;
    align-items: center;
    gap: 0.8rem;
    padding: 0.7rem 0.9rem;
  }
  .balloon {
    position: relative;
    display: grid;
    place-content: center;
    width: 2.8rem;
    height: 3.3rem;
    margin-bottom: 0.4rem;
    border-radius: 50% 50% 50% 50% / 44% 44% 56% 56%;
    background: var(--colour);
    box-shadow:
      inset -4px -4px 8px #0002,
      0 0 0 1px #8885;
    font-size: 1.2rem;
  }
  .balloon::after {
    position: absolute;
    bottom: -6px;
    left: calc(50% - 5px);
    width: 10px;
    height: 7px;
    background: var(--colour);
    clip-path: polygon(50% 0, 100% 100%, 0 100%);
    content: "";
  }
</style>
