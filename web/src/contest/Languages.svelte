<!-- The languages of a contest, with their versions and commands. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { collate } from "../parts/format";
  import Libraries from "../parts/Libraries.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Reading } from "../server/requests.svelte";

  const { contest }: { contest: Schemas["ContestView"] } = $props();
  /** A longer list starts folded. */
  const MAX_UNFOLDED = 6;
  const offered = new Reading(() => unwrap(api.GET("/api/v1/languages")));
  const languages = $derived(
    offered.value?.languages
      .filter((one) => one.state !== "off" && one.extensions.length)
      .filter((one) => !contest.languages.length || contest.languages.includes(one.id))
      .sort((a, b) => collate(a.name, b.name)) ?? [],
  );

  /** Fills in the placeholders of a command. Sizes depend on the problem, and become `N`. */
  function example(command: string, { extensions: [extension = ""] }: Schemas["LanguageView"]) {
    const file = `solution.${extension.replace(".", "")}`;
    return command
      .replace(/\{(entry|sources?|files)\}/g, file)
      .replace(/\{(program|stem)\}/g, "solution")
      .replace(/\{class\}/g, "Main")
      .replace(/\{(box|work|out)\}/g, ".")
      .replace(/\{\w+_(mib|kib|bytes)\}/g, "N")
      .replace(/\{(\w+)\}/g, "$1");
  }
</script>

{#snippet list()}
  <dl>
    {#each languages as language (language.id)}
      <dt>{language.name}</dt>
      <dd>
        <small>{language.version}{language.timeFactor === 1 ? "" : ` · time limits × ${language.timeFactor}`}</small>
        <Libraries {language} />
        {#if language.compileCommand}<pre>{example(language.compileCommand, language)}</pre>{/if}
        {#if language.runCommand}<pre>{example(language.runCommand, language)}</pre>{/if}
      </dd>
    {/each}
  </dl>
{/snippet}

<section class="card stack" aria-label="Languages">
  <h2>Languages</h2>
  <Failure of={offered} />
  {#if languages.length > MAX_UNFOLDED}
    <details>
      <summary>{languages.map((one) => one.name).join(", ")}</summary>
      {@render list()}
    </details>
  {:else if languages.length}{@render list()}{/if}
</section>

<style>
  dl,
  dd {
    margin: 0;
  }
  dt {
    font-weight: 700;
  }
  summary + dl,
  dd + dt {
    margin-top: 0.7rem;
  }
  pre {
    margin-top: 0.25rem;
    padding-block: 0.25rem;
    font-size: 0.78rem;
  }
</style>
