<!--
  Renders the statement, whose HTML the server has sanitised.
  Samples go at the marked positions, or else at the end.
-->
<script lang="ts">
  import { mount, unmount, untrack } from "svelte";
  import type { Schemas } from "../server/api";
  import Files from "./Files.svelte";
  import Sample from "./Sample.svelte";
  import "./statement.css";

  const {
    statement,
    signature,
  }: { statement: Schemas["RenderedStatement"]; signature?: Schemas["FunctionSignature"] | null } = $props();

  function fill(element: HTMLElement) {
    element.innerHTML = statement.html ?? "";
    const places = [...element.querySelectorAll(".samplehere, .samplesrest")];
    const mounted = statement.samples.map((sample, at) => {
      const target = (places[0]?.matches(".samplehere") ? places.shift() : places[0]) ?? element;
      return mount(Sample, { target, props: { sample, number: at + 1, signature: untrack(() => signature) } });
    });
    return () => mounted.forEach((one) => unmount(one));
  }
</script>

{#if statement.pending}<div class="note" role="status">
    This statement is still being typeset.{#each statement.missing as why (why)}<p>{why}</p>{/each}
  </div>
{:else if !statement.complete}<div class="note warn">
    {statement.html
      ? "A part of this statement cannot be shown here."
      : "This statement could not be typeset."}{#each statement.missing as why (why)}<p>{why}</p>{/each}
  </div>{/if}
{#if statement.pdf}<p><a href={statement.pdf} target="_blank">The statement as PDF</a></p>{/if}
{#if statement.text}<pre>{statement.text}</pre>{/if}
{#if !statement.language}<p class="muted">This problem has no statement.</p>{/if}
<div class="statement" lang={statement.language} dir="auto" {@attach fill}></div>
<Files {statement} />
