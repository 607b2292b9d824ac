const linesOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => line.trim().replace(/\s+/g, " "));

/** Returns the index of the first line that differs by more than whitespace. */
export function firstDifference(output: string, expected: string): number | undefined {
  const [ours, theirs] = [linesOf(output), linesOf(expected)];
  const at = (ours.length > theirs.length ? ours : theirs).findIndex((_, at) => ours[at] !== theirs[at]);
  return at < 0 ? undefined : at;
}
