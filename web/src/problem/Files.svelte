<!-- Links to the attachments and sample files of a problem. -->
<script lang="ts">
  import { bytes } from "../parts/format";
  import type { Schemas } from "../server/api";

  const { statement }: { statement: Schemas["RenderedStatement"] } = $props();
  const size = (count: number) => (count < 2 ** 20 ? `${Math.ceil(count / 2 ** 10)} KiB` : bytes(count));
</script>

{#snippet list(files: Schemas["OfferedFile"][])}
  <ul>
    {#each files as file (file.name)}
      <li><a href={file.url} download>{file.name}</a> <span class="muted">{size(file.bytes)}</span></li>
    {/each}
  </ul>
{/snippet}

{#if statement.attachments.length || statement.sampleFiles.length}
  <section class="stack">
    <h2>Files</h2>
    {#if statement.attachments.length}{@render list(statement.attachments)}{/if}
    {#if statement.samplesZip}<p><a href={statement.samplesZip} download>All samples as zip</a></p>{/if}
    {#if statement.sampleFiles.length}
      <details>
        <summary>Sample files</summary>
        {@render list(statement.sampleFiles)}
      </details>
    {/if}
  </section>
{/if}

<style>
  section {
    clear: both;
    overflow-wrap: anywhere;
  }
  li {
    padding-block: 0.25rem;
  }
</style>
