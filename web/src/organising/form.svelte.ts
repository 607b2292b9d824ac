/** A form that edits a part of a contest. */
import { untrack } from "svelte";
import type { ContestContext, EditParameters, Reply, Version } from "../contest/context.svelte";
import { ApiError, type Schemas } from "../server/api";
import { Action } from "../server/requests.svelte";
import { confirmLeaving } from "../state/address.svelte";
import { news } from "../state/news.svelte";

type Contest = Schemas["ContestView"];

/** What a form edits: the contest, or one of its teams. */
interface Source<View> extends Pick<ContestContext, "change" | "warnings"> {
  version: Version<View>;
}

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Fields that the user has not edited follow the contest. If someone else changes an edited field,
 * the form keeps its old `ETag`, so the server refuses the first attempt to save.
 */
export class ContestForm<Values extends object, View = Contest> {
  values: Values;
  readonly saving = new Action();
  /** The fields that someone else had changed when saving failed. */
  conflicts = $state.raw<(keyof Values)[]>([]);
  /** The values that the user's edits are based on. */
  #base: Values;
  #etag: string;
  readonly #source: Source<View>;
  readonly #read: (view: View) => Values;

  /** `read` must return a new object each time. */
  constructor(source: Source<View>, read: (view: View) => Values) {
    this.#source = source;
    this.#read = read;
    this.values = $state(read(source.version.view));
    this.#base = $state.raw(read(source.version.view));
    this.#etag = source.version.etag;
    $effect(() => {
      void source.version;
      untrack(() => this.#clashes().length || this.#rebase());
    });
    confirmLeaving(() => this.#edited().length > 0);
  }

  /** The values that the contest has now. */
  get latest() {
    return this.#read(this.#source.version.view);
  }

  /** The edited fields. */
  get changed() {
    return Object.fromEntries(this.#edited().map((key) => [key, this.values[key]])) as Partial<Values>;
  }

  /** Returns whether the change was saved. Otherwise it throws, or sets `conflicts`. */
  async save(send: (parameters: EditParameters) => Reply) {
    this.conflicts = [];
    try {
      await this.#source.change(send, this.#etag);
    } catch (error) {
      if (!(error instanceof ApiError) || !error.status) throw error;
      if (error.status !== 412) throw new ApiError(`not saved: ${error.message}`, error.status);
      this.conflicts = this.#clashes();
      this.#rebase();
      if (!this.conflicts.length) throw error;
      return false;
    }
    this.reset();
    if (this.#source.warnings.length) news.show("Saved with warnings", "warn");
    else news.show("Saved", "good");
    return true;
  }

  /** Discards the user's edits. */
  reset() {
    [this.values, this.#base, this.#etag, this.conflicts] = [this.latest, this.latest, this.#source.version.etag, []];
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
    [this.#base, this.#etag] = [this.latest, this.#source.version.etag];
  }
}
