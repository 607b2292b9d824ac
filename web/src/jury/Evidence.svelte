<!-- The evidence of one testcase: its files, outputs and diff, and what the validator wrote. -->
<script lang="ts">
  import { textOf } from "../parts/encoding";
  import Failure from "../parts/Failure.svelte";
  import { count, millis, testcaseName } from "../parts/format";
  import Pair from "../parts/Pair.svelte";
  import Text from "../parts/Text.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { path } from "../state/address.svelte";
  import Testcase from "../submissions/Testcase.svelte";
  import Diff from "./Diff.svelte";
  import { query, sentenceOf } from "./words";

  interface Props {
    id: string;
    generation?: number;
    ordinal: number;
    /** Whether to show the jury's run in place of the judgement's. */
    rerun: boolean;
    /** What is shown to staff who may not see the test data. */
    fallback?: Schemas["RunView"];
  }

  const props: Props = $props();
  const { id, generation, ordinal, rerun, fallback } = $derived(props);
  /** The evidence has longer excerpts of the outputs that the run of a sample has. */
  const NO_OUTPUTS = { stdout: null, stdoutBase64: null, stderr: null, stderrBase64: null, returnValue: null };
  const evidence = new Reading(() => {
    const params = { path: { id, ordinal }, query: { generation, rerun } };
    return unwrap(api.GET("/api/v1/submissions/{id}/runs/{ordinal}", { params }));
  });
  const shown = $derived(evidence.value);
  const difference = $derived(shown?.run?.verdict === "AC" ? undefined : shown?.diff?.lines[0]);
  const marked = $derived(difference && difference.line - 1);
  /** The message can be a copy of the validator's standard error, which is shown by itself. */
  const judgeMessage = $derived(
    shown?.validator.some((file) => file.text?.trim() === shown.run?.judgeMessage?.trim())
      ? null
      : shown?.run?.judgeMessage,
  );
  const hasContent = (one?: Schemas["Excerpt"] | null) => Boolean(one?.text || one?.base64);
  const download = (ordinal: number, file: string) =>
    `/api/v1${path("submissions", id, "runs", `${ordinal}`, file)}${query({ generation: `${generation ?? ""}` })}`;
</script>

{#snippet excerpt(name: string, of?: Schemas["Excerpt"] | null, marked?: number)}
  {#if of}
    <Text
      name={name + (of.base64 ? " (not UTF-8)" : "")}
      text={textOf(of.text, of.base64)}
      cut={of.truncated}
      {marked}
    />
  {/if}
{/snippet}

<div class="stack evidence" role="group" aria-label="Evidence" aria-busy={shown && shown.ordinal !== ordinal}>
  <Failure of={evidence} />
  {#if shown}
    {#if shown.run}<Testcase run={{ ...shown.run, ...NO_OUTPUTS, judgeMessage }} />
    {:else}<h3>{testcaseName({ ordinal: shown.ordinal, testcase: shown.testcase ?? "" })}</h3>{/if}
    {#if shown.rerun}<p class="muted">This is the jury’s run. It does not change the verdict.</p>{/if}
    {#if shown.run?.firstMeasurement}
      {const [first, second] = $derived([shown.run.firstMeasurement, shown.run])}
      <p class="note wait">
        This run narrowly missed the limit and was repeated. The first took {millis(first.cpuMs)} of CPU time and
        {millis(first.wallMs)} on the wall clock. The second, which counts, took {millis(second.cpuMs)} and
        {millis(second.wallMs)}.
      </p>
    {/if}
    {#if shown.run?.withheldMs}
      <p class="note wait">
        The host withheld the CPU for {millis(shown.run.withheldMs)}. That time did not count against any limit.
      </p>
    {/if}
    {#each shown.notes as note (note)}<p class="note wait">{sentenceOf(note)}</p>{/each}
    {@render excerpt("Input", shown.input)}
    <Pair>
      {#if shown.returnValue}{@render excerpt("Returned value", shown.returnValue, marked)}
      {:else}{@render excerpt("Output", shown.output, marked)}{/if}
      {@render excerpt("Expected output", shown.answer, marked)}
    </Pair>
    {#if shown.diff}<Diff diff={shown.diff} isAccepted={shown.run?.verdict === "AC"} />{/if}
    {#if shown.returnValue && hasContent(shown.output)}{@render excerpt("Output", shown.output)}{/if}
    {#if hasContent(shown.stderr)}{@render excerpt("Standard error", shown.stderr)}{/if}
    {#each shown.validator as file, at (at)}{@render excerpt(`Validator: ${file.name}`, file)}{/each}
    {#if shown.input && shown.answer}
      <p class="row">
        <a href={download(shown.ordinal, "input")} download>
          Download the input ({count(shown.input.bytes ?? 0, "byte")})
        </a>
        <a href={download(shown.ordinal, "answer")} download>
          Download the expected output ({count(shown.answer.bytes ?? 0, "byte")})
        </a>
      </p>
    {/if}
  {:else if evidence.error && fallback}<Testcase run={fallback} />{/if}
</div>

<style>
  .evidence {
    padding-block: 0.75rem;
    border-block: 1px solid var(--line);
  }
  .evidence :global(pre) {
    max-height: 13rem;
  }
  a {
    font-size: 0.85rem;
    line-height: 1.5rem;
  }
</style>
