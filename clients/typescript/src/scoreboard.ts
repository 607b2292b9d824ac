/** Keeps a scoreboard up to date from its compact messages, and resumes it by its cursor. */
import type { Follower, Message } from "./connection.js";
import type { CompactMessage, CompactRow, ProblemTotals, RankShift, Row, StandingsView, View } from "./types.js";

/** Selects rows. `from` and `to` are positions among the teams that match the filters. */
export interface BoardTopic {
  contestId: string;
  view?: View;
  from?: number;
  to?: number;
  /** The team for `own`. The default is the caller's. */
  team?: string;
  group?: string;
  organization?: string;
  search?: string;
}

/** The selected rows, in order. A row that did not change keeps its identity. */
export type Standings = StandingsView & {
  /** The position of the first row. */
  from: number;
  /** The number of teams that match the filters. */
  teamCount: number;
  totals: ProblemTotals[];
  own?: Row;
};

type Snapshot = Extract<CompactMessage, { kind: "snapshot" }>;
type Delta = Extract<CompactMessage, { kind: "delta" }>;
type Refusal = { code: string; message: string; subscription?: { contestId?: string } };

const EMPTY_CELL = { numJudged: 0, numPenalised: 0, numPending: 0, solved: false, firstToSolve: false };

/** A connection can follow one of these for each contest and view. */
export class Scoreboard implements Follower {
  readonly topic: { contestId: string; view: View };
  #state?: { head: Snapshot; standings: Standings };
  #cursor?: string;

  constructor(
    private readonly selection: BoardTopic,
    private readonly onChange: (standings: Standings) => void,
    private readonly onError?: (error: Refusal) => void,
  ) {
    this.topic = { contestId: selection.contestId, view: selection.view ?? "public" };
  }

  options() {
    return { ...this.selection, compact: true, cursor: this.#cursor };
  }

  hear({ type, payload, seq }: Message) {
    if (type === "error") {
      const error = payload as Refusal;
      if (error.subscription?.contestId === this.topic.contestId) this.onError?.(error);
    }
    const update = payload as CompactMessage;
    if (type !== "standings" || update.contestId !== this.topic.contestId || update.view !== this.topic.view) return;
    if (update.kind === "snapshot") {
      const { standings, from, teamCount, totals } = update;
      const rows = update.rows.map((row) => expanded(update, row));
      this.#state = { head: update, standings: { ...standings, from, teamCount, totals, rows } };
    }
    // Anything before the first snapshot belongs to a subscription that this one replaces.
    if (!this.#state) return;
    const { head, standings } = this.#state;
    if (update.kind === "delta") this.#state.standings = { ...changed(head, standings, update), seq };
    if (update.kind === "own")
      this.#state.standings = { ...standings, own: update.row ? expanded(head, update.row) : undefined };
    else this.#cursor = update.cursor;
    this.onChange(this.#state.standings);
  }
}

function changed(head: Snapshot, before: Standings, delta: Delta): Standings {
  const { removed = [], rows: added = [], shifts = [], teamCount } = delta;
  const gone = new Set([...removed, ...added.map((row) => row.teamId)]);
  const rows = before.rows.filter((row) => !gone.has(row.teamId)).map((row) => shifted(head, row, shifts));
  for (const row of added) rows.splice(row.position - head.from, 0, expanded(head, row));
  const totals = before.totals.map((old) => delta.totals?.find((it) => it.problem === old.problem) ?? old);
  return { ...before, rows, totals, teamCount };
}

function shifted(head: Snapshot, row: Row, shifts: RankShift[]): Row {
  const by = (rank: number, group?: string) =>
    shifts.find((it) => it.group === group && it.from <= rank && rank <= it.to)?.by ?? 0;
  if (!by(row.rank) && !row.groups?.some((it) => by(it.rank, it.name))) return row;
  const groups = row.groups?.map((it) => ({ ...it, rank: it.rank + by(it.rank, it.name) }));
  return withMedal(head, { ...row, rank: row.rank + by(row.rank), ...(groups && { groups }) });
}

function expanded(head: Snapshot, { cells = [], ...rest }: CompactRow): Row {
  const results = new Map(cells.map(({ problem, ...result }) => [problem, result]));
  const problems = head.standings.problems.map(({ id, label }, index) => ({
    problemId: id,
    label,
    ...EMPTY_CELL,
    ...results.get(index),
  }));
  const row: Row & { position?: number } = { ...rest, problems };
  delete row.position;
  return withMedal(head, row);
}

function withMedal({ medals }: Snapshot, row: Row): Row {
  let lastRank = 0;
  const medal = (["gold", "silver", "bronze"] as const).find((it) => row.rank <= (lastRank += medals[it] ?? 0));
  if (medal && !row.status && (row.score ?? row.numSolved) > 0) row.medal = medal;
  else delete row.medal;
  return row;
}
