/** The secret testcase that a practice submission failed and a hint, if its problem shows them. */
import { textOf } from "../parts/encoding";
import { api, byId, unwrap, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";
import type { Progress } from "./followed.svelte";

export class FailedTestcase {
  readonly #reading: Reading<Schemas["FailedTestcaseView"] | undefined>;

  constructor(view: () => Progress) {
    const asked = $derived.by(() => {
      const { id, problem, solved, contest, samplesOnly } = view();
      // Only the stored submission says whether it is part of a contest. Events have no `problem`.
      return problem && solved === false && !contest && !samplesOnly ? id : undefined;
    });
    const generation = $derived(view().generation);
    this.#reading = new Reading(async () => {
      void generation;
      if (!asked) return undefined;
      return await unwrap(api.GET("/api/v1/submissions/{id}/failed-testcase", byId(asked)));
    });
  }

  get ordinal() {
    return this.#reading.value?.testcase?.ordinal;
  }

  get hint() {
    return this.#reading.value?.hint;
  }

  /** Returns a run with its output, and its testcase in the form of a sample, if this is that run. */
  complete(run: Schemas["RunView"], isCall: boolean) {
    const failed = this.#reading.value?.testcase;
    if (failed?.ordinal !== run.ordinal || failed.name !== run.testcase) return undefined;
    const { input, answer, output } = failed;
    const text = output && textOf(output.text, output.base64);
    const written = isCall
      ? { returnValue: text, returnValueTruncated: output?.truncated }
      : { stdout: text, stdoutTruncated: output?.truncated };
    return {
      run: { ...run, ...written },
      sample: {
        input: textOf(input.text, input.base64),
        output: answer && textOf(answer.text, answer.base64),
        truncated: input.truncated,
        outputTruncated: answer?.truncated,
      },
    };
  }
}
