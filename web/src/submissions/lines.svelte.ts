/**
 * A live list of submissions. It is fetched each time its subscription is confirmed, and then
 * updated from events.
 */
import { untrack } from "svelte";
import { api, isRetryable, sentence, unwrap, type Schemas } from "../server/api";
import { live } from "../server/live.svelte";

type Line = Schemas["SubmissionLine"];
export interface Filter {
  contest: string;
  team?: string;
  problem?: string;
  verdict?: string;
  solved?: boolean;
  language?: string;
  status?: Line["status"];
}

const PAGE = 50;
const STEPS = ["queued", "judging", "done"];

const fits = (line: Line, filter: Filter) =>
  Object.entries(filter).every(([key, value]) => (value ?? "") === "" || line[key as keyof Filter] === value);
const resultOf = ({ verdict, score, ignored }: Line) => `${verdict} ${score} ${ignored}`;

export class Lines {
  /** Newest first. */
  all = $state.raw<Line[]>([]);
  error = $state("");
  isRead = $state(false);
  hasMore = $state(false);
  #wanted = PAGE;
  #filter?: Filter;
  #judged?: (line: Line) => void;
  /** The events since the latest request began, which may be newer than its response. */
  #heard?: Line[];

  /**
   * `judged` is called for each new or changed verdict, also if it arrived while disconnected.
   * `wanted` is the number of lines to start with.
   */
  constructor(filter: () => Filter | undefined, judged?: (line: Line) => void, wanted = PAGE) {
    this.#judged = judged;
    $effect(() => {
      const asked = (this.#filter = filter());
      untrack(() => ([this.all, this.isRead, this.#wanted] = [[], false, wanted]));
      if (!asked) return;
      const end = live.follow(
        {
          topic: { contestId: asked.contest, submissions: true },
          subscribed: () => this.#read(asked),
          hear: ({ type, payload }) => type === "submission_changed" && this.#hear(payload, asked),
        },
        { every: 3000, read: () => this.#read(asked) },
      );
      return () => {
        this.#filter = undefined;
        end();
      };
    });
  }

  more() {
    this.#wanted += PAGE;
    if (this.#filter) void this.#read(this.#filter);
  }

  #hear(line: Line, filter: Filter) {
    if (line.contest !== filter.contest) return;
    this.#heard?.push(line);
    if (!fits(line, filter) && !this.all.some(({ id }) => id === line.id)) return;
    this.#take([...this.all, line], filter);
    // Lines leave the list when their status or verdict changes. Older ones then take their place.
    if (this.hasMore && !this.#heard && this.all.length < this.#wanted / 2) void this.#read(filter);
  }

  async #read(filter: Filter) {
    const heard: Line[] = (this.#heard = []);
    try {
      let cursor: string | undefined;
      const found: Line[] = [];
      do {
        const query = { ...filter, cursor, limit: Math.min(200, this.#wanted - found.length) };
        const page = await unwrap(api.GET("/api/v1/submissions", { params: { query } }));
        found.push(...page.submissions);
        cursor = page.nextCursor ?? undefined;
      } while (cursor && found.length < this.#wanted);
      if (filter !== this.#filter || heard !== this.#heard) return;
      [this.hasMore, this.#heard] = [Boolean(cursor), undefined];
      this.#take([...found, ...heard], filter);
      [this.isRead, this.error] = [true, ""];
    } catch (error) {
      if (heard !== this.#heard) return;
      [this.error, this.#heard] = [sentence(error), undefined];
      if (isRetryable(error) && !live.isPolling) setTimeout(() => filter === this.#filter && this.#read(filter), 3000);
    }
  }

  /** Replaces the list. The last line about a submission counts, unless it is a step back. */
  #take(lines: Line[], filter: Filter) {
    const known = Object.fromEntries(this.all.map((line) => [line.id, line]));
    const latest: Record<string, Line> = {};
    for (const line of lines)
      if (STEPS.indexOf(line.status) >= STEPS.indexOf(latest[line.id]?.status ?? "")) latest[line.id] = line;
    const all = Object.values(latest).filter((line) => fits(line, filter));
    for (const line of all.filter((line) => line.status === "done")) {
      const before = known[line.id];
      const isNew = this.isRead && line.receivedAt > (this.all[0]?.receivedAt ?? "");
      if (before ? resultOf(before) !== resultOf(line) : isNew) this.#judged?.(line);
    }
    all.sort((a, b) => b.receivedAt.localeCompare(a.receivedAt));
    this.hasMore ||= all.length > this.#wanted;
    this.all = all.slice(0, this.#wanted);
  }
}
