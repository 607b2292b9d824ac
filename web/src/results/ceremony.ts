/** Turns the server's steps into scenes, one for each key press, and computes their rows. */
import type { Row } from "../board/rows";
import type { Schemas } from "../server/api";

export type Plan = Schemas["ResolverView"];

export interface Scene {
  /** How many of the steps have been taken. */
  taken: number;
  /** The rows from this index on have their final place. */
  settled: number;
  /** The index of the row to keep in sight. */
  anchor: number;
  /** The index of the highlighted row. */
  focus?: number;
  /** The index of the highlighted cell. */
  problem?: number;
  /** The awards to present to the highlighted team. */
  awards?: string[];
}

function citationsByTeam({ awards }: Plan) {
  const all = new Map<string, string[]>();
  for (const { citation, teamIds } of awards) for (const id of teamIds) all.set(id, [...(all.get(id) ?? []), citation]);
  return all;
}

export function scenesOf(plan: Plan): Scene[] {
  const { steps, finalRows } = plan;
  const citations = citationsByTeam(plan);
  // Under some rules a team can fall, so a place is final only when no later step reaches it.
  const reach = steps.map(({ from, to }) => Math.max(from, to));
  for (let at = reach.length - 2; at >= 0; at--) reach[at] = Math.max(reach[at] ?? 0, reach[at + 1] ?? 0);
  let settled = finalRows.length;
  const scenes: Scene[] = [{ taken: 0, settled, anchor: settled - 1 }];
  for (let taken = 0; taken <= steps.length; taken++) {
    while (settled - 1 > (reach[taken] ?? -1)) {
      settled -= 1;
      const scene = { taken, settled, anchor: settled, focus: settled };
      const awards = citations.get(finalRows[settled]?.teamId ?? "");
      scenes.push(scene, ...(awards ? [{ ...scene, awards }] : []));
    }
    const step = steps[taken];
    if (!step) break;
    const scene = { settled, anchor: step.from, problem: step.problem };
    scenes.push({ ...scene, taken, focus: step.from }, { ...scene, taken: taken + 1, focus: step.to });
  }
  return [...scenes, { taken: steps.length, settled: 0, anchor: 0 }];
}

interface Line {
  row: Row;
  tieKey?: number;
}

/** Returns a function that gives the rows of a scene. It takes or undoes only the steps between. */
export function replayer({ frozenRows, tieKeys, steps, finalRows }: Plan) {
  const last = new Map(finalRows.map((row) => [row.teamId, row]));
  const lines: Line[] = frozenRows.map((row, at) => ({ row, tieKey: tieKeys[at] }));
  const undo: { from: number; to: number; line: Line }[] = [];

  function take({ from, to, problem, tieKey, ...totals }: Schemas["ResolverStep"]) {
    const [line] = lines.splice(from, 1);
    if (!line) return;
    const revealed = last.get(line.row.teamId)?.problems[problem];
    const problems = line.row.problems.map((cell, at) => (at === problem && revealed) || cell);
    lines.splice(to, 0, { row: { ...line.row, ...totals, problems }, tieKey });
    undo.push({ from, to, line });
  }

  return ({ taken, settled }: Scene): Row[] => {
    for (const { from, to, line } of undo.splice(taken).reverse()) {
      lines.splice(to, 1);
      lines.splice(from, 0, line);
    }
    steps.slice(undo.length, taken).forEach(take);
    let rank = 0;
    return lines.map(({ row, tieKey }, at) => {
      if (tieKey !== lines[at - 1]?.tieKey) rank = at + 1;
      // A settled team can still be tied with one above it that has results to reveal.
      const final = at >= settled ? last.get(row.teamId) : undefined;
      // Where the last submission counts, it can also have gained a first solve.
      return final ?? { ...row, rank, medal: undefined };
    });
  };
}
