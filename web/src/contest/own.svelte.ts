/** The submissions and results of the user's team. It is notified of its verdicts on every page. */
import { count, verdictOf } from "../parts/format";
import { api, unwrap, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";
import { me } from "../state/me.svelte";
import { news } from "../state/news.svelte";
import { Lines } from "../submissions/lines.svelte";
import type { ContestContext } from "./context.svelte";

/** A problem's page lists all earlier tries. Rate limits keep a real team far below this number. */
const MAX_LINES = 2000;
/** Milliseconds before a row that lacks a known verdict is requested again. */
const RETRY_DELAY = 2000;

export class OwnResults {
  readonly lines: Lines;
  /** The team's cells and totals, including frozen results. */
  readonly row: Schemas["OwnRow"] | undefined;
  readonly #reading: Reading<Schemas["OwnRow"] | undefined>;

  constructor(context: ContestContext) {
    const announce = (line: Schemas["SubmissionLine"]) => {
      const { text, tone } = verdictOf(line);
      // All staff submit as one team, but each hears only of their own submissions.
      if (!context.isShow && (context.team || line.user === me.name))
        news.announce(line.id, `${context.listed(line.problem)?.label ?? line.problem}: ${text}`, tone);
    };
    this.lines = new Lines(
      () => (context.sender ? { contest: context.id, team: context.sender } : undefined),
      announce,
      MAX_LINES,
    );
    this.#reading = new Reading(async () => {
      // The row changes with the contest's settings and the team's submissions.
      void [context.view, this.lines.all];
      if (!context.sender || !this.lines.isRead) return undefined;
      const path = { id: context.id, team: context.sender };
      return unwrap(api.GET("/api/v1/contests/{id}/teams/{team}/row", { params: { path } }));
    });
    this.row = $derived(this.#reading.value);
    // Behind a load balancer, the row may come from a gateway that has not seen the verdict yet.
    $effect(() => {
      const isWaiting = (problem: string) =>
        this.lines.all.some((line) => line.problem === problem && (!line.verdict || line.verdict === "JE"));
      if (!this.row?.problems.some((cell) => cell.numPending && !isWaiting(cell.problemId))) return;
      const timer = setTimeout(() => this.refresh(), RETRY_DELAY);
      return () => clearTimeout(timer);
    });
  }

  refresh() {
    this.#reading.again();
  }

  /** Says how many tries are left, if they are limited. */
  triesLeft(problem: string) {
    const left = this.row?.triesLeft?.[problem];
    return typeof left === "number" ? `${count(left, "try", "tries")} left` : undefined;
  }

  cell(problem: string) {
    return this.row?.problems.find((cell) => cell.problemId === problem);
  }
}

/** Describes how far a team has got with a problem. */
export function stateOf(cell?: Schemas["Cell"]) {
  if (cell?.solved) return { tone: "good", mark: "✓", text: "Solved" };
  if (cell?.numPending) return { tone: "wait", mark: "?", text: "Pending" };
  if (cell?.score) return { tone: "warn", mark: "◐", text: "Partly solved" };
  return cell?.numJudged ? { tone: "bad", mark: "✗", text: "Tried" } : undefined;
}
