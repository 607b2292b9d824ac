/** The rows of a scoreboard: live, or as they were at a past moment. */
import type { ContestContext } from "../contest/context.svelte";
import { api, unwrap, type Schemas } from "../server/api";
import { live } from "../server/live.svelte";
import type { Message } from "../server/messages";
import { Reading } from "../server/requests.svelte";
import { merged, type Row } from "./rows";

export class Standings {
  /** The last snapshot. Its rows are out of date. */
  snapshot = $state.raw<Schemas["StandingsView"]>();
  readonly past: Reading<Row[] | undefined>;
  #rows = $state.raw<Row[]>([]);

  /** `at` returns the past moment to show, if any. */
  constructor(id: string, view: () => Schemas["View"], at: () => string | undefined) {
    const hear = ({ type, payload }: Message) => {
      if (type !== "scoreboard") return;
      const board = payload.kind === "snapshot" ? payload.standings : payload;
      if (board.contestId !== id || board.view !== view()) return;
      if (payload.kind === "snapshot") this.snapshot = payload.standings;
      this.#rows = merged(this.#rows, board.rows, payload.kind === "snapshot");
    };
    // Every subscription starts with a snapshot, because the contest may have changed meanwhile.
    $effect(() => live.follow({ topic: { contestId: id, view: view() }, hear }));
    this.past = new Reading(async () => {
      if (!at()) return undefined;
      void this.snapshot;
      const params = { path: { id }, query: { view: view(), at: at() } };
      return merged([], (await unwrap(api.GET("/api/v1/contests/{id}/scoreboard", { params }))).rows, true);
    });
  }

  get rows() {
    return this.past.value ?? this.#rows;
  }
}

/** Adds a team's own frozen results to its row. The rank stays that of the frozen scoreboard. */
export function withOwnResults(row: Row, { own }: ContestContext): Row {
  if (own.row?.teamId !== row.teamId || !row.problems.some((cell) => cell.numPending)) return row;
  const problems = row.problems.map((cell) => {
    const known = own.cell(cell.problemId);
    return known && known.numJudged > cell.numJudged ? { ...known, isPrivate: true } : cell;
  });
  return { ...row, ...own.row, problems };
}
