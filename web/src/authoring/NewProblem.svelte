<!-- Creates a problem from a form or from a file, and adds it to the contest that asked for one. -->
<script lang="ts">
  import { requestContest } from "../contest/lists";
  import { addToContest } from "../organising/problems";
  import Absent from "../parts/Absent.svelte";
  import Failure from "../parts/Failure.svelte";
  import Title from "../parts/Title.svelte";
  import { absoluteId, editPath, newProblemPath } from "../problem/ids";
  import { sentence, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { address, go, path } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import { news } from "../state/news.svelte";
  import CreateForm from "./CreateForm.svelte";
  import RecentImports from "./RecentImports.svelte";
  import UploadForm from "./UploadForm.svelte";
  import "./forms.css";

  const isUpload = $derived(address.searchParams.has("upload"));
  const contestId = $derived(address.searchParams.get("contest"));
  const contest = new Reading(async () => (contestId ? await unwrap(requestContest(contestId)) : undefined));
  const contestPath = $derived(path("contests", contestId ?? "", "manage", "problems"));

  async function add(to: string, saved: Schemas["UploadedView"][]) {
    const ids = saved.map(({ id }) => absoluteId(id, me.identity?.tenant));
    await addToContest(to, ids).catch((error) => {
      throw new Error(`saved, but not added to the contest. ${sentence(error)}`);
    });
    news.show(`Added ${saved.map(({ id }) => id).join(", ")} to the contest`, "good");
  }

  async function onsaved(saved: Schemas["UploadedView"]) {
    if (!contestId) {
      news.show(`Saved the problem ${saved.id}`, "good");
      return go(editPath(saved.id), { discardInput: true });
    }
    await add(contestId, [saved]);
    await go(`${contestPath}?added`, { discardInput: true });
  }

  /** The page stays open if it has more to say than that all problems were saved. */
  async function oncollection({ stored, refused, building }: Schemas["ProblemCollection"]) {
    if (!contestId || !stored.length) return;
    await add(contestId, stored);
    if (refused.length || building.length || stored.some((one) => one.warnings.length)) return;
    await go(contestPath, { discardInput: true });
  }
</script>

{#if me.mayCreateProblems}
  <Title of="New problem" />
  <div class="authoring stack">
    <h1>New problem</h1>
    <Failure of={contest} />
    {#if contest.value}
      <p class={{ "note warn": contest.value.phase !== "before" }}>
        The problem will be added to <a href={contestPath}><bdi>{contest.value.name}</bdi></a>.
        {contest.value.phase === "before" ? "" : "That contest has started, so its teams will see the problem at once."}
      </p>
    {/if}
    <nav class="tabs" aria-label="Source of the problem">
      <a href={newProblemPath("form", contestId)} aria-current={isUpload ? undefined : "page"}>Fill in a form</a>
      <a href={newProblemPath("upload", contestId)} aria-current={isUpload ? "page" : undefined}>Upload a file</a>
    </nav>
    <div hidden={isUpload}><CreateForm {onsaved} /></div>
    <div hidden={!isUpload}><UploadForm {onsaved} {oncollection} /></div>
    {#if isUpload}<RecentImports />{/if}
  </div>
{:else}<Absent why="This page is for those who manage problems" />{/if}
