<!-- The search and filters of the scoreboard. On a phone, they are folded away. -->
<script lang="ts" module>
  export interface Choices {
    search: string;
    organization: string;
    isJuryView: boolean;
    /** The past contest minute to show. */
    minute?: number;
  }
</script>

<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import { clockOf, elapsed, isFrozen, lengthOf, MINUTE } from "../contest/phase";
  import Picker from "../parts/Picker.svelte";
  import Search from "../parts/Search.svelte";
  import { api, unwrap } from "../server/api";
  import { live } from "../server/live.svelte";
  import { go } from "../state/address.svelte";

  let {
    context,
    group,
    choices = $bindable(),
  }: { context: ContestContext; group: string; choices: Choices } = $props();
  const contest = $derived(context.view);
  const view = $derived(choices.isJuryView ? "jury" : "public");
  const hasSecrets = $derived(isFrozen(contest) || contest.hiddenTeamCount > 0);
  /** The position of the slider that means the present. */
  const present = $derived(
    Math.ceil(Math.min(lengthOf(contest), elapsed(contest, clockOf(contest, live.now))) / MINUTE),
  );
  const query = (name: string) => (name ? `group=${encodeURIComponent(name)}` : "");
  let slid = $derived(choices.minute ?? present);
  let isUnfolded = $state(false);
  let field: Search;

  const namesOf = (kind: "group" | "organization") => async (page: { search?: string; limit: number }) => {
    void context.teams.changes;
    const params = { path: { id: context.id }, query: { kind, view, ...page } } as const;
    const { affiliations, nextCursor } = await unwrap(api.GET("/api/v1/contests/{id}/affiliations", { params }));
    return { items: affiliations.map(({ name }) => [name, name] as const), nextCursor };
  };

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "/" || (event.target instanceof HTMLInputElement && event.target.type === "search")) return;
    event.preventDefault();
    field.focus();
  }
</script>

<svelte:window {onkeydown} />
<button class="small fold" aria-expanded={isUnfolded} onclick={() => (isUnfolded = !isUnfolded)}>
  Search and filter
</button>
<div class={["row", { folded: !isUnfolded }]}>
  <Search label="Search teams" placeholder="Search ( / )" bind:value={choices.search} bind:this={field} />
  <Picker
    label="Group"
    noun="a group"
    fixed={[["", "All groups"]]}
    fewest={1}
    read={namesOf("group")}
    bind:value={() => group, (name) => go(`${context.path()}?${query(name)}`)}
  />
  <Picker
    label="Organisation"
    noun="an organisation"
    fixed={[["", "All organisations"]]}
    fewest={2}
    read={namesOf("organization")}
    bind:value={choices.organization}
  />
  {#if context.isStaff && (hasSecrets || choices.isJuryView)}
    <label>
      <input type="checkbox" bind:checked={choices.isJuryView} />
      {isFrozen(contest) ? "Show unfrozen results" : "Show hidden teams"}
    </label>
  {/if}
  <span class="row push">
    <input
      type="range"
      aria-label="Contest minute"
      min="0"
      max={present}
      value={slid}
      oninput={(event) => (slid = event.currentTarget.valueAsNumber)}
      onchange={() => (choices.minute = slid < present ? slid : undefined)}
    />
    <small>{slid < present ? `Minute ${slid}` : contest.phase === "over" ? "At the end" : "Live"}</small>
  </span>
  <a href="?{['show', query(group)].filter(Boolean).join('&')}">Projector</a>
</div>

<style>
  .fold {
    display: none;
  }
  [type="range"] {
    height: 1.75rem;
    padding: 0;
  }
  small {
    min-width: 5.2rem;
  }
  @media (max-width: 760px) {
    .fold {
      display: block;
      justify-self: end;
      margin-block: -0.3rem;
    }
    .folded {
      display: none;
    }
  }
</style>
