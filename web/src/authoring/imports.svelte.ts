/** Follows the jobs that build the tests of new versions, or try their programs. */
import { api, ApiError, byId, isRetryable, unwrap, type Schemas } from "../server/api";

export type ImportJob = Schemas["ProblemImport"];

type Uploaded = Schemas["UploadedView"];

/** Has the server return a job at once, so that the page can show its progress. */
export const RESPOND_ASYNC = { Prefer: "respond-async" };

const POLL_MS = 700;
/** Another gateway may not know a new job yet. */
const MAX_NOT_FOUND = 10;

export const isOpen = (job: ImportJob) => job.status === "queued" || job.status === "running";

/** Polls one job at a time, for as long as its component exists. */
export class FollowedImport {
  job = $state.raw<ImportJob>();
  #isGone = false;

  constructor() {
    $effect(() => () => (this.#isGone = true));
  }

  /** Returns the version that a request has stored, after its job if it has one. Nothing if the page was left. */
  async stored(response: Uploaded | ImportJob): Promise<Uploaded | undefined> {
    if ("hash" in response) return response;
    const job = await this.follow(response);
    if (job?.error) throw new Error(`not saved: ${job.error.message}`);
    return job?.result ?? undefined;
  }

  /** Returns the job when it has ended, or nothing if the page was left before. */
  async follow(job: ImportJob): Promise<ImportJob | undefined> {
    let notFound = 0;
    try {
      while (isOpen(job) && !this.#isGone) {
        this.job = job;
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        job = await unwrap(api.GET("/api/v1/problem-imports/{id}", byId(job.id))).catch((error) => {
          const isEarly = error instanceof ApiError && error.status === 404 && ++notFound < MAX_NOT_FOUND;
          if (isEarly || isRetryable(error)) return job;
          throw error;
        });
      }
      return this.#isGone ? undefined : job;
    } finally {
      this.job = undefined;
    }
  }
}
