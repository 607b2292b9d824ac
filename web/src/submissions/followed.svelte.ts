/** Follows the progress of one submission. */
import { api, byId, unwrap, type Schemas } from "../server/api";
import { live } from "../server/live.svelte";
import type { Message } from "../server/messages";
import { Reading } from "../server/requests.svelte";

export type Progress = Partial<Schemas["SubmissionView"]>;

function after(view: Progress, { type, payload }: Message): Progress {
  switch (type) {
    case "queue_position":
      return { ...view, queue: payload };
    case "judging_started":
      return { status: "judging", testcaseCount: payload.testcaseCount, runs: [] };
    case "compiled":
      return { ...view, compile: payload };
    case "run_judged":
      return {
        ...view,
        runs: [...(view.runs ?? []).filter((run) => run.ordinal !== payload.ordinal), payload].sort(
          (a, b) => a.ordinal - b.ordinal,
        ),
      };
    case "verdict":
    case "rejudged":
      return { ...view, ...payload, status: "done" };
    default:
      return view;
  }
}

export class Followed {
  /** The stored submission. Unlike the events, it includes the outputs of samples. */
  readonly stored: Reading<Progress | undefined>;
  #heard = $state.raw<Progress>();

  constructor(id: () => string | undefined) {
    this.stored = new Reading(
      async () => {
        const asked = id();
        return asked ? unwrap(api.GET("/api/v1/submissions/{id}", byId(asked))) : undefined;
      },
      undefined,
      () => `submission ${id()}`,
    );
    $effect(() => {
      const submissionId = id();
      this.#heard = submissionId ? { id: submissionId } : undefined;
      if (!submissionId) return;
      let seq = 0;
      const hear = (message: Message) => {
        if (!("submissionId" in message.payload) || message.payload.submissionId !== submissionId) return;
        seq = Math.max(seq, message.seq);
        this.#heard = { ...after(this.#heard ?? {}, message), id: submissionId };
        if (message.type === "verdict" || message.type === "rejudged") this.stored.again();
      };
      const poll = (every: number, isDone: boolean) => ({
        every,
        read: () => {
          if ((this.view?.status === "done") !== isDone) return;
          // The events of a lost connection are older than the next response.
          [this.#heard, seq] = [{ id: submissionId }, 0];
          return this.stored.refreshed();
        },
      });
      const follower = { topic: { submissionId, queue: true }, since: () => seq, hear };
      // Only the jury changes a finished submission.
      return live.follow(follower, poll(1000, false), poll(10_000, true));
    });
  }

  get view(): Progress | undefined {
    const stored = this.stored.value?.id === this.#heard?.id ? this.stored.value : undefined;
    return stored?.status === "done" ? stored : this.#heard && { ...stored, ...this.#heard };
  }
}
