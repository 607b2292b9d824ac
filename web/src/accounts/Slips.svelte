<!-- Password slips to print and cut apart. Nothing else of the page is printed. -->
<script lang="ts">
  import { saveFile } from "../parts/download";
  import Failure from "../parts/Failure.svelte";
  import { count } from "../parts/format";
  import type { Passwords } from "./passwords.svelte";

  let { passwords, title }: { passwords: Passwords; title: string } = $props();

  function download() {
    saveFile("passwords.csv", new Blob([passwords.csv()], { type: "text/csv" }));
    passwords.isSaved = true;
  }

  function clear() {
    if (passwords.isSaved || confirm("The passwords cannot be shown again. Hide them?")) passwords.clear();
  }

  function reveal(section: HTMLElement) {
    void passwords.slips;
    section.scrollIntoView({ block: "nearest" });
  }
</script>

<svelte:window onafterprint={() => (passwords.isSaved = true)} />
<Failure of={passwords} />
{#if passwords.slips.length}
  <section class="card stack" aria-label="Password slips" {@attach reveal}>
    <div class="row">
      <h2>{count(passwords.slips.length, "new password")}</h2>
      <button class="primary push" onclick={() => print()}>Print slips</button>
      <button onclick={download}>Download CSV</button>
      <button onclick={clear}>Hide</button>
    </div>
    <p class="note warn">Print or download them now. They cannot be shown again.</p>
    <ul class="slips">
      {#each passwords.slips as slip (slip.login)}
        <li>
          {#if title}<bdi class="eyebrow clip">{title}</bdi>{/if}
          <b dir="auto">{slip.teamName ?? slip.login}</b>
          <small dir="auto">
            {[slip.organization, ...(slip.groups ?? []), slip.location].filter(Boolean).join(" · ")}
          </small>
          <dl>
            <dt>Address</dt>
            <dd>{location.origin}</dd>
            <dt>Name</dt>
            <dd><code>{slip.login}</code></dd>
            <dt>Password</dt>
            <dd><code>{slip.password}</code></dd>
          </dl>
        </li>
      {/each}
    </ul>
  </section>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 20rem), 1fr));
    gap: 0.6rem;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    padding: 0.8rem 1rem;
    border: 1px dashed var(--edge);
    break-inside: avoid;
  }
  b {
    font-size: 1.1rem;
  }
  dl {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    align-items: baseline;
    gap: 0.1rem 0.8rem;
    margin: 0.5rem 0 0;
  }
  dt {
    color: var(--muted);
    font-size: 0.8rem;
  }
  dd {
    margin: 0;
  }
  code {
    font-size: 1rem;
    font-weight: 700;
    white-space: pre-wrap;
  }
  @media print {
    :global(body:has(.slips) :not(:has(.slips), .slips, .slips *)) {
      display: none !important;
    }
    :global(:has(.slips)) {
      --muted: #444;
      display: block !important;
      padding: 0 !important;
      border: 0 !important;
      background: #fff !important;
      box-shadow: none !important;
      color: #000 !important;
    }
    ul {
      grid-template-columns: 1fr 1fr;
      gap: 0;
    }
    li {
      padding: 7mm;
    }
  }
</style>
