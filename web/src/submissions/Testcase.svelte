<!-- One testcase run, with the details that the server shows to this user. -->
<script lang="ts">
  import { bytes, count, millis } from "../parts/format";
  import Pair from "../parts/Pair.svelte";
  import Text from "../parts/Text.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { Schemas } from "../server/api";
  import Errors from "./Errors.svelte";
  import Outputs from "./Outputs.svelte";

  interface Props {
    run: Schemas["RunView"];
    expected?: string | null;
    /** The arguments, in a function problem. */
    args?: string | null;
    /** False if the contest hides the measurements, which the server then sends as zeros. */
    isMeasured?: boolean;
    hasVerdict?: boolean;
  }

  const { run, expected, args, isMeasured = true, hasVerdict = true }: Props = $props();
  const { exitCode, signal, stopped, oomKills, outputBytes } = $derived(run.evidence);
  /** A traceback comes first, because a small pane shows little else. */
  const isCrash = $derived(run.verdict === "RTE");
  const isCall = $derived(args != null || run.returnValue != null);
  const details = $derived([
    `CPU ${millis(run.cpuMs)}`,
    `wall-clock ${millis(run.wallMs)}`,
    bytes(run.memoryBytes),
    `${count(outputBytes, "byte")} written`,
    exitCode != null && `exit code ${exitCode}`,
    signal && `signal ${signal}`,
    stopped && `stopped: ${stopped}`,
    oomKills && "killed at the memory limit",
  ]);
</script>

{#if isCrash}<Errors of={run} />{/if}
<div class="row">
  <h3>{run.testcase}</h3>
  {#if hasVerdict}<Verdict of={run} />{/if}
  <small>
    {isMeasured
      ? details.filter(Boolean).join(" · ")
      : "This contest does not show the time and memory of secret testcases."}
  </small>
</div>
{#if isMeasured && run.message && run.verdict !== "AC"}<p>{run.message}</p>{/if}
{#if run.judgeMessage}<Text name="Validator" text={run.judgeMessage} />{/if}
{#if isCall}
  <Pair>
    {#if args != null}<Text name="Arguments" text={args} />{/if}
    {#if expected != null}<Text name="Expected" text={expected} />{/if}
    {#if run.returnValue != null}<Text
        name="Returned value"
        text={run.returnValue}
        cut={run.returnValueTruncated}
      />{/if}
  </Pair>
{/if}
<Outputs of={run} hasErrors={!isCrash} expected={run.verdict === "AC" || isCall ? undefined : expected} />
{#each run.attachments ?? [] as { name, text, base64 }, at (at)}
  {#if text != null}<Text {name} {text} />
  {:else if /\.(png|jpe?g|gif)$/i.test(name)}<img alt={name} src="data:image/png;base64,{base64}" />
  {:else}<a download={name} href="data:application/octet-stream;base64,{base64}">{name}</a>{/if}
{/each}

<style>
  img {
    max-width: 100%;
  }
</style>
