/** Extracts error and warning locations from compiler and interpreter output. */
export interface Complaint {
  line: number;
  severity: "error" | "warning";
  message: string;
}

const PLACES = [
  // Python
  /File "(?<file>[^"]+)", line (?<line>\d+)/,
  // GCC, Clang, Go, Java, Kotlin, Rust, Haskell, Node.js; with a bracket C#, D, Pascal, TypeScript
  /(?<file>[\w./+-]+\.\w+)[:(](?<line>\d+)/,
  // Bash, Perl, PHP
  /(?<file>[\w./+-]+\.\w+):? (?:on )?line (?<line>\d+)/,
];

/** The files of libraries, and of the driver that calls a function. */
const FOREIGN_FILE = /^(\/(usr|opt|rustc|lib)\/|<|(java|jdk)\.\w+\/)|(gavel|driver)[^/]*$/i;
/** Notes, quoted source, chains of includes, and stack frames in a standard library. */
const NO_COMPLAINT = /: note:|^\s*\d* \||from \S+[:,]$|^\s+at (java|jdk|kotlin|scala)\./;
const STACK_FRAME = /^\s+(at |\S+\.go:\d+)/;
/** Of a longer output, this many lines are read at each end. */
const MAX_LINES = 250;

const namesError = (line: string) =>
  /^\S*(error|exception)|^\S.*\b(error|warning|exception|assertion)\b|^panic:|^terminate /i.test(line);

function linesOf(output: string) {
  const lines = output.split("\n");
  lines.splice(MAX_LINES, lines.length - 2 * MAX_LINES);
  return lines.map((line) => line.slice(0, 400));
}

/** Returns the message that belongs to the location in one of the lines. */
function messageAt(lines: string[], at: number, text: string) {
  if (/^\s*-->/.test(text)) return lines[at - 1];
  if (/ panicked at .*:$/.test(text)) return lines[at + 1];
  if (STACK_FRAME.test(text)) return lines.slice(0, at).findLast(namesError);
  if (/^\s*File "/.test(text)) return lines.slice(at + 1).find((line) => /^\w/.test(line));
  return /:\d+$/.test(text) ? lines.slice(at + 1).find(namesError) : text;
}

export function complaints(output: string, language = ""): Complaint[] {
  const lines = linesOf(output);
  const all = lines.flatMap((text, at): Complaint | [] => {
    const place = PLACES.map((pattern) => pattern.exec(text)?.groups).find(Boolean);
    if (!place || FOREIGN_FILE.test(place.file ?? "") || NO_COMPLAINT.test(text)) return [];
    // TypeScript's stack traces have the lines of the generated code.
    if (language.startsWith("typescript") && place.file?.endsWith(".js")) return [];
    const message = messageAt(lines, at, text) ?? text;
    return { line: Number(place.line), severity: /\bwarning\b/i.test(message) ? "warning" : "error", message };
  });
  // Python prints the innermost call last.
  if (/^\s*File "/m.test(output)) all.reverse();
  return all.filter(
    (one, at) => at === all.findIndex(({ line, message }) => line === one.line && message === one.message),
  );
}

/** Returns the error to read first. */
export function firstError(output: string, language?: string): Partial<Complaint> {
  const found = complaints(output, language).find(({ severity }) => severity === "error");
  const message = found?.message ?? linesOf(output).findLast(namesError);
  return { ...found, message: message?.replace(/^\S+\.\w+[:(][\d:,)]+\s*|^Exception in thread "\w+" /, "") };
}
