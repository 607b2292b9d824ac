<!-- The state of a contest, and the actions that fit it. -->
<script lang="ts">
  import { hasFrozen } from "../contest/phase";
  import type { TabProps } from "../contest/tabs";
  import { confirmCorrection } from "../jury/corrections.svelte";
  import Failure from "../parts/Failure.svelte";
  import { count, dateAndTime } from "../parts/format";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { go } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import { actionsOf, type ContestAction } from "./actions";
  import Finding from "./Finding.svelte";
  import Pauses from "./Pauses.svelte";
  import Readers from "./Readers.svelte";

  const { contest, context }: TabProps = $props();
  /** The newest version of the scoring rules. */
  const SCORING_VERSION = 5;
  const [acting, deleting] = [new Action(), new Action()];
  let minutes = $state(15);
  const isOver = $derived(contest.phase === "over");
  const readCheck = () =>
    unwrap(api.GET("/api/v1/contests/{id}/check", { params: { path: { id: context.id }, query: { limit: 1 } } }));
  const check = new Reading(async () => (contest.phase === "before" ? readCheck() : undefined));
  /** What an organiser should settle before the results are final. */
  const readDoubts = async () =>
    (await readCheck()).findings.filter(({ code }) => ["outdated_verdicts", "held_submissions"].includes(code));
  const doubts = new Reading(async () => (isOver && !contest.finalisedAt ? readDoubts() : []));
  const steps = $derived(
    [
      { name: "Start", at: contest.startTime, isDone: contest.phase !== "before" },
      contest.freezeTime && { name: "Freeze", at: contest.freezeTime, isDone: hasFrozen(contest) },
      { name: "End", at: contest.endTime, isDone: isOver },
      contest.lastEndTime && { name: "End of extra time", at: contest.lastEndTime, isDone: isOver },
      contest.freezeTime && { name: "Thaw", at: contest.thawTime, isDone: contest.thawed },
      { name: "Final results", at: contest.finalisedAt, isDone: Boolean(contest.finalisedAt) },
    ].filter((step) => !!step),
  );

  async function act({ name, question }: ContestAction) {
    const errors =
      name === "start" && check.value?.errors ? `The check found ${count(check.value.errors, "error")}. ` : "";
    const found = name === "finalise" ? (doubts.value = await readDoubts()) : [];
    const problems = found.filter(({ code }) => code === "outdated_verdicts").length;
    const stale = problems ? `Verdicts of ${count(problems, "problem")} came from outdated test data. ` : "";
    const text = question && errors + stale + question;
    // The contest can change while the user reads the preview.
    const { etag } = context.version;
    if (["start", "end", "finalise", "reopen"].includes(name)) {
      if (!(await confirmCorrection(context.id, { action: name }, text))) return;
    } else if (text && !confirm(text)) return;
    await context.change((params) => api.POST(`/api/v1/contests/{id}/${name}`, { params }), etag);
  }

  async function extend() {
    const question = `The contest has ended. Extend it by ${count(minutes, "minute")}, counted from its end?`;
    const [{ etag }, body] = [context.version, { by: `${minutes}m` }];
    if (!(await confirmCorrection(context.id, { action: "extend", ...body }, isOver ? question : undefined))) return;
    await context.change((params) => api.POST("/api/v1/contests/{id}/extend", { params, body }), etag);
    news.show(`The contest now ends at ${dateAndTime(context.view.endTime)}`, "good");
  }

  async function edit(body: Schemas["ContestBody"], question: string) {
    const { etag } = context.version;
    if (!(await confirmCorrection(context.id, { contest: body }, question))) return;
    await context.change((params) => api.PATCH("/api/v1/contests/{id}", { params, body }), etag);
  }

  const publish = () =>
    edit({ scoreboardVisibility: "everyone" }, "Show the scoreboard to everybody who can view the contest?");
  const upgrade = () =>
    edit({ scoringVersion: SCORING_VERSION }, "Use the current scoring rules? This cannot be undone.");

  async function remove() {
    if (!confirm(`Delete ${contest.name} with its teams and clarifications? This cannot be undone.`)) return;
    await context.remove();
    news.show("The contest was deleted", "good");
    await go("/");
  }
</script>

<section class="card stack">
  <h2>Schedule</h2>
  <ol>
    {#each steps as { name, at, isDone } (name)}
      <li class={{ done: isDone }}>
        <b>{isDone ? "✓ " : ""}{name}</b><small>{at ? dateAndTime(at) : "when you decide"}</small>
      </li>
    {/each}
  </ol>
  {#if check.value}
    {const { errors, warnings } = $derived(check.value)}
    <p class={["note", errors ? "bad" : warnings ? "warn" : "good"]}>
      The setup has {count(errors, "error")} and {count(warnings, "warning")}.
      <a href={context.path("manage", "check")}>See the check</a>
    </p>
  {/if}
  {#if contest.hasFile}<p class="muted">
      A contest file defines this contest. Editing that file can replace changes that you make here.
    </p>{/if}
</section>
<section class="card stack">
  <h2>Actions</h2>
  <Failure of={acting} />
  {#each doubts.value ?? [] as finding (finding.problem)}<Finding {context} {finding} />{/each}
  {#each actionsOf(contest) as action (action.name)}
    <div class="action">
      <button class={action.look} aria-disabled={acting.busy} onclick={() => acting.run(() => act(action))}>
        {action.text}
      </button>
      <span class="muted">{action.effect}</span>
    </div>
  {/each}
  {#if isOver && contest.scoreboardVisibility !== "everyone"}
    <div class="action">
      <button aria-disabled={acting.busy} onclick={() => acting.run(publish)}>Publish results</button>
      <span class="muted">Shows the hidden scoreboard. Final results stay final.</span>
    </div>
  {/if}
  {#if contest.scoringVersion < SCORING_VERSION && !contest.finalisedAt}
    <div class="action">
      <button aria-disabled={acting.busy} onclick={() => acting.run(upgrade)}>Update scoring</button>
      <span class="muted">This contest keeps the rules of an older release. You see any difference first.</span>
    </div>
  {/if}
  {#if !contest.finalisedAt}
    <form class="action" onsubmit={(event) => acting.run(extend, event)}>
      <button aria-disabled={acting.busy}>Extend</button>
      <label class="muted">
        by <input type="number" aria-label="Minutes to extend by" required min="1" max="100000" bind:value={minutes} /> minutes
      </label>
    </form>
  {/if}
</section>
{#if contest.phase !== "before"}<Pauses {context} />{/if}
<Readers {context} />
<section class="card stack">
  <h2>More</h2>
  {#if me.may("admin") && !me.isOpen}
    <div class="action">
      <a class="button" href="/system?accounts">Accounts</a><span class="muted">Add judges, and reset passwords.</span>
    </div>
  {/if}
  <div class="action">
    <a class="button" href="/contests/@new?from={encodeURIComponent(contest.id)}">Clone</a>
    <span class="muted">Creates a private contest with the same settings and problems.</span>
  </div>
  {#if (isOver && !contest.finalisedAt) || contest.phase === "before"}
    <div class="action">
      <button class="danger" onclick={() => deleting.run(remove)}>Delete contest</button>
      <span class="muted">Its submissions are kept.</span>
    </div>
  {/if}
  <Failure of={deleting} />
</section>

<style>
  ol {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(8.5rem, 1fr));
    gap: 0.75rem 4px;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    align-content: start;
    padding-top: 0.4rem;
    border-top: 6px solid var(--line);
  }
  .done {
    border-color: var(--first);
  }
  .note a {
    color: inherit;
  }
  .action {
    display: grid;
    align-items: center;
    gap: 0.2rem 1rem;
  }
  .action a {
    text-align: center;
  }
  input {
    width: 5.5rem;
    color: var(--text);
  }
  @media (min-width: 600px) {
    .action {
      grid-template-columns: 12rem minmax(0, 1fr);
    }
  }
</style>
