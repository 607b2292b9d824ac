/** The one draft of `/run`. A link replaces its text, and what it replaces can be brought back. */
import { Draft, forgetVisitor } from "../editor/draft.svelte";
import { me } from "../state/me.svelte";
import type { Snippet } from "./links";

/** The most programs that are kept after links have replaced them. */
const MAX_REPLACED = 10;

const snippetOf = (draft: Draft, language = draft.language): Snippet => ({
  language,
  source: draft.writtenIn(language),
  input: draft.input.value,
});
const isSame = (one: Snippet, other?: Snippet) => one.source === other?.source && one.input === other.input;
const isEmpty = ({ source, input }: Snippet) => !source.trim() && !input.trim();

export class Scratch {
  readonly draft = new Draft("run", { isOfVisitor: !me.isOpen && !me.hasAccount });
  readonly #replaced = this.draft.keep<Snippet[]>("replaced", []);
  /** What the last link brought. Its link still has it, so it need not be kept. */
  readonly #seed = this.draft.keep<Snippet | null>("seed", null);

  /** Takes over what the user wrote in this tab before they signed in. */
  constructor() {
    if (!me.hasAccount) return;
    const written = snippetOf(new Draft("run", { isOfVisitor: true }));
    if (!isEmpty(written)) this.#replace(written);
    forgetVisitor();
  }

  get snippet() {
    return snippetOf(this.draft);
  }

  get hasReplaced() {
    return this.#replaced.value.length > 0;
  }

  /** Whether the editor has anything that no link has. */
  get hasOwnWork() {
    return this.#isOwnWork(this.snippet);
  }

  seed(snippet: Snippet) {
    this.#replace(snippet);
    this.#seed.value = this.snippet;
  }

  restore() {
    const last = this.#replaced.value.at(-1);
    if (last) this.#show(last);
    this.discard();
  }

  discard() {
    this.#replaced.value = this.#replaced.value.slice(0, -1);
  }

  #isOwnWork(snippet: Snippet) {
    return !isEmpty(snippet) && !isSame(snippet, this.#seed.value ?? undefined);
  }

  #replace(snippet: Snippet) {
    const old = snippetOf(this.draft, snippet.language);
    if (this.#isOwnWork(old) && !isSame(old, snippet))
      this.#replaced.value = [...this.#replaced.value, old].slice(-MAX_REPLACED);
    this.#show(snippet);
  }

  #show({ language, source, input }: Snippet) {
    this.draft.files = [];
    this.draft.write(source, language);
    this.draft.input.value = input;
  }
}
