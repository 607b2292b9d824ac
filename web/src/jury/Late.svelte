<!-- What teams submitted after their time, and the dialog that admits it. -->
<script lang="ts">
  import Letter from "../contest/Letter.svelte";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { length, moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import type { JuryContext } from "./jury.svelte";
  import Reason from "./Reason.svelte";

  const { jury }: { jury: JuryContext } = $props();
  let cursor = $state<string>();
  let chosen = $state<Schemas["LateSubmission"]>();
  let reason = $state("");
  const admitting = new Action();
  const page = new Reading(() =>
    unwrap(
      api.GET("/api/v1/contests/{id}/late-submissions", {
        params: { path: { id: jury.context.id }, query: { cursor } },
      }),
    ),
  );

  async function admit() {
    const params = { path: { id: jury.context.id, submission: chosen?.id ?? "" } };
    await unwrap(api.POST("/api/v1/contests/{id}/late-submissions/{submission}/admit", { params, body: { reason } }));
    chosen = undefined;
    page.again();
  }
</script>

<Title of="Late submissions" />
<h1>Late submissions</h1>
<p class="muted">Teams sent these after their time, such as for practice. They count only if you admit them.</p>
<Failure of={page} />
<div class="card stack">
  {#if page.value?.submissions.length}
    <Table name="Late submissions" heads={["Team", "Problem", "Late by", "Decision"]}>
      {#each page.value.submissions as one (one.id)}
        <tr>
          <td><bdi>{jury.context.teamName(one.team)}</bdi></td>
          <td><Letter of={jury.letter(one.problem)} /></td>
          <td title={moment(one.receivedAt)}>
            {one.lateSeconds ? length(1000 * one.lateSeconds) : "before an extension"}
          </td>
          <td>
            {#if one.admittedAs}<a href="{jury.path('')}?id={one.admittedAs}">Admitted</a>
            {:else if jury.mayChange}<button class="small" onclick={() => (chosen = one)}>Admit…</button>{/if}
          </td>
        </tr>
      {/each}
    </Table>
  {:else if page.value}<p class="muted">
      {cursor || page.value.nextCursor ? "None on this page." : "No late submissions."}
    </p>
  {:else}<p class="muted">Loading…</p>{/if}
</div>
<div class="row">
  {#if cursor}<button onclick={() => (cursor = undefined)}>Newest</button>{/if}
  {#if page.value?.nextCursor}<button onclick={() => (cursor = page.value?.nextCursor ?? undefined)}>Older</button>{/if}
</div>

{#if chosen}
  <Dialog title="Admit the submission of {jury.context.teamName(chosen.team)}" onclose={() => (chosen = undefined)}>
    <form class="stack" onsubmit={(event) => admitting.run(admit, event)}>
      <p>A copy is judged as if it had arrived in time. To take this back, ignore the copy.</p>
      <Reason bind:value={reason} />
      <Failure of={admitting} />
      <p><button class="primary" aria-disabled={admitting.busy}>Admit</button></p>
    </form>
  </Dialog>
{/if}
