/** The pages of a contest. To add one, add a line to `TABS`. Its address is `/contests/ID/PATH`. */
import type { Component } from "svelte";
import type { Schemas } from "../server/api";
import type { ContestContext } from "./context.svelte";

export interface TabProps {
  contest: Schemas["ContestView"];
  context: ContestContext;
  /** The part of the address after the tab's path. */
  part?: string;
}

interface Tab {
  path: string;
  text: string;
  page: () => Promise<{ default: Component<TabProps> }>;
  /** Who may open the page. By default, everybody may. */
  audience?: keyof typeof AUDIENCES;
  /** Whether the page has a link among the tabs. By default, it has. */
  isListed?: (context: ContestContext) => boolean;
  /** The number of things that wait for the user there, and what they are. */
  waiting?: (context: ContestContext) => [number, string];
}

const AUDIENCES = {
  teams: (context: ContestContext) => Boolean(context.team),
  "the jury": (context: ContestContext) => context.isStaff,
  "the jury and balloon runners": ({ isStaff, view }: ContestContext) => isStaff || view.role === "balloon",
  organisers: (context: ContestContext) => context.isOrganiser,
};

export const mayOpen = (tab: Tab, context: ContestContext) => !tab.audience || AUDIENCES[tab.audience](context);

export const TABS: Tab[] = [
  { path: "overview", text: "Overview", page: () => import("./Overview.svelte") },
  {
    path: "",
    text: "Scoreboard",
    page: () => import("../board/Board.svelte"),
    isListed: ({ view }) => view.phase !== "before" && Boolean(view.seesScoreboard),
  },
  { path: "problems", text: "Problems", page: () => import("./ContestProblem.svelte"), isListed: () => false },
  { path: "submissions", text: "Submissions", page: () => import("../submissions/Own.svelte"), audience: "teams" },
  {
    path: "clarifications",
    text: "Clarifications",
    page: () => import("../clarifications/Clarifications.svelte"),
    waiting: ({ clarifications: { isJury, waiting, unread } }) =>
      isJury ? [waiting, "unanswered"] : [unread.length, "unread"],
  },
  { path: "jury", text: "Jury", page: () => import("../submissions/Jury.svelte"), audience: "the jury" },
  {
    path: "balloons",
    text: "Balloons",
    page: () => import("./Balloons.svelte"),
    audience: "the jury and balloon runners",
  },
  { path: "results", text: "Results", page: () => import("../results/Results.svelte"), audience: "the jury" },
  {
    path: "resolver",
    text: "Resolver",
    page: () => import("../results/Resolver.svelte"),
    audience: "the jury",
    isListed: () => false,
  },
  {
    path: "audit",
    text: "Audit log",
    page: () => import("../organising/Audit.svelte"),
    audience: "the jury",
    isListed: ({ isOrganiser }) => !isOrganiser,
  },
  { path: "manage", text: "Manage", page: () => import("../organising/Manage.svelte"), audience: "organisers" },
];
