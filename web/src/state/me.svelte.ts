/** The current user. This only determines what the UI offers; the server enforces permissions. */
import { api, type Schemas } from "../server/api";
import { Kept } from "./kept.svelte";

type Contest = Schemas["ContestView"];

class Me {
  identity = $state.raw<Schemas["Identity"]>();
  /** Whether the server no longer accepts the session of `identity`. */
  hasExpired = $state(false);
  /** The name that the user chose on a server without accounts. */
  chosenName = new Kept("name", "", { isPerTab: true });
  chosenTeam = new Kept("team", "", { isPerTab: true });
  isOpen = $derived(this.identity?.open ?? false);
  name = $derived(this.isOpen ? this.chosenName.value || "guest" : (this.identity?.user ?? ""));
  /** The storage prefix for drafts, because users may share a computer. */
  key = $derived(this.isOpen ? "" : `${this.identity?.tenant}/${this.name}`);
  isOperator = $derived(this.identity?.role === "operator");
  /** The operator's problems are only for operators, not for the admins of that tenant. */
  mayCreateProblems = $derived(this.may("upload") && (this.isOperator || this.identity?.tenant !== "operator"));
  mayCreateContests = $derived(this.may("upload"));
  hasAccount = $derived(!this.isOpen && Boolean(this.name));
  hasTeam = $derived(Boolean(this.identity?.team ?? this.identity?.participations?.length));
  /** Whether the user takes part in contests, and has no other duty. */
  isContestant = $derived(this.hasTeam && ["user", "team"].includes(this.identity?.role ?? ""));
  /** The contest whose pages are open. */
  contest = $state.raw<Contest>();

  may(scope: Schemas["Scope"]) {
    return this.identity?.scopes.includes(scope) ?? false;
  }

  /** Returns the name of the user's team in the open contest, or else in the latest one. */
  teamName(latest: Contest[]) {
    const named = (contest: Contest) => contest.teams.find((team) => team.id === contest.ownTeam)?.name;
    return [...(this.contest ? [this.contest] : []), ...latest].map(named).find(Boolean);
  }
}

export const me = new Me();

api.use({
  onRequest({ request }) {
    if (request.method === "POST" && me.isOpen) request.headers.set("X-Gavel-User", me.name);
  },
});
