/** What the jury's pages of a contest share. */
import type { ContestContext } from "../contest/context.svelte";
import { api, unwrap, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";
import { me } from "../state/me.svelte";
import { isOpen, query } from "./words";

export class JuryContext {
  readonly context: ContestContext;
  /** Rejudgings and decisions have no events, so they are polled. */
  readonly rejudgings: Reading<Schemas["RejudgingView"][]>;
  readonly decisions: Reading<Schemas["DecisionView"][]>;
  readonly languages = new Reading(async () => (await unwrap(api.GET("/api/v1/languages"))).languages);
  /** The filter of the list, which stays while a submission is open. An empty value matches all. */
  readonly filter = $state({ problem: "", team: "", language: "", verdict: "" });
  /** Filters that list too. A rejudging cannot select by it. */
  solved = $state<boolean>();
  readonly open = $derived.by(() => this.rejudgings.value?.filter(isOpen) ?? []);
  /** The problems whose judging is paused. */
  readonly paused = $derived.by(() =>
    (this.decisions.value ?? []).flatMap((one) => (one.type === "pause" && !one.undone && one.problem) || []),
  );
  readonly mayChange = $derived.by(() => me.may("judge") && !this.context.view.finalisedAt);

  constructor(context: ContestContext) {
    this.context = context;
    const params = { query: { contest: context.id } };
    this.rejudgings = new Reading(
      async () => (await unwrap(api.GET("/api/v1/rejudgings", { params }))).rejudgings,
      5000,
    );
    this.decisions = new Reading(
      async () => (await unwrap(api.GET("/api/v1/decisions", { params }))).decisions,
      15_000,
    );
  }

  path(page: string, parameters: Record<string, string | undefined> = {}) {
    return this.context.path("jury", ...(page ? [page] : [])) + query(parameters);
  }

  /** Returns what `Letter` needs, also for a problem that was removed from the contest. */
  letter(problem: string) {
    return this.context.listed(problem) ?? { id: problem, label: problem };
  }

  problemName(problem: string) {
    return this.context.summary(problem)?.name ?? problem;
  }

  /** Returns the values and texts of a select. */
  options(of: "problem" | "language"): [string, string][] {
    const { problems } = this.context.view;
    if (of === "problem") return problems.map(({ id, label }) => [id, `${label}. ${this.problemName(id)}`]);
    return (this.languages.value ?? []).filter((one) => one.state !== "off").map(({ id, name }) => [id, name]);
  }
}
