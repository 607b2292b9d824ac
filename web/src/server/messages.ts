/** The `/ws` messages that the web UI uses. */
import type { Schemas } from "./api";

interface Payloads {
  pong: object;
  resync: object;
  error: { code: string; message: string; workspaceId?: string; subscription?: { contestId?: string } };
  contest_changed: { contestId: string; parts: string[] };
  clarification: Schemas["ClarificationView"];
  workspace: Schemas["WorkspaceView"];
  build_bell: { workspaceId: string };
  /** A binary message. If it has a size, it contains the whole screen. */
  output: { workspaceId: string; cols: number; rows: number; bytes: Uint8Array };
  submission_changed: Schemas["SubmissionLine"];
  queue_position: Of<Schemas["PlaceView"]>;
  judging_started: Of<{ testcaseCount: number }>;
  compiled: Of<Schemas["CompileView"]>;
  run_judged: Of<Schemas["RunView"]>;
  verdict: Of<Pick<Schemas["SubmissionView"], Result>>;
  rejudged: Of<Pick<Schemas["SubmissionView"], "generation" | Result | "ignored">>;
}

type Result = "verdict" | "message" | "score" | "maxScore" | "solved";
type Of<T> = T & { submissionId: string };

export type Message = {
  [T in keyof Payloads]: { type: T; seq: number; at: string; payload: Payloads[T] };
}[keyof Payloads];

export function read(data: string | ArrayBuffer): Message {
  if (typeof data === "string") return JSON.parse(data) as Message;
  const head = new DataView(data);
  const digits = Array.from(new Uint8Array(data, 0, 16), (byte) => byte.toString(16).padStart(2, "0")).join("");
  const workspaceId = digits.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  return {
    type: "output",
    seq: Number(head.getBigUint64(16)),
    at: "",
    payload: { workspaceId, cols: head.getUint16(24), rows: head.getUint16(26), bytes: new Uint8Array(data, 28) },
  };
}
