/** Formats numbers, times and verdicts for display. */
import { me } from "../state/me.svelte";

export const millis = (ms?: number | null) =>
  ms == null ? "" : ms < 1000 ? `${Math.round(ms)} ms` : `${+(ms / 1000).toFixed(2)} s`;

export const bytes = (count?: number | null) =>
  count == null
    ? ""
    : count < 2 ** 30
      ? `${+(count / 2 ** 20).toFixed(1)} MiB`
      : `${+(count / 2 ** 30).toFixed(1)} GiB`;

export function moment(at: string | number): string {
  const date = new Date(at);
  return date.toDateString() === new Date().toDateString()
    ? date.toLocaleTimeString()
    : date.toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
}

/** `2 d 03:04:05` */
export function span(ms: number): string {
  const days = Math.floor(ms / 86_400_000);
  return (days > 0 ? `${days} d ` : "") + new Date(Math.max(0, ms)).toISOString().slice(11, 19);
}

/** `1:02:03` */
export function stopwatch(seconds: number): string {
  return `${Math.floor(seconds / 3600)}:${new Date(1000 * seconds).toISOString().slice(14, 19)}`;
}

/** `5h`, `1h30m` or `45s`, which is also how the server accepts lengths. */
export function length(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const parts = { h: Math.floor(seconds / 3600), m: Math.floor(seconds / 60) % 60, s: seconds % 60 };
  return Object.entries(parts).reduce((text, [unit, value]) => (value ? text + value + unit : text), "") || "0s";
}

export const dateAndTime = (at: string | number) =>
  new Date(at).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });

export const period = (from: string, until: string) =>
  new Intl.DateTimeFormat([], { dateStyle: "medium", timeStyle: "short" }).formatRange(new Date(from), new Date(until));

export const points = (score?: number | null) => `${+(score ?? 0).toFixed(2)}`;

/** Compares names in the order of the user's language. */
export const collate = new Intl.Collator(undefined, { numeric: true }).compare;

export const count = (n: number, one: string, many = `${one}s`) =>
  `${n < 10_000 ? n : n.toLocaleString("en")} ${n === 1 ? one : many}`;

export const VERDICTS: Record<string, string> = {
  AC: "Accepted",
  WA: "Wrong answer",
  TLE: "Time limit",
  MLE: "Memory limit",
  OLE: "Output limit",
  RTE: "Run-time error",
  CE: "Compile error",
  JE: "Judge error",
};

export interface Judged {
  status?: string;
  verdict?: string | null;
  score?: number | null;
  maxScore?: number | null;
  solved?: boolean | null;
  partial?: boolean;
  samplesOnly?: boolean;
  message?: string | null;
  cancelled?: object | null;
  ignored?: boolean;
  overridden?: boolean;
  contest?: string | null;
}

/** Names a testcase by its number, which everybody sees. Only some may see the name of its file. */
export const testcaseName = ({ ordinal, testcase }: { ordinal: number; testcase: string }) =>
  `${testcase.startsWith("sample/") ? "Sample" : "Testcase"} ${ordinal}`;

/** Names a subtask by its number, which everybody sees, and adds a name that says more. */
export function subtaskName({ name }: { name: string }, index: number) {
  const own = name.replace(/^\d\d-/, "");
  const isNumber = Number(/^(?:subtask|group)?[ _-]?(\d+)$/i.exec(own)?.[1]) === index + 1;
  return isNumber ? `Subtask ${index + 1}` : `Subtask ${index + 1} (${own})`;
}

/** Whether a submission has some points, in a contest that counts only solutions. */
export function isRejectedTry({ verdict, solved, samplesOnly, maxScore, contest }: Judged) {
  const rules = contest && me.contest?.id === contest ? me.contest : undefined;
  // A partial score can solve a problem under version 1 of the rules, and up to version 4 if it
  // has no full score.
  const firstStrictVersion = maxScore == null ? 5 : 2;
  const isStrict = rules?.scoring === "icpc" && rules.scoringVersion >= firstStrictVersion;
  return verdict === "AC" && solved === false && !samplesOnly && isStrict;
}

/** Formats a score like "33.33 / 100". Rounding never makes it look full or zero. */
export function scoreText(score: number, maxScore?: number | null) {
  if (maxScore == null) return `score ${+score.toFixed(4)}`;
  const distance = Math.min(score, maxScore - score);
  const digits = distance > 1e-9 && distance < 0.01 ? 6 : 2;
  return `${+score.toFixed(digits)} / ${+maxScore.toFixed(digits)}`;
}

export function verdictOf(judged: Judged) {
  const { status, verdict, score, solved, cancelled, ignored } = judged;
  if (cancelled) return { text: "Cancelled", tone: "warn" };
  if (!verdict) return { text: status === "judging" ? "Judging…" : "Waiting…", tone: "wait" };
  if (verdict === "OK") return { text: "✓ Finished", tone: "good" };
  if (verdict === "AC" && judged.samplesOnly) return { text: "✓ Samples passed", tone: "good" };
  // A submission has `solved`, and a single testcase has `partial`.
  const isPartial = verdict === "AC" && (solved === false || judged.partial);
  const isRejected = isRejectedTry(judged);
  // Without a full score, nothing says that a score is only a part.
  const scoredWord = solved === false && judged.maxScore == null ? "Valid" : "Partly correct";
  const partialWord = isRejected ? "Rejected" : score === 0 ? "No points" : scoredWord;
  const word = isPartial ? partialWord : (VERDICTS[verdict] ?? verdict);
  const name = score == null ? word : `${word}, ${scoreText(score, judged.maxScore)}`;
  if (ignored) return { text: `Ignored (${name})`, tone: "warn" };
  if (isPartial)
    return isRejected || score === 0 ? { text: `✗ ${name}`, tone: "bad" } : { text: `◐ ${name}`, tone: "warn" };
  return verdict === "AC"
    ? { text: `✓ ${name}`, tone: "good" }
    : { text: `✗ ${name}`, tone: ["CE", "JE"].includes(verdict) ? "warn" : "bad" };
}

export function subtaskTone({ score, maxScore, message }: Judged) {
  if (!score) return maxScore === 0 ? "" : "bad";
  return message || score < (maxScore ?? 0) ? "warn" : "good";
}
