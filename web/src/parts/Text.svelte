<!-- Preformatted text with a button that copies all of it. -->
<script lang="ts">
  import { copy } from "./clipboard";

  interface Props {
    name: string;
    text: string;
    cut?: boolean | null;
    /** A line, counted from 0, or the start and the end of some characters. */
    marked?: number | [number, number];
    tone?: string;
    /** What the button copies, if not the text. */
    original?: string;
  }

  const { name, text, cut, marked, tone = "warn", original }: Props = $props();
  /** Maximum number of characters shown. Rendering megabytes would block the UI. */
  const SHOWN = 100_000;
  const shown = $derived(text.slice(0, SHOWN));
  const parts = $derived.by(() => {
    if (marked === undefined) return undefined;
    const endOf = (lines: number) => shown.split(/^/m, lines).join("").length;
    const [from, to] = typeof marked === "number" ? [endOf(marked), endOf(marked + 1)] : marked;
    const inside = shown.slice(from, to).replace(/^\n$/, "↵\n") || "(ends here)";
    return { before: shown.slice(0, from), inside, after: shown.slice(to) };
  });
  let copied = $state(false);

  async function onclick() {
    await copy(original ?? text);
    copied = true;
    setTimeout(() => (copied = false), 1500);
  }

  /** Scrolls only the text, and not the page. */
  function reveal(mark: HTMLElement) {
    const box = mark.parentElement;
    if (!parts || !box) return;
    const isRight = mark.offsetLeft + mark.offsetWidth > box.clientWidth;
    box.scrollTo(isRight ? mark.offsetLeft - box.clientWidth / 2 : 0, mark.offsetTop - box.clientHeight / 2);
  }
</script>

<div role="group" aria-label={name}>
  <div class="row">
    <small>{name}{cut || text.length > SHOWN ? " (truncated)" : ""}</small><button
      type="button"
      class="small push"
      {onclick}
    >
      {copied ? "Copied" : "Copy"}
    </button>
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre tabindex="0">{#if parts}{parts.before}<mark class={tone} {@attach reveal}>{parts.inside}</mark
      >{parts.after}{:else}{shown}{/if}</pre>
</div>

<style>
  mark {
    padding: 1px 2px;
    border-bottom: 2px solid;
    border-radius: 3px 3px 0 0;
    font-weight: 700;
  }
  button {
    border-color: transparent;
    color: var(--accent);
  }
  pre {
    position: relative;
    min-height: 2.2rem;
    max-height: var(--text-height, 22rem);
    margin-top: 0.2rem;
    overflow: auto;
    white-space: pre;
  }
</style>
