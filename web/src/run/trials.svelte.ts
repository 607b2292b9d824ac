/** Runs a draft on several inputs, one after the other. */
import type { Draft } from "../editor/draft.svelte";
import { api, isRetryable, unwrap, type Schemas } from "../server/api";

export interface Trial {
  name: string;
  input?: string | null;
  returnFiles?: string[];
  result?: Schemas["SnippetView"];
}

/** Nobody types the last line break, but many programs read up to it. */
const withLastLineBreak = (text: string) => (text.endsWith("\n") ? text : `${text}\n`);

async function run(body: Schemas["RunBody"]) {
  const query = { wait: 20 };
  let view = await unwrap(api.POST("/api/v1/runs", { body, params: { query } }));
  while (view.status !== "done") {
    try {
      view = await unwrap(api.GET("/api/v1/runs/{id}", { params: { path: { id: view.id }, query } }));
    } catch (error) {
      if (!isRetryable(error)) throw error;
      await new Promise((done) => setTimeout(done, 1000));
    }
  }
  return view;
}

export class Trials {
  #languages?: Schemas["LanguageView"][];
  all = $state<Trial[]>([]);
  /** Compiler or error output that may refer to source lines. */
  diagnostics = $derived(
    this.all
      .map(({ result }) => (result?.outcome === "RTE" && result.stderr) || result?.compile?.message)
      .find(Boolean) ?? "",
  );

  async run(draft: Draft, trials: Trial[]) {
    const program = draft.program();
    this.all = trials.map((trial) => ({ ...trial }));
    try {
      // A program that times out then shows what it printed.
      this.#languages ??= (await unwrap(api.GET("/api/v1/languages"))).languages;
      const unbuffered = this.#languages.find((one) => one.id === program.language)?.supportsUnbuffered;
      for (const trial of this.all) {
        const stdin = trial.input && withLastLineBreak(trial.input);
        trial.result = await run({ ...program, unbuffered, stdin, returnFiles: trial.returnFiles });
        if (trial.result.outcome === "CE") break;
      }
    } finally {
      this.all = this.all.filter((trial) => trial.result);
    }
  }
}
