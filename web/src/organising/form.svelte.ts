/** A form that edits a part of a contest. */
import { untrack } from "svelte";
import type { ContestContext, EditParameters } from "../contest/context.svelte";
import { ApiError, type Schemas, type unwrap } from "../server/api";
import { Action } from "../server/requests.svelte";
import { confirmLeaving } from "../state/address.svelte";
import { news } from "../state/news.svelte";

type Contest = Schemas["ContestView"];

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Fields that the user has not edited follow the contest. If someone else changes an edited field,
 * the form keeps its old `ETag`, so the server refuses the first attempt to save.
 */
export class ContestForm<Values extends object> {
  values: Values;
  readonly saving = new Action();
  /** The fields that someone else had changed when saving failed. */
  conflicts = $state.raw<(keyof Values)[]>([]);
  /** The values that the user's edits are based on. */
  #base: Values;
  #etag: string;
  readonly #context: ContestContext;
  readonly #read: (contest: Contest) => Values;

  /** `read` must return a new object each time. */
  constructor(context: ContestContext, read: (contest: Contest) => Values) {
    this.#context = context;
    this.#read = read;
    this.values = $state(read(context.view));
    this.#base = $state.raw(read(context.view));
    this.#etag = context.version.etag;
    $effect(() => {
      void context.version;
      untrack(() => this.#clashes().length || this.#rebase());
    });
    confirmLeaving(() => this.#edited().length > 0);
  }

  /** The values that the contest has now. */
  get latest() {
    return this.#read(this.#context.view);
  }

  /** The edited fields. */
  get changed() {
    return Object.fromEntries(this.#edited().map((key) => [key, this.values[key]])) as Partial<Values>;
  }

  /** Returns whether the change was saved. Otherwise it throws, or sets `conflicts`. */
  async save(send: (parameters: EditParameters) => Parameters<typeof unwrap<Contest>>[0]) {
    this.conflicts = [];
    try {
      await this.#context.change(send, this.#etag);
    } catch (error) {
      if (!(error instanceof ApiError) || !error.status) throw error;
      if (error.status !== 412) throw new ApiError(`not saved: ${error.message}`, error.status);
      this.conflicts = this.#clashes();
      this.#rebase();
      if (!this.conflicts.length) throw error;
      return false;
    }
    this.reset();
    if (this.#context.warnings.length) news.show("Saved with warnings", "warn");
    else news.show("Saved", "good");
    return true;
  }

  /** Discards the user's edits. */
  reset() {
    [this.values, this.#base, this.#etag, this.conflicts] = [this.latest, this.latest, this.#context.version.etag, []];
  }

  #edited() {
    return (Object.keys(this.#base) as (keyof Values)[]).filter((key) => !isSame(this.values[key], this.#base[key]));
  }

  #clashes() {
    const { latest } = this;
    return this.#edited().filter(
      (key) => !isSame(latest[key], this.#base[key]) && !isSame(latest[key], this.values[key]),
    );
  }

  #rebase() {
    const [edited, latest] = [this.#edited(), this.latest];
    for (const key of Object.keys(latest) as (keyof Values)[])
      if (!edited.includes(key) && !isSame(this.values[key], latest[key])) this.values[key] = latest[key];
    [this.#base, this.#etag] = [this.latest, this.#context.version.etag];
  }
}
