<!-- Shows what a decision would change while its dialog is filled in. -->
<script lang="ts">
  import type { ContestContext } from "../contest/context.svelte";
  import type { Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import { readPreview } from "./corrections.svelte";
  import Effects from "./Effects.svelte";

  const { context, correction }: { context: ContestContext; correction: Schemas["PreviewBody"] } = $props();
  const read = new Reading(async () => ({
    of: JSON.stringify(correction),
    preview: await readPreview(context.id, correction),
  }));
</script>

<section class="stack" aria-label="Preview" aria-live="polite">
  {#if read.error}<p class="muted">There is no preview. {read.error}</p>
  {:else if read.value?.of === JSON.stringify(correction)}<Effects {context} preview={read.value.preview} />
  {:else}<p class="muted">Computing what changes…</p>{/if}
</section>
