/** The clarifications of a contest, and which of them the user has read in this browser. */
import type { ContestContext } from "../contest/context.svelte";
import { api, byId, unwrap, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";
import { Kept } from "../state/kept.svelte";
import { me } from "../state/me.svelte";
import { news } from "../state/news.svelte";

export type Clarification = Schemas["ClarificationView"];

/** A notification shows this many characters. */
const EXCERPT = 140;

/** When it was asked, or last answered. */
const changedAt = (one: Clarification) => one.answeredAt ?? one.at;

/** The oldest first. */
export const answersOf = (one: Clarification) => (one.answer == null ? [] : [...(one.earlierAnswers ?? []), one]);

export class Clarifications {
  /** The latest change first. */
  all = $state.raw<Clarification[]>([]);
  /** Whether the user answers questions. Without accounts, that is whoever plays for no team. */
  readonly isJury = $derived.by(() => this.#context.isStaff && !(me.isOpen && this.#context.team));
  /** The oldest first. */
  readonly unanswered = $derived(this.all.filter((one) => one.answer == null).toReversed());
  readonly unread = $derived.by(() =>
    this.all.filter((one) => one.answer != null && this.#read.value[one.id] !== changedAt(one)),
  );
  readonly list: Reading<void>;
  readonly #context: ContestContext;
  readonly #read: Kept<Record<string, string>>;
  /** What arrived since the list was last requested. The response may not have it. */
  #recent: Clarification[] = [];
  #isLoaded = false;

  constructor(context: ContestContext) {
    this.#context = context;
    this.#read = new Kept(`${me.key}:contest/${context.id}:read`, {});
    const isBefore = $derived(context.view.phase === "before");
    this.list = new Reading(async () => {
      // The start reveals the clarifications about problems.
      void isBefore;
      const recent: Clarification[] = (this.#recent = []);
      const { clarifications } = await unwrap(api.GET("/api/v1/contests/{id}/clarifications", byId(context.id)));
      if (recent !== this.#recent) return;
      this.#replace([...clarifications, ...recent]);
      this.#isLoaded = true;
    });
  }

  refresh() {
    this.list.again();
  }

  take(one: Clarification) {
    this.#recent.push(one);
    this.#replace([...this.all, one]);
  }

  markRead() {
    this.#read.value = Object.fromEntries(
      this.all.filter((one) => one.answer != null).map((one) => [one.id, changedAt(one)]),
    );
  }

  #replace(found: Clarification[]) {
    const known = Object.fromEntries(this.all.map((one) => [one.id, one]));
    const oldestFirst = found.toSorted((a, b) => changedAt(a).localeCompare(changedAt(b)));
    const latest = Object.fromEntries(oldestFirst.map((one) => [one.id, one]));
    this.all = oldestFirst.filter((one) => latest[one.id] === one).toReversed();
    const isNew = (one: Clarification) => {
      const before = known[one.id];
      return !before || changedAt(before) !== changedAt(one);
    };
    const newest = this.#isLoaded && this.all.find((one) => isNew(one) && this.#concernsUser(one));
    if (newest) this.#announce(newest);
  }

  #concernsUser(one: Clarification) {
    // A projector may be signed in as staff.
    if (this.#context.isShow)
      return one.public && one.answer != null && (!one.problem || this.#context.view.phase !== "before");
    return this.isJury === (one.answer == null);
  }

  #announce({ id, question, answer }: Clarification) {
    const kind = answer == null ? "New question" : question == null ? "Announcement" : "Answer from the jury";
    const letters = [...(answer ?? question ?? "")];
    news.announce(id, `${kind}: ${letters.slice(0, EXCERPT).join("")}${letters.length > EXCERPT ? "…" : ""}`, "wait");
  }
}
