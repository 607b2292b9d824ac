/** Says what a change or a deletion of a problem affects. */
import { count } from "../parts/format";
import { api, byId, unwrap, type Schemas } from "../server/api";

type Uses = Schemas["ProblemUses"];

/** The most contests that are named. */
export const NAMED = 5;
const PHASES = { before: "upcoming", running: "running", frozen: "running", over: "ended" };

export const readUses = (id: string) => unwrap(api.GET("/api/v1/problems/{id}/uses", byId(id)));

export const stateOf = ({ phase, finalised }: Schemas["UsingContest"]) => (finalised ? "final" : PHASES[phase]);

/** Describes everything except the named contests. */
export function otherUses(uses: Uses): string[] {
  const unnamed = uses.contests.slice(NAMED);
  const contests = uses.otherContests + unnamed.length;
  const running = uses.otherRunningContests + unnamed.filter((one) => stateOf(one) === "running").length;
  return [
    contests ? `${count(contests, "other contest")} (${running} running)` : "",
    uses.rejudgings ? count(uses.rejudgings, "open rejudging") : "",
    uses.unjudgedSubmissions ? count(uses.unjudgedSubmissions, "unjudged submission") : "",
  ].filter(Boolean);
}

/** Lists what uses the problem now. Empty if nothing does. */
export async function describeUses(id: string) {
  const uses = await readUses(id);
  const all = [...uses.contests.slice(0, NAMED).map((one) => `${one.name} (${stateOf(one)})`), ...otherUses(uses)];
  return all.length ? `\n\nThe problem is used by: ${all.join(", ")}.` : "";
}

/** Asks a question, and lists what uses the problem now. */
export const confirmWithUses = async (id: string, question: string) => confirm(question + (await describeUses(id)));
