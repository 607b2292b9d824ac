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

export function complaints(output: string): Complaint[] {
  const lines = output.split("\n", 500).map((line) => line.slice(0, 400));
  const says = (line = "") => /error|warning|exception/i.test(line);
  return lines.flatMap((text, at) => {
    const place = PLACES.map((pattern) => pattern.exec(text)?.groups).find(Boolean);
    if (
      !place ||
      /^(\/(usr|opt|rustc|lib)\/|<)/.test(place.file ?? "") ||
      /: note:|^\s*\d* \||^\s+at |from \S+[:,]$/.test(text)
    )
      return [];
    const isBare = /^\s*File "|:\d+$/.test(text);
    const message = (/^\s*-->/.test(text) ? lines[at - 1] : isBare ? lines.slice(at + 1).find(says) : text) ?? text;
    return { line: Number(place.line), severity: /\bwarning\b/i.test(message) ? "warning" : "error", message };
  });
}
