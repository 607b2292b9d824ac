/** The testcases of a form that sends all of them together. */
import { api, ApiError, unwrap, type Schemas } from "../server/api";
import type { Group } from "./settings";

export interface Testcase {
  /** Arguments stay text, because parsing would round 64-bit integers. */
  input: string;
  output: string;
  sample: boolean;
  /** The `key` of its group. */
  group: string;
  /** A new testcase is left out while it is empty. */
  isNew?: boolean;
  /** What the server has. It is sent unchanged, unless the user edits it. */
  stored?: { input: string; output: string };
}

/** More would make the form unresponsive. The server returns no larger file. */
const [MAX_TESTCASES, MAX_BYTES, MAX_FILE_BYTES] = [500, 16 << 20, 1 << 20];

export const newTestcase = (sample: boolean): Testcase => ({ input: "", output: "", sample, group: "", isNew: true });

export const filled = (testcases: Testcase[]) => testcases.filter((one) => !one.isNew || one.input || one.output);

/** Programs expect LF as the line break, also after the last line. */
export function asTextFile(typed: string) {
  const text = typed.replace(/\r\n?/g, "\n");
  return text && !text.endsWith("\n") ? `${text}\n` : text;
}

export const bodiesOf = (testcases: Testcase[], groups: Group[]) =>
  filled(testcases).map(({ input, output, sample, group, stored }) => ({
    input: input === stored?.input ? input : asTextFile(input),
    output: output === stored?.output ? output : asTextFile(output),
    sample,
    group: sample ? undefined : groups.find(({ key }) => key === group)?.name,
  }));

export function fitsInForm({ plainTestcases, testcases }: Schemas["Definition"]) {
  const sizes = testcases.flatMap((one) => [one.inputBytes, one.outputBytes]);
  const isSmall = sizes.every((size) => size <= MAX_FILE_BYTES) && sizes.reduce((a, b) => a + b, 0) <= MAX_BYTES;
  return Boolean(plainTestcases) && testcases.length <= MAX_TESTCASES && isSmall;
}

export const readTestcases = (id: string, { testcases }: Schemas["Definition"]) =>
  Promise.all(
    testcases.map(async ({ number }): Promise<Testcase> => {
      const request = api.GET("/api/v1/problems/{id}/testcases/{number}", { params: { path: { id, number } } });
      const { name, input, output, sample, group } = await unwrap(request);
      if (input == null || output == null)
        throw new Error(`the testcase ${name} is not text, so a form cannot hold it`);
      return { input, output, sample, group: group ?? "", stored: { input, output } };
    }),
  );

/** Reads a refusal that names a file of a testcase, such as `sum/data/secret/01-small/0002.in`. */
export function faultyFile(error: unknown) {
  const found = error instanceof ApiError && /\/data\/(\S+)\.(in|ans): (.*)/s.exec(error.message);
  return found ? { name: found[1] ?? "", field: found[2] === "in" ? "input" : "output", reason: found[3] } : undefined;
}

/** Makes a refusal that names a file or a group name the field of the form instead. */
export function located(error: unknown, testcases: Testcase[], groups: Group[]) {
  if (!(error instanceof ApiError)) return error;
  if (!filled(testcases).length && error.field === "/testcases")
    return new ApiError("testcases: enter at least one testcase", error.status);
  const empty = groups.findIndex(({ name }) => error.message.endsWith(`groups: ${name} has no testcase`));
  if (empty >= 0) return new ApiError(`groups[${empty}].name: no testcase is in this subtask yet`, error.status);
  const file = faultyFile(error);
  const [, kind, position, number] = /^(\w+)\/(?:(\d\d)-.+\/)?(\d+)$/.exec(file?.name ?? "") ?? [];
  const group = groups[Number(position) - 1]?.name;
  const all = bodiesOf(testcases, groups);
  const found = all.filter((one) => one.sample === (kind === "sample") && one.group === group)[Number(number) - 1];
  return file && found
    ? new ApiError(`testcases[${all.indexOf(found)}].${file.field}: ${file.reason}`, error.status)
    : error;
}
