const linesOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => line.trim().replace(/\s+/g, " "));

/** The first line, from 0, in which two outputs differ by more than blanks. */
export function firstDifference(output: string, expected: string): number | undefined {
  const [ours, theirs] = [linesOf(output), linesOf(expected)];
  const at = (ours.length > theirs.length ? ours : theirs).findIndex((_, at) => ours[at] !== theirs[at]);
  return at < 0 ? undefined : at;
}
