/** The types and columns of scoreboard rows. */
import { collate, points, stopwatch } from "../parts/format";
import type { Schemas } from "../server/api";

export type Row = Schemas["Row"];
/** `isPrivate` marks a frozen result that only its own team sees. */
export type Cell = Schemas["Cell"] & { isPrivate?: boolean };

export const isSame = (a: Cell, b?: Cell): b is Cell =>
  (Object.keys({ ...a, ...b }) as (keyof Cell)[]).every((key) => a[key] === b?.[key]);

/** Orders the teams of each rank by name in the user's language. It needs all rows of the board. */
export function collated(rows: Row[]) {
  const tierOf = (row: Row) => (row.virtual ? 2 : Number(Boolean(row.status)));
  return rows.toSorted((a, b) => tierOf(a) - tierOf(b) || a.rank - b.rank || collate(a.teamName, b.teamName));
}

/** Returns the heads of the columns between a team and its problems. */
export const headsOf = (scoring: Schemas["Scoring"]) =>
  scoring === "icpc" ? ["Solved", "Penalty"] : scoring === "atcoder" ? ["Score", "Time"] : ["Score"];

const isAbsent = (row: Row) => !row.score && row.problems.every((cell) => !cell.numJudged && !cell.numPending);

/** Returns a row's figures for those columns. A team that submitted nothing has no score. */
export function figuresOf(row: Row) {
  if (row.score == null) return [`${row.numSolved}`, `${row.totalTime}`];
  const figures = [points(row.score), ...(row.totalSeconds == null ? [] : [stopwatch(row.totalSeconds)])];
  return isAbsent(row) ? figures.map(() => "–") : figures;
}
