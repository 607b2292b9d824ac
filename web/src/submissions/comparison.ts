/** Compares two versions of a source file line by line. */
import { diffArrays } from "diff";

/** The indexes of a line. A removed line has no `after`, and an added one no `before`. */
export interface Change {
  before?: number;
  after?: number;
}

/** The time grows with the square of the changed lines. Beyond this many, every line counts as changed. */
const MAX_CHANGES = 2000;
/** The number of unchanged lines that are shown around a change. */
const CONTEXT = 3;

export const isChanged = ({ before, after }: Change) => before === undefined || after === undefined;

export const linesOf = (text: string) => (text ? text.replace(/\r?\n$/, "").split(/\r?\n/) : []);

/** Returns every line of both versions, in the order of a unified diff. */
export function compare(old: string[], now: string[]): Change[] {
  const parts = diffArrays(old, now, { maxEditLength: MAX_CHANGES });
  if (!parts) return [...old.map((_, before) => ({ before })), ...now.map((_, after) => ({ after }))];
  let [before, after] = [0, 0];
  return parts.flatMap(({ value, added, removed }) =>
    value.map(() => ({ before: added ? undefined : before++, after: removed ? undefined : after++ })),
  );
}

/** Replaces each stretch of unchanged lines that is far from a change by its length. */
export function folded(changes: Change[]): (Change | number)[] {
  const rows: (Change | number)[] = [];
  changes.forEach((change, at) => {
    const last = rows.at(-1);
    if (changes.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(isChanged)) rows.push(change);
    else if (typeof last === "number") rows[rows.length - 1] = last + 1;
    else rows.push(1);
  });
  return rows;
}
