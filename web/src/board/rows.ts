/**
 * Merges scoreboard updates. Unchanged objects keep their identity, so they are not rendered again.
 */
import type { Schemas } from "../server/api";

export type Row = Schemas["Row"];
export type Cell = Schemas["Cell"];

const isSame = (a: Cell, b?: Cell): b is Cell => (Object.keys(a) as (keyof Cell)[]).every((key) => a[key] === b?.[key]);

function sparing(row: Row, before?: Row): Row {
  const problems = row.problems.map((cell, at) => {
    const old = before?.problems[at];
    return isSame(cell, old) ? old : cell;
  });
  const isUntouched =
    before?.problems.length === problems.length && problems.every((cell, at) => cell === before.problems[at]);
  return { ...row, problems: isUntouched ? before.problems : problems };
}

const byTeam = (rows: Row[]) => new Map(rows.map((row) => [row.teamId, row]));

/** With `isWhole`, teams that are not in `changed` are removed. */
export function merged(rows: Row[], changed: Row[], isWhole: boolean): Row[] {
  const before = byTeam(rows);
  const after = byTeam([...(isWhole ? [] : rows), ...changed.map((row) => sparing(row, before.get(row.teamId)))]);
  return [...after.values()].sort(
    (a, b) => a.rank - b.rank || Number(a.teamName > b.teamName) - Number(a.teamName < b.teamName),
  );
}

const plain = (text: string) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

export const fits = (row: Row, search: string, organization: string) =>
  (!organization || row.organization === organization) &&
  (!search || plain(`${row.teamName} ${row.organization ?? ""}`).includes(plain(search.trim())));
