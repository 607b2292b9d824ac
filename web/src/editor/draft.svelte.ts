/** A program being edited. Its source, language and input are saved in local storage. */
import type { Schemas } from "../server/api";
import { Kept } from "../state/kept.svelte";
import { me } from "../state/me.svelte";

export const lastLanguage = new Kept("language", "python3");

export class Draft {
  readonly source: Kept<string>;
  readonly language: Kept<string>;
  readonly input: Kept<string>;
  /**
   * Multiple source files or answer files. They are sent unchanged instead of the editor's text.
   */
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
    if (!this.files.length && !this.source.value.trim()) throw new Error("enter a program or choose a file first");
    return {
      language: this.language.value,
      ...(this.files.length ? { files: this.files } : { source: this.source.value }),
    };
  }
}
