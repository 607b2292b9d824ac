/** The clock of a contest. Times are milliseconds since 1970, and lengths are milliseconds. */
import type { Schemas } from "../server/api";

type Contest = Schemas["ContestView"];

export const MINUTE = 60_000;

/** Returns the time that the contest's clock shows, which stands still in a pause. */
export const clockOf = ({ pausedAt }: Contest, now: number) => (pausedAt ? Math.min(now, Date.parse(pausedAt)) : now);

export function phaseOf(contest: Contest, now: number) {
  const clock = clockOf(contest, now);
  const ends = [contest.endTime, contest.lastEndTime, contest.clock?.endTime];
  if (contest.phase === "over" || ends.every((end) => !end || clock >= Date.parse(end))) return "Finished";
  return contest.phase === "before" && clock < Date.parse(contest.startTime) ? "Upcoming" : "Running";
}

/** Returns the contest time at a moment: the time since the start, without pauses. */
export function elapsed(contest: Contest, at: number) {
  const paused = contest.pauses.map(({ from, until }) => Math.min(at, Date.parse(until)) - Date.parse(from));
  return Math.max(0, at - Date.parse(contest.startTime) - paused.reduce((sum, one) => sum + Math.max(0, one), 0));
}

/** Returns the moment at which a contest time was reached. */
export const momentOf = (contest: Contest, time: number) =>
  contest.pauses.reduce(
    (at, { from, until }) => (at > Date.parse(from) ? at + Date.parse(until) - Date.parse(from) : at),
    Date.parse(contest.startTime) + time,
  );

export const lengthOf = (contest: Contest) => elapsed(contest, Date.parse(contest.endTime));

/** Returns the minute on the clock of a team. Other teams do not know its own start. */
export function minuteOf(contest: Contest, at: string, team?: Schemas["Team"]) {
  const start = contest.window || team?.virtual ? team?.startedAt : contest.startTime;
  if (!start) return "–";
  return Math.floor((elapsed(contest, Date.parse(at)) - elapsed(contest, Date.parse(start))) / MINUTE);
}

/** Parses a length like `0:30:00.000`. */
export const parseLength = (text?: string | null) =>
  1000 * (text ?? "").split(":").reduce((sum, part) => 60 * sum + Number(part), 0);

/** Returns the length of the user's clock, if nothing cuts it short. */
export const allowance = (contest: Contest) =>
  Math.min(parseLength(contest.window) || Infinity, lengthOf(contest)) + parseLength(contest.clock?.extraTime);

/** Whether the user's time is over, while that of other teams may not be. */
export const isTimeUp = (contest: Contest, now: number) =>
  contest.role === "team" &&
  contest.phase !== "over" &&
  clockOf(contest, now) >= Date.parse((contest.clock ?? contest).endTime);

export const isPractising = ({ phase, clock }: Contest) => phase === "over" && clock?.state !== "running";

/** Whether the freeze has begun. It may have been thawed since. */
export const hasFrozen = ({ phase, freezeTime }: Contest) =>
  phase === "frozen" || (phase === "over" && Boolean(freezeTime));

export const isFrozen = (contest: Contest) => hasFrozen(contest) && !contest.thawed;

/** Whether some teams may not have started their window, so that spectators see no problems. */
export const awaitsStarts = (contest: Schemas["ContestView"]) => Boolean(contest.window) && contest.phase !== "over";
