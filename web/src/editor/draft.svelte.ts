/** A program that somebody is writing. Text, language and input outlast the page. */
import type { Schemas } from "../server/api";
import { Kept } from "../state/kept.svelte";
import { me } from "../state/me.svelte";

export const lastLanguage = new Kept("language", "python3");

export class Draft {
  readonly source: Kept<string>;
  readonly language: Kept<string>;
  readonly input: Kept<string>;
  /** Several files, or answers: they are sent as they are, in place of the text. */
  files = $state.raw<Schemas["FileBody"][]>([]);

  constructor(name: string) {
    this.source = new Kept(`${me.key}:${name}:source`, "");
    this.language = new Kept(`${me.key}:${name}:language`, lastLanguage.value);
    this.input = new Kept(`${me.key}:${name}:input`, "");
  }

  write(source: string, language = this.language.value) {
    [this.source.value, this.language.value] = [source, language];
  }

  program() {
    if (!this.files.length && !this.source.value.trim()) throw new Error("there is nothing to send yet");
    return {
      language: this.language.value,
      ...(this.files.length ? { files: this.files } : { source: this.source.value }),
    };
  }
}
