/**
 * Finds what to mark in a rejected output. The verdict is the server's; this only guides the eye.
 */
import { JSON_TOKEN } from "../problem/arguments";

/** The start and the end of a part of a text. It is empty where the text ends too early. */
export type Span = [number, number];
type Token = RegExpExecArray;

/** No more than this is shown. */
const MAX_CHARACTERS = 100_000;

/** Such a difference is probably within the problem's tolerance. */
const isRounding = (a = "", b = "") =>
  Boolean(a && b) &&
  (a + b).includes(".") &&
  Math.abs(Number(a) - Number(b)) <= 1e-6 * Math.max(1, Math.abs(Number(b)));

const spanOf = (token: Token): Span => [token.index, token.index + token[0].length];
const endOf = (text: string): Span => [text.trimEnd().length, text.trimEnd().length];

/** Returns the first value that `others` lacks, whatever the order. */
function surplus(tokens: Token[], others: Token[]) {
  const counts = new Map<string, number>();
  for (const [text] of others) counts.set(text, (counts.get(text) ?? 0) + 1);
  const found = tokens.find(([text]) => {
    const left = counts.get(text) ?? 0;
    counts.set(text, left - 1);
    return left <= 0 && !"[],".includes(text);
  });
  return found && spanOf(found);
}

/** Returns the first difference, in the actual and in the expected text. */
export function firstDifference(
  actual: string,
  expected: string,
  { isJson = false, isUnordered = false, isCut = false },
): (Span | undefined)[] {
  const tokensOf = (text: string) => [...text.slice(0, MAX_CHARACTERS).matchAll(isJson ? JSON_TOKEN : /\S+/g)];
  const [ours, theirs] = [tokensOf(actual), tokensOf(expected)];
  const isPartial = isCut || Math.max(actual.length, expected.length) > MAX_CHARACTERS;
  if (isUnordered) return isPartial ? [] : [surplus(ours, theirs), surplus(theirs, ours)];
  const length = isPartial ? Math.min(ours.length, theirs.length) - 1 : Math.max(ours.length, theirs.length);
  const differing = Array.from({ length }, (_, at) => [ours[at], theirs[at]]).filter(([a, b]) => a?.[0] !== b?.[0]);
  const pair = differing.find(([a, b]) => !isRounding(a?.[0], b?.[0])) ?? differing[0];
  if (pair) return [pair[0] ? spanOf(pair[0]) : endOf(actual), pair[1] ? spanOf(pair[1]) : endOf(expected)];
  if (isJson || isPartial || actual === expected) return [];
  // Only the white space differs.
  let at = 0;
  while (actual[at] === expected[at]) at++;
  return [actual, expected].map((text) => [at, Math.min(text.length, at + 1)]);
}
