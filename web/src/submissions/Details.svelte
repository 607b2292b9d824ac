<!-- The details of one submission. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import { bytes, millis } from "../parts/format";
  import Text from "../parts/Text.svelte";
  import { absoluteId } from "../problem/ids";
  import { api, byId, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { Followed } from "./followed.svelte";
  import Judgement from "./Judgement.svelte";

  const { id, contest, isJury }: { id: string; contest: Schemas["ContestView"]; isJury: boolean } = $props();
  const followed = new Followed(() => id);
  const view = $derived(followed.view);
  const problem = $derived(view?.problem && absoluteId(view.problem, view.problemOwner));
  const sources = new Reading(() => unwrap(api.GET("/api/v1/submissions/{id}/source", byId(id))));
  const statement = new Reading(async () =>
    problem ? unwrap(api.GET("/api/v1/problems/{id}/statement", byId(problem))) : undefined,
  );
  const cancelling = new Action();
  const cancel = () => unwrap(api.POST("/api/v1/submissions/{id}/cancel", byId(id)));
</script>

<section class="card stack" aria-label="Submission" tabindex="-1" {@attach (section) => section.focus()}>
  <Failure of={sources} />
  {#if view && sources.value}
    <h2><bdi>{statement.value?.name ?? view.problem ?? "Submission"}</bdi></h2>
    <small><bdi>{contest.teams.find((one) => one.id === view.team)?.name}</bdi> · {view.user} · {view.language}</small>
    <Judgement {view} samples={statement.value?.samples} />
    {#if isJury && view.status !== "done"}<p>
        <button onclick={() => cancelling.run(cancel)}>Cancel this submission</button>
      </p>{/if}
    <Failure of={cancelling} />
    {#each sources.value.files as file (file.name)}<Text
        name={file.name}
        text={textOf(file.content, file.contentBase64)}
      />{/each}
    {#if isJury && view.provenance}
      {const { judgehost, wall, languageVersion, attempt } = $derived(view.provenance)}
      <small>
        Judged by {judgehost} ({wall}, attempt {attempt}) with {languageVersion}, within {millis(view.timeLimitMs)} and {bytes(
          view.memoryLimitBytes,
        )}
      </small>
    {/if}
  {/if}
</section>

<style>
  section {
    outline: none;
  }
  @media (max-width: 960px) {
    section {
      order: -1;
    }
  }
</style>
