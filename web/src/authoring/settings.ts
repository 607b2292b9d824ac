/** The settings of a problem as a form holds them, and their conversion from and to the API. */
import type { Schemas } from "../server/api";

const MIB = 2 ** 20;

export interface Group {
  /** Identifies the group while its name is edited. */
  key: string;
  name: string;
  points: number;
  scoring: Schemas["GroupScoring"];
}

let newGroups = 0;
export const newGroup = (): Group => ({ key: `new ${++newGroups}`, name: "", points: 100, scoring: "all" });

export interface StatementFile {
  name: string;
  /** Absent if the server has it. */
  contentBase64?: string;
}

/** An empty field means the server's default, or the value in an uploaded package. */
export interface Settings {
  name: string;
  timeLimitMs: number | null;
  memoryMib: number | null;
  outputMib: number | null;
  inputFile: string;
  outputFile: string;
  forkServer: boolean;
  statement: string;
  /** The statements in other languages, by their codes. */
  translations: Record<string, string>;
  images: StatementFile[];
  pdf: StatementFile | undefined;
  comparison: Schemas["Comparison"] | "checker" | "";
  tolerance: number | null;
  ignoreCase: boolean;
  /** An empty source keeps the current checker. */
  checker: Schemas["Checker"];
  signature: Schemas["FunctionSignature"] | undefined;
  groups: Group[];
  /** A change replaces all reference solutions. */
  solutions: Schemas["Solution"][];
}

type ChangedFields = { [Key in keyof Schemas["ProblemBody"]]: NonNullable<Schemas["ProblemBody"][Key]> };

export const LABELS: Record<keyof Settings, string> = {
  name: "Name",
  timeLimitMs: "Time limit (ms)",
  memoryMib: "Memory limit (MiB)",
  outputMib: "Output limit (MiB)",
  inputFile: "Input file",
  outputFile: "Output file",
  forkServer: "Start Python once for all testcases in contests too, which judges faster",
  statement: "Statement (Markdown)",
  translations: "Statements in other languages",
  images: "Images of the statement",
  pdf: "Statement (PDF)",
  comparison: "Comparison",
  tolerance: "Tolerance",
  ignoreCase: "Ignore letter case",
  checker: "Checker",
  signature: "Signature",
  groups: "Subtasks",
  solutions: "Reference solutions",
};

const FIELDS = Object.keys(LABELS) as (keyof Settings)[];

function comparable(settings: Settings, key: keyof Settings) {
  // A stored checker has no language. The form guesses it from the file's name, which is no edit.
  if (key === "checker") return JSON.stringify([settings.checker.source, settings.checker.convention]);
  // Files are too large to be compared after every keystroke.
  const summary = (file?: StatementFile) => [file?.name, file?.contentBase64?.length];
  if (key === "images") return JSON.stringify(settings.images.map(summary));
  return JSON.stringify(key === "pdf" ? summary(settings.pdf) : settings[key]);
}

const isEqual = (one: Settings, other: Settings, key: keyof Settings) =>
  comparable(one, key) === comparable(other, key);

/** Returns the settings of a problem, or empty settings. */
export function settingsOf(definition?: Schemas["Definition"]): Settings {
  return {
    name: definition?.name ?? "",
    timeLimitMs: definition?.timeLimitMs ?? null,
    memoryMib: definition ? definition.memoryLimitBytes / MIB : null,
    outputMib: definition ? definition.outputLimitBytes / MIB : null,
    inputFile: definition?.inputFile ?? "",
    outputFile: definition?.outputFile ?? "",
    forkServer: definition?.forkServer ?? false,
    statement: definition?.statement ?? "",
    translations: Object.fromEntries(
      Object.entries(definition?.translations ?? {}).map(([language, text]) => [language, text ?? ""]),
    ),
    images: definition?.statementImages?.map((name) => ({ name })) ?? [],
    pdf: definition?.hasStatementPdf ? { name: `problem.${definition.statementLanguage}.pdf` } : undefined,
    comparison: definition?.checkerFiles.length ? "checker" : (definition?.comparison ?? ""),
    tolerance: definition?.tolerance ?? null,
    ignoreCase: definition?.ignoreCase ?? false,
    checker: { language: "", source: "", convention: null, ...definition?.checkerSource },
    signature: definition?.function
      ? { ignoreOrder: null, longAsNumber: false, ...structuredClone(definition.function) }
      : undefined,
    groups:
      definition?.groups.map(({ name, points, scoring }) => ({ key: name, name, points, scoring: scoring ?? "all" })) ??
      [],
    solutions: structuredClone(definition?.solutionSources ?? []),
  };
}

export const allowsTolerance = ({ comparison }: Settings) => comparison === "tolerance" || comparison === "lines";

export const allowsIgnoringCase = ({ comparison, signature }: Settings) =>
  !signature && ["tokens", "lines", "tolerance"].includes(comparison);

/** Returns a request body with only the fields that differ from `saved`. */
export function changedFields(settings: Settings, saved = settingsOf()): ChangedFields {
  const changed = <Key extends keyof Settings>(key: Key) =>
    isEqual(settings, saved, key) ? undefined : (settings[key] ?? undefined);
  const toBytes = (mib?: number) => mib && Math.round(mib * MIB);
  const signature = changed("signature");
  const body: ChangedFields = {
    name: changed("name"),
    timeLimitMs: changed("timeLimitMs"),
    memoryLimitBytes: toBytes(changed("memoryMib")),
    outputLimitBytes: toBytes(changed("outputMib")),
    inputFile: changed("inputFile"),
    outputFile: changed("outputFile"),
    forkServer: changed("forkServer"),
    statement: changed("statement"),
    statementImages: changed("images"),
    function: signature && { ...signature, changes: signature.returns === "void" ? signature.changes : undefined },
    removeFunction: saved.signature && !settings.signature ? true : undefined,
    groups: changed("groups")?.map(({ name, points, scoring }) => ({ name, points, scoring })),
    solutions: changed("solutions"),
  };
  if (!isEqual(settings, saved, "pdf")) body.statementPdf = settings.pdf?.contentBase64 ?? "";
  const translations = Object.entries(settings.translations).filter(
    ([language, text]) => text !== saved.translations[language],
  );
  if (translations.length) body.translations = Object.fromEntries(translations);
  const { comparison, checker } = settings;
  const tolerance = allowsTolerance(settings) ? settings.tolerance : null;
  if (comparison === "checker") {
    if (checker.source && changed("checker")) body.checker = checker;
  } else if (comparison && (changed("comparison") || (allowsTolerance(settings) && tolerance !== saved.tolerance))) {
    body.comparison = comparison;
    // Null removes the saved tolerance.
    if (tolerance !== null || saved.tolerance !== null) Object.assign(body, { tolerance });
  }
  if (allowsIgnoringCase(settings) && (changed("ignoreCase") !== undefined || (body.comparison && settings.ignoreCase)))
    body.ignoreCase = settings.ignoreCase;
  return body;
}

export const hasChanges = (settings: Settings, saved?: Settings) =>
  Object.values(changedFields(settings, saved)).some((value) => value !== undefined);

/**
 * Updates the fields that the user has not edited to those of a newer version. Returns the fields
 * that both the user and that version changed, which keep the user's value.
 */
export function merge(settings: Settings, saved: Settings, newer: Settings): (keyof Settings)[] {
  // Each language is a field of its own.
  const own = Object.entries(settings.translations).filter(([language, text]) => text !== saved.translations[language]);
  const isTranslatedTwice = own.some(([language, text]) =>
    [text, saved.translations[language]].every((one) => one !== newer.translations[language]),
  );
  const edited = FIELDS.filter((key) => key !== "translations" && !isEqual(settings, saved, key));
  for (const key of FIELDS) if (!edited.includes(key)) Object.assign(settings, { [key]: structuredClone(newer[key]) });
  Object.assign(settings.translations, Object.fromEntries(own));
  const conflicts = edited.filter((key) => !isEqual(newer, saved, key) && !isEqual(newer, settings, key));
  return isTranslatedTwice ? [...conflicts, "translations"] : conflicts;
}
