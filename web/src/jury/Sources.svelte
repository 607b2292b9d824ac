<!-- The source of a submission, and its difference from the team's previous try at the problem. -->
<script lang="ts">
  import { minuteOf } from "../contest/phase";
  import { textOf } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import { api, byId, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import Source from "../submissions/Source.svelte";
  import type { JuryContext } from "./jury.svelte";
  import { shortNumber } from "./words";

  interface Props {
    jury: JuryContext;
    id: string;
    team: string;
    problem: string;
    language: string;
  }

  const props: Props = $props();
  const { jury, id, team, problem, language } = $derived(props);
  const filesOf = async (id: string) => (await unwrap(api.GET("/api/v1/submissions/{id}/source", byId(id)))).files;
  const contentOf = (file?: Schemas["SourceView"]) => textOf(file?.content, file?.contentBase64);
  let isComparing = $state(false);
  const files = new Reading(() => filesOf(id));
  const previous = new Reading(async () => {
    const [own, filter] = [id, { contest: jury.context.id, team, problem, limit: 200 }];
    let [cursor, isPassed]: [string | undefined, boolean] = [undefined, false];
    do {
      const query: typeof filter & { cursor?: string } = { ...filter, cursor };
      const page = await unwrap(api.GET("/api/v1/submissions", { params: { query } }));
      for (const line of page.submissions) {
        if (isPassed) return line;
        isPassed ||= line.id === own;
      }
      cursor = page.nextCursor ?? undefined;
    } while (cursor);
  });
  const earlier = new Reading(async () => (isComparing && previous.value ? filesOf(previous.value.id) : undefined));
  /** Two single files are compared even if their names differ. */
  const isSingle = $derived(files.value?.length === 1 && earlier.value?.length === 1);
  const counterpart = (name: string, among?: Schemas["SourceView"][]) =>
    among?.find((file) => isSingle || file.name === name);
</script>

<section class="card stack" aria-label="Source">
  <div class="row">
    <h2>Source</h2>
    {#if previous.value}
      <label class="push"><input type="checkbox" bind:checked={isComparing} /> Compare with the previous try</label>
    {/if}
  </div>
  {#if previous.value}
    {const line = $derived(previous.value)}
    <p class="row muted">
      <a href={jury.path("", { id: line.id })}>Previous try: {shortNumber(line.id)}</a>
      minute {minuteOf(jury.context.view, line.receivedAt, jury.context.teams.get(line.team ?? ""))}
      <Verdict of={line} />
    </p>
  {/if}
  <Failure of={files} /><Failure of={previous} /><Failure of={earlier} />
  {#each files.value ?? [] as file (file.name)}
    <Source {file} {language} earlier={earlier.value && contentOf(counterpart(file.name, earlier.value))} />
  {/each}
  {#each earlier.value?.filter((file) => !counterpart(file.name, files.value)) ?? [] as file (file.name)}
    <Source file={{ name: file.name, content: "" }} {language} earlier={contentOf(file)} isRemoved />
  {/each}
</section>
