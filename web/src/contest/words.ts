/** Describes the settings of a contest to people. */
import { count } from "../parts/format";
import type { Schemas } from "../server/api";

export const SCORINGS: Record<Schemas["Scoring"], { name: string; text: string; counts?: string }> = {
  icpc: {
    name: "ICPC",
    text: "The most solved problems win. Ties are broken by penalty time: the minute of each solve.",
  },
  ioi: {
    name: "IOI, best per subtask",
    text: "The most points win. Each subtask counts with its best score over all submissions.",
    counts: "Your best result in each subtask counts.",
  },
  "ioi-best": {
    name: "IOI, best submission",
    text: "The most points win. The best submission to each problem counts.",
    counts: "Your best submission counts.",
  },
  "ioi-last": {
    name: "IOI, last submission",
    text: "The most points win. The last submission to each problem that compiles counts.",
    counts: "Your last submission that compiles counts.",
  },
  atcoder: {
    name: "AtCoder",
    text: "The most points win. Ties are broken by the time of the last improvement.",
    counts: "Your best submission counts.",
  },
};

export const FEEDBACKS: Record<Schemas["FeedbackLevel"], { name: string; text: string }> = {
  verdict: {
    name: "Verdict only",
    text: "Teams see the verdict and the runs on samples, but no secret testcase, and not why a subtask failed.",
  },
  testcase: {
    name: "Verdict of each testcase",
    text: "Teams see the verdict of each secret testcase, but not its name, time or memory.",
  },
  full: { name: "Everything", text: "Teams see the name, verdict, time and memory of each testcase." },
};

export const hasPenalty = (scoring: Schemas["Scoring"]) => scoring === "icpc" || scoring === "atcoder";

/** A hidden scoreboard also hides the number of teams. */
export const sizeOf = ({ problemCount, teamCount, seesScoreboard }: Schemas["ContestView"]) =>
  count(problemCount, "problem") + (seesScoreboard ? ` · ${count(teamCount, "team")}` : "");

export const VISIBILITIES: Record<Schemas["ScoreboardVisibility"], { name: string; text: string }> = {
  everyone: { name: "Everyone", text: "Everybody who can view the contest sees it." },
  teams: { name: "Teams", text: "Only the teams and the staff of the contest see it." },
  staff: { name: "Staff", text: "Only staff see it. Each team sees its own results." },
};
