<!-- Shows the header of a contest and the page that the address names. -->
<script lang="ts">
  import { untrack } from "svelte";
  import Unread from "../clarifications/Unread.svelte";
  import Absent from "../parts/Absent.svelte";
  import Loaded from "../parts/Loaded.svelte";
  import { live } from "../server/live.svelte";
  import { ContestContext, type Version } from "./context.svelte";
  import Header from "./Header.svelte";
  import { awaitsStarts, clockOf } from "./phase";
  import { mayOpen, TABS } from "./tabs";

  const { first, path, part }: { first: Version; path: string; part?: string } = $props();
  // The router creates this component again for another contest.
  // svelte-ignore state_referenced_locally
  const context = new ContestContext(first);
  const contest = $derived(context.view);
  /** A projector shows what spectators see, whoever is signed in. Only the resolver reveals more. */
  const wanted = $derived(context.isShow && !["overview", "resolver"].includes(path) ? "" : path);
  const seesScoreboard = $derived(
    context.isShow ? contest.scoreboardVisibility === "everyone" && !awaitsStarts(contest) : contest.seesScoreboard,
  );
  /** The overview takes the place of a scoreboard that is hidden or has not begun. */
  const shown = $derived(!wanted && (contest.phase === "before" || !seesScoreboard) ? "overview" : wanted);
  const tab = $derived(TABS.find((one) => one.path === shown));

  // The server announces the phases of the contest, but not those of one team's clock.
  $effect(() => {
    const { clock } = contest;
    const next = clock?.state === "running" ? clock.endTime : clock?.state === "waiting" && clock.startTime;
    if (next && clockOf(contest, live.now) >= Date.parse(next)) void untrack(() => context.refresh());
  });
</script>

{#if context.error}<Absent why={context.error} />
{:else}
  <Header {context} path={shown} {part} />
  <!-- These two pages show the announcements themselves. -->
  {#if !context.isShow && !["overview", "clarifications"].includes(shown)}<Unread {context} />{/if}
  {#if !tab}<Absent />
  {:else if !mayOpen(tab, context)}<Absent why="This page is for {tab.audience}" />
  {:else}<Loaded page={tab.page} props={{ contest, context, part }} />{/if}
{/if}
