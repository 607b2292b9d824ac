<!-- Starts the user's window, or a virtual participation. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { count, dateAndTime, length } from "../parts/format";
  import Input from "../parts/Input.svelte";
  import { api, byId, unwrap } from "../server/api";
  import { live } from "../server/live.svelte";
  import { Action } from "../server/requests.svelte";
  import { me } from "../state/me.svelte";
  import type { ContestContext } from "./context.svelte";
  import { allowance, clockOf } from "./phase";

  const { context }: { context: ContestContext } = $props();
  const contest = $derived(context.view);
  const isVirtual = $derived(contest.phase === "over");
  /** Without accounts, the server does not know which team the user plays. */
  const playsWaiting = $derived(
    me.isOpen && contest.window && !isVirtual && context.ownTeam && !context.ownTeam.startedAt,
  );
  const end = $derived((contest.clock ?? contest).endTime);
  const time = $derived(
    Math.min(allowance(contest), isVirtual ? Infinity : Date.parse(end) - clockOf(contest, live.now)),
  );
  const starting = new Action();
  // A login with digits may be a student number, which must not become public.
  let name = $state(/\d/.test(me.name) ? "" : me.name);

  async function start() {
    if (!confirm(`Start now? You have ${length(time)}, and cannot stop the clock.`)) return;
    const body = { team: context.team, name: isVirtual ? name : undefined };
    await unwrap(api.POST("/api/v1/contests/{id}/clock", { ...byId(context.id), body }));
    await context.refresh();
  }
</script>

{#if (contest.mayStartClock || playsWaiting) && time > 0}
  <form class="card" aria-label="Your clock" onsubmit={(event) => starting.run(start, event)}>
    <h2>{isVirtual ? "Take part virtually" : "Start when you are ready"}</h2>
    <p><b>{length(time)}</b> for {count(contest.problemCount, "problem")}</p>
    <p class="muted">
      {#if isVirtual}Your result is listed after the original ones, and changes none of them.
      {:else}The problems open when you start. Your time ends on {dateAndTime(end)} at the latest.{/if}
    </p>
    {#if isVirtual && !context.ownTeam}<Input
        label="Name on the scoreboard"
        required
        maxlength={200}
        bind:value={name}
      />{/if}
    <button class="primary" aria-disabled={starting.busy}>Start my clock</button>
    <Failure of={starting} />
  </form>
{:else if !contest.seesProblems}
  <p class="note wait">
    {#if contest.clock?.startTime}Your time begins on {dateAndTime(contest.clock.startTime)}. The problems open then.
    {:else}Each team sees the problems from its own start. Everybody else sees them after the contest.{/if}
  </p>
{/if}

<style>
  form {
    display: grid;
    justify-items: center;
    gap: 0.8rem;
    padding-block: clamp(1.5rem, 4vw, 2.5rem);
    text-align: center;
  }
  b {
    font-size: 2.4rem;
    font-variant-numeric: tabular-nums;
    line-height: 1;
  }
</style>
