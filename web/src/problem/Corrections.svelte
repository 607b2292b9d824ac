<!-- Says what has changed in a problem while its page was open. -->
<script lang="ts">
  import { untrack } from "svelte";
  import { bytes, millis, moment } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { news } from "../state/news.svelte";

  const { problem, statement }: { problem: Schemas["ProblemView"]; statement: Schemas["RenderedStatement"] } = $props();
  /** The latest change of each part. */
  let notes = $state<Record<string, string>>({});

  /** `read` returns nothing while the part is unknown. Values are compared within one `scope`. */
  function watch(
    part: string,
    read: () => string,
    describe: (before: string, now: string) => string,
    scope = () => "",
  ) {
    let known = { value: "", scope: "" };
    $effect(() => {
      const [before, now] = [known, { value: read(), scope: scope() }];
      if (!now.value) return;
      known = now;
      if (!before.value || before.scope !== now.scope || before.value === now.value) return;
      untrack(() => {
        notes[part] = `The ${part} ${describe(before.value, now.value)} at ${moment(Date.now())}.`;
        news.announce(problem.id, "This problem was corrected", "warn");
      });
    });
  }

  const fromTo = (before: string, now: string) => `changed from ${before} to ${now}`;
  const content = $derived([
    statement.name,
    statement.html,
    statement.text,
    statement.pdf,
    statement.samples.map((one) => [one.input, one.output]),
  ]);

  watch("time limit", () => millis(problem.timeLimitMs), fromTo);
  watch("memory limit", () => bytes(problem.memoryLimitBytes), fromTo);
  watch(
    "statement",
    () => (statement.pending ? "" : JSON.stringify(content)),
    () => "was corrected",
    () => statement.language ?? "",
  );
</script>

{#if Object.keys(notes).length}
  <section class="note warn row" aria-label="Corrections">
    <div>
      {#each Object.entries(notes) as [part, text] (part)}<p>{text}</p>{/each}
    </div>
    <button class="small push" onclick={() => (notes = {})}>Dismiss</button>
  </section>
{/if}
