/** Converts between a contest and the fields of its form. */
import { lengthOf, parseLength } from "../contest/phase";
import { length } from "../parts/format";
import { prefixed, type Schemas } from "../server/api";

type Contest = Schemas["ContestView"];
export type Values = ReturnType<typeof valuesOf>;

export const timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The server refuses an ambiguous local time when the clocks change. `Date` would guess. */
export const zoned = (local: string) => local && `${local.replace("T", " ")} ${timeZone}`;

/** Returns a time as the value of a `datetime-local` input. */
export function local(at?: string | null) {
  if (!at) return "";
  const date = new Date(at);
  return new Date(date.getTime() - 60_000 * date.getTimezoneOffset()).toISOString().slice(0, 16);
}

/** Without a contest, returns the values for a new one. */
export const valuesOf = (contest?: Contest) => ({
  name: contest?.name ?? "",
  formalName: contest?.formalName ?? "",
  public: contest?.public ?? false,
  startTime: local(contest?.startTime),
  duration: contest ? length(lengthOf(contest)) : "5h",
  freezeDuration: contest?.freezeTime
    ? length(Date.parse(contest.endTime) - Date.parse(contest.freezeTime))
    : contest
      ? ""
      : "1h",
  thawTime: local(contest?.thawTime),
  scoring: contest?.scoring ?? "icpc",
  penaltyMinutes: contest?.penaltyMinutes ?? null,
  medals: { ...(contest?.medals ?? { gold: 1, silver: 1, bronze: 1 }) },
  feedback: contest?.feedback ?? "verdict",
  sampleOutputs: contest?.sampleOutputs ?? false,
  forkServer: contest?.forkServer ?? false,
  languages: [...(contest?.languages ?? [])],
  openRegistration: contest?.openRegistration ?? false,
  rules: contest?.rules ?? "",
  scoreboardVisibility: contest?.scoreboardVisibility ?? "everyone",
  window: contest?.window ? length(parseLength(contest.window)) : "",
  maxTries: contest?.maxTries ?? null,
  virtualParticipation: contest?.virtualParticipation ?? false,
});

export const LABELS: Record<keyof Values, string> = {
  name: "Name",
  formalName: "Full name",
  public: "Anybody can watch",
  startTime: "Start",
  duration: "Length",
  freezeDuration: "Freeze",
  thawTime: "Thaw",
  scoring: "Scoring",
  penaltyMinutes: "Penalty minutes",
  medals: "Medals",
  feedback: "Feedback",
  sampleOutputs: "Show teams the output of their submissions on samples",
  forkServer: "Start Python once for all testcases, which judges faster",
  languages: "Allowed languages",
  openRegistration: "Add an unknown team when it first submits",
  rules: "Rules",
  scoreboardVisibility: "Who sees the scoreboard",
  window: "Time for each team",
  maxTries: "Tries for each problem",
  virtualParticipation: "Allow virtual participation after the end",
};

/**
 * Returns the usual freeze and feedback. A freeze of an hour suits only a long contest with one
 * clock.
 */
export function suggestions({ duration, window, scoring }: Values): Pick<Values, "freezeDuration" | "feedback"> {
  const hours = Number(/^\s*(\d+)\s*(h|:\d+:)/.exec(duration)?.[1]);
  return {
    freezeDuration: hours >= 2 && !window ? "1h" : "",
    feedback: scoring.startsWith("ioi") ? "testcase" : "verdict",
  };
}

/** Says who will see the contest and its problems. */
export function publicity(values: Values) {
  if (values.public) {
    const board =
      values.scoreboardVisibility === "everyone" ? " They also see the names and results of the teams." : "";
    return `Everybody sees its name, times and rules at once, also without signing in.${board} Private problems stay with its teams and staff, also after the end.`;
  }
  if (values.openRegistration || values.virtualParticipation)
    return "The contest is private, but every account of its tenant sees it and may join. Only its teams and staff can read its private problems.";
  return "The contest is private. Only its teams and staff see it and its private problems, also after the end.";
}

/** Returns the request that sets `changed`. A new start also moves the end and the freeze. */
export function bodyOf(changed: Partial<Values>, all: Values): Schemas["ContestBody"] {
  const { startTime, thawTime, ...rest } = changed;
  return {
    ...rest,
    ...(rest.maxTries === null && { maxTries: 0 }),
    // Each scoring has its own default, which would replace the penalty that the form shows.
    ...(rest.scoring && { penaltyMinutes: all.penaltyMinutes }),
    ...(startTime !== undefined && {
      startTime: zoned(startTime),
      duration: all.duration,
      freezeDuration: all.freezeDuration,
    }),
    ...(thawTime !== undefined && { thawTime: zoned(thawTime) }),
  };
}

/** Asks before a start in the past opens the problems, because it is often a typo. */
export const mayStartAt = (time: string) =>
  Date.parse(time) > Date.now() ||
  confirm(
    `The start, ${new Date(time).toLocaleString()}, is in the past. The problems will be visible at once. Go on?`,
  );

export const explained = <T>(request: Promise<T>) =>
  request.catch((error) => Promise.reject(prefixed(error, "not created")));
