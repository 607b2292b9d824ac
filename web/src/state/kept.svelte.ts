/**
 * Values in local storage, on which all tabs agree. Without storage, they last until the next
 * reload.
 */
import { untrack } from "svelte";

/** Converts between the JSON of a value and the stored text. */
export interface Codec {
  encode(json: string): string;
  decode(stored: string): string;
}

export const PREFIX = "gavel:";

type StorageName = "localStorage" | "sessionStorage";

export interface KeptOptions {
  codec?: Codec;
  /** Whether the value does not follow the changes of other tabs. */
  isPerTab?: boolean;
  /** With `sessionStorage`, the value ends with its tab. */
  storage?: StorageName;
}

class Entry {
  text = $state<string | null>(null);
  isSaved = $state(true);

  constructor(
    readonly key: string,
    readonly storage: StorageName = "localStorage",
  ) {
    this.load();
  }

  load() {
    try {
      // Text that could not be saved is newer than the stored one.
      if (untrack(() => this.isSaved)) this.text = window[this.storage].getItem(this.key);
    } catch {
      this.isSaved = false;
    }
  }

  save(text: string) {
    this.text = text;
    try {
      window[this.storage].setItem(this.key, text);
      this.isSaved = true;
    } catch {
      this.isSaved = false;
    }
  }
}

const entries: Record<string, Entry> = {};

// A tab that the browser had suspended has missed the events.
for (const event of ["storage", "focus", "pageshow"])
  addEventListener(event, () => Object.values(entries).forEach((entry) => entry.load()));

export class Kept<T> {
  readonly #entry: Entry;
  readonly #usual: T;
  readonly #codec?: Codec;
  #decoded?: { text: string | null; value: T };

  constructor(key: string, usual: T, { codec, isPerTab, storage }: KeptOptions = {}) {
    const name = PREFIX + key;
    this.#entry = isPerTab ? new Entry(name, storage) : (entries[name] ??= new Entry(name, storage));
    this.#usual = usual;
    this.#codec = codec;
  }

  get value() {
    const { text } = this.#entry;
    if (this.#decoded?.text !== text) this.#decoded = { text, value: this.#decode(text) ?? this.#usual };
    return this.#decoded.value;
  }

  set value(value: T) {
    const json = JSON.stringify(value ?? null);
    const text = this.#codec?.encode(json) ?? json;
    this.#decoded = { text, value };
    this.#entry.save(text);
  }

  /** False if the storage is full or switched off. */
  get isSaved() {
    return this.#entry.isSaved;
  }

  #decode(text: string | null) {
    try {
      return text ? (JSON.parse(this.#codec?.decode(text) ?? text) as T | null) : null;
    } catch {
      return null;
    }
  }
}
