/**
 * A program being edited, with a source for each language. It is saved in local storage, encrypted
 * with a key that the server gives only to the account's sessions.
 */
import { untrack } from "svelte";
import type { Schemas } from "../server/api";
import { Kept, PREFIX, type KeptOptions } from "../state/kept.svelte";
import { me } from "../state/me.svelte";
import { encryption, isEncrypted } from "./encryption";

const lastLanguage = new Kept("language", "python3");
const VISITOR = "visitor";

interface Options {
  /** Returns the code to start from, by language id. */
  starterCode?: () => Record<string, string> | undefined;
  /** Whether its author is not signed in. There is no key then, so it lasts only as long as the tab. */
  isOfVisitor?: boolean;
}

export class Draft {
  readonly input: Kept<string>;
  /**
   * Multiple source files or answer files. They are sent unchanged instead of the editor's text.
   */
  files = $state.raw<Schemas["FileBody"][]>([]);
  /** One value, so that another tab never sees a language without its source. */
  readonly #saved: Kept<{ language: string; sources: Record<string, string> }>;
  readonly #starterCode: Options["starterCode"];
  readonly #prefix: string;
  readonly #options: KeptOptions;

  constructor(name: string, { starterCode, isOfVisitor }: Options = {}) {
    const key = untrack(() => me.identity?.draftKey);
    this.#prefix = `${isOfVisitor ? VISITOR : me.key}:${name}`;
    this.#options = isOfVisitor
      ? { storage: "sessionStorage", isPerTab: true }
      : { codec: key ? encryption(key) : undefined };
    const language = untrack(() => lastLanguage.value);
    this.#saved = this.keep("sources", { language, sources: {} });
    this.input = this.keep("input", "");
    this.#starterCode = starterCode;
  }

  /** Returns a value that is stored with the draft, and is as private. */
  keep<T>(part: string, usual: T) {
    return new Kept(`${this.#prefix}:${part}`, usual, this.#options);
  }

  get language() {
    return this.#saved.value.language;
  }

  get source() {
    return this.sourceIn(this.language);
  }

  sourceIn(language: string) {
    return this.#saved.value.sources[language] ?? this.#starterCode?.()?.[language] ?? "";
  }

  /** Whether the user has written anything in this language. */
  get isWritten() {
    return Boolean(this.#saved.value.sources[this.language]?.trim());
  }

  /** Returns what the user has written in a language, which need not be the current one. */
  writtenIn(language: string) {
    return this.#saved.value.sources[language] ?? "";
  }

  get isSaved() {
    return this.#saved.isSaved;
  }

  write(source: string, language = this.language) {
    const sources = Object.fromEntries(Object.entries(this.#saved.value.sources).filter(([id]) => id !== language));
    // Untouched starter code follows a corrected signature.
    if (source !== this.#starterCode?.()?.[language]) sources[language] = source.replace(/\r\n?/g, "\n");
    this.#saved.value = { language, sources };
  }

  /**
   * Shows the source of another language. If that has none and no starter code, the text stays,
   * because people often choose the language after they have pasted a program.
   */
  switchTo(language: string) {
    const { [this.language]: text = "", ...sources } = this.#saved.value.sources;
    const isCopy = Object.values(sources).includes(text);
    if (text.trim() && !isCopy) sources[this.language] = text;
    if (text.trim() && !this.#starterCode?.()) sources[language] ??= text;
    this.#saved.value = { language, sources };
  }

  /** Also makes it the language of new drafts. */
  choose(language: string) {
    this.switchTo(language);
    lastLanguage.value = language;
  }

  program() {
    if (!this.files.length && !this.source.trim()) throw new Error("enter a program or choose a file first");
    return { language: this.language, ...(this.files.length ? { files: this.files } : { source: this.source }) };
  }
}

/** Deletes the drafts that this tab has from somebody who was not signed in. */
export function forgetVisitor() {
  try {
    for (const key of Object.keys(sessionStorage))
      if (key.startsWith(`${PREFIX}${VISITOR}:`)) sessionStorage.removeItem(key);
  } catch {
    // Without storage, nothing was kept.
  }
}

/** Encrypts the user's plain drafts, and converts those that have a single source. */
export function upgradeDrafts() {
  const prefix = `${PREFIX}${me.key}:`;
  const stored = (name: string) => JSON.parse(localStorage.getItem(prefix + name) ?? "null") as string | null;
  try {
    // A visitor's stored copy of a shared program can have the work of somebody who has signed out.
    for (const key of Object.keys(localStorage)) if (/^gavel:[^:]*\/:shared:/.test(key)) localStorage.removeItem(key);
    for (const key of Object.keys(localStorage).filter((key) => key.startsWith(prefix))) {
      const [, name, part] = /^(run|shared|problem\/.+):(source|sources|input)$/.exec(key.slice(prefix.length)) ?? [];
      const text = localStorage.getItem(key);
      if (!name || !text || isEncrypted(text)) continue;
      if (part === "source") {
        const draft = new Draft(name);
        draft.write(stored(`${name}:source`) ?? "", stored(`${name}:language`) ?? undefined);
        if (draft.isSaved) for (const old of [key, `${prefix}${name}:language`]) localStorage.removeItem(old);
      } else if (me.identity?.draftKey) localStorage.setItem(key, encryption(me.identity.draftKey).encode(text));
    }
  } catch (error) {
    console.warn("failed to upgrade the drafts", error);
  }
}
