/** The clarifications of a contest, and which of them the user has read in this browser. */
import type { paths } from "../../generated/api";
import type { ContestContext } from "../contest/context.svelte";
import { awaitsStarts } from "../contest/phase";
import { api, unwrap, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";
import { Kept } from "../state/kept.svelte";
import { me } from "../state/me.svelte";
import { news } from "../state/news.svelte";

export type Clarification = Schemas["ClarificationView"];
type Query = paths["/api/v1/contests/{id}/clarifications"]["get"]["parameters"]["query"];

/** A notification shows this many characters. */
const EXCERPT = 140;

/** Staff load this many at a time. Others see only what the jury wrote, and their own questions. */
export const PAGE = 50;
const MAX_UNANSWERED = 200;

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
  /** The number of pages to load, and the problem that they are about. */
  readonly wanted = $state<{ pages: number; problem?: string }>({ pages: 1 });
  hasMore = $state(false);
  /** The number of unanswered questions that were not loaded. */
  #backlog = $state(0);
  readonly waiting = $derived(this.unanswered.length + this.#backlog);
  readonly list: Reading<void>;
  readonly #context: ContestContext;
  readonly #read: Kept<Record<string, string>>;
  /** What arrived since the list was last requested. The response may not have it. */
  #recent: Clarification[] = [];
  #isLoaded = false;

  constructor(context: ContestContext) {
    this.#context = context;
    this.#read = new Kept(`${me.key}:contest/${context.id}:read`, {});
    const isBefore = $derived(context.view.phase === "before" || !context.view.seesProblems);
    this.list = new Reading(async () => {
      // The start reveals the clarifications about problems.
      void isBefore;
      const recent: Clarification[] = (this.#recent = []);
      const { found, hasMore, backlog } = await this.#load();
      if (recent !== this.#recent) return;
      [this.hasMore, this.#backlog] = [hasMore, backlog];
      this.#replace([...found, ...recent]);
      this.#isLoaded = true;
    });
  }

  refresh() {
    this.list.again();
  }

  take(one: Clarification) {
    this.#recent.push(one);
    this.#replace([...this.all, one]);
    if (this.#backlog && one.answer != null) this.refresh();
  }

  markRead() {
    this.#read.value = Object.fromEntries(
      this.all.filter((one) => one.answer != null).map((one) => [one.id, changedAt(one)]),
    );
  }

  markOneRead(one: Clarification) {
    this.#read.value = { ...this.#read.value, [one.id]: changedAt(one) };
  }

  async #load() {
    const read = (query: Query) =>
      unwrap(api.GET("/api/v1/contests/{id}/clarifications", { params: { path: { id: this.#context.id }, query } }));
    if (!this.#context.isStaff) return { found: (await read({})).clarifications, hasMore: false, backlog: 0 };
    const { pages, problem } = this.wanted;
    const { clarifications: found, unansweredCount = 0 } = await read({ unanswered: true, limit: MAX_UNANSWERED });
    const backlog = Math.max(0, unansweredCount - found.length);
    let cursor: string | undefined;
    for (let number = 0; number < pages && (!number || cursor); number++) {
      const page = await read({ problem, limit: PAGE, cursor });
      found.push(...page.clarifications);
      cursor = page.nextCursor ?? undefined;
    }
    return { found, hasMore: Boolean(cursor), backlog };
  }

  #replace(found: Clarification[]) {
    const known = Object.fromEntries(this.all.map((one) => [one.id, one]));
    const lastKnown = this.all[0] ? changedAt(this.all[0]) : "";
    const oldestFirst = found.toSorted((a, b) => changedAt(a).localeCompare(changedAt(b)));
    const latest = Object.fromEntries(oldestFirst.map((one) => [one.id, one]));
    this.all = oldestFirst.filter((one) => latest[one.id] === one).toReversed();
    const isNew = (one: Clarification) => {
      const before = known[one.id];
      // Staff also load older pages.
      if (this.#context.isStaff && !this.#recent.includes(one) && changedAt(one) < lastKnown) return false;
      return !before || changedAt(before) !== changedAt(one);
    };
    const newest = this.#isLoaded && this.all.find((one) => isNew(one) && this.#concernsUser(one));
    if (newest) this.#announce(newest);
  }

  #concernsUser(one: Clarification) {
    // A projector may be signed in as staff.
    if (this.#context.isShow) {
      const { view } = this.#context;
      const isEarly = view.phase === "before" ? one.problem : awaitsStarts(view) && (one.problem || !one.beforeStart);
      return one.public && one.answer != null && !isEarly;
    }
    return this.isJury === (one.answer == null);
  }

  #announce({ id, question, answer }: Clarification) {
    const kind = answer == null ? "New question" : question == null ? "Announcement" : "Answer from the jury";
    const letters = [...(answer ?? question ?? "")];
    news.announce(id, `${kind}: ${letters.slice(0, EXCERPT).join("")}${letters.length > EXCERPT ? "…" : ""}`, "wait");
  }
}
