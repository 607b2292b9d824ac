<!-- The end of a form: why saving failed, and the button that saves. -->
<script lang="ts" generics="Values extends object, View">
  import FormFailure from "../authoring/FormFailure.svelte";
  import type { ContestForm } from "./form.svelte";

  const { form, labels }: { form: ContestForm<Values, View>; labels: Record<keyof Values, string> } = $props();

  function describe(value: unknown): string {
    if (Array.isArray(value)) return value.map(describe).join("; ");
    if (value && typeof value === "object") return Object.values(value).filter(Boolean).join(" ");
    return typeof value === "boolean" ? (value ? "yes" : "no") : `${value ?? ""}`;
  }
</script>

<FormFailure of={form.saving} />
{#if form.conflicts.length}
  <div class="note warn stack" role="alert" {@attach (note) => note.scrollIntoView({ block: "nearest" })}>
    <p>Not saved: someone else has changed what you edited. Their version is:</p>
    {#each form.conflicts as key (key)}<p>
        <b>{labels[key]}:</b> <bdi>{describe(form.latest[key]) || "(empty)"}</bdi>
      </p>{/each}
    <p class="row">
      Your input is kept. Save again to replace their version.
      <button type="button" class="small" onclick={() => form.reset()}>Discard my changes</button>
    </p>
  </div>
{/if}
<p><button class="primary" aria-disabled={form.saving.busy}>Save</button></p>
