/** What the page reads of `/ws`. */
import type { Schemas } from "./api";

interface Payloads {
  pong: object;
  resync: object;
  error: { code: string; message: string };
  scoreboard:
    | { kind: "snapshot"; standings: Schemas["StandingsView"] }
    | { kind: "delta"; contestId: string; view: Schemas["View"]; rows: Schemas["Row"][] };
  submission_changed: Schemas["SubmissionLine"];
  queue_position: Of<Schemas["PlaceView"]>;
  judging_started: Of<{ testcaseCount: number }>;
  compiled: Of<Schemas["CompileView"]>;
  run_judged: Of<Schemas["RunView"]>;
  verdict: Of<Pick<Schemas["SubmissionView"], "verdict" | "message" | "score">>;
}

type Of<T> = T & { submissionId: string };

export type Message = {
  [T in keyof Payloads]: { type: T; seq: number; at: string; payload: Payloads[T] };
}[keyof Payloads];
