<!-- The details of one of the team's own submissions. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { absoluteId } from "../problem/ids";
  import { api, byId, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { languageName } from "../state/languages.svelte";
  import { History } from "./history.svelte";
  import Judgement from "./Judgement.svelte";
  import Judgements from "./Judgements.svelte";
  import Source from "./Source.svelte";
  import Standing from "./Standing.svelte";

  const { id }: { id: string } = $props();
  const history = new History(() => id);
  const view = $derived(history.view);
  const problem = $derived(view?.problem && absoluteId(view.problem, view.problemOwner));
  const sources = new Reading(() => unwrap(api.GET("/api/v1/submissions/{id}/source", byId(id))));
  const statement = new Reading(async () =>
    problem ? unwrap(api.GET("/api/v1/problems/{id}/statement", byId(problem))) : undefined,
  );
  const described = new Reading(async () =>
    problem ? unwrap(api.GET("/api/v1/problems/{id}", byId(problem))) : undefined,
  );
</script>

<section class="card stack" aria-label="Submission" tabindex="-1" {@attach (section) => section.focus()}>
  <Failure of={sources} />
  {#if view && sources.value}
    <h2><bdi>{statement.value?.name ?? view.problem ?? "Submission"}</bdi></h2>
    <small>
      {view.user} · {languageName(view.language ?? "")}
    </small>
    <Standing {history} />
    <Judgement
      {view}
      samples={statement.value?.samples}
      signature={described.value?.function}
      isReplaced={Boolean(history.earlier.value)}
    />
    <Judgements {history} />
    {#each sources.value.files as file (file.name)}<Source {file} language={view.language ?? ""} />{/each}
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
