/** The teams of a contest that a page mentions. Those of one rendering are requested together. */
import { SvelteMap } from "svelte/reactivity";
import { isRetryable, type Schemas } from "../server/api";
import { listTeams, type TeamQuery } from "./lists";

/** Keeps the address of a request short enough for proxies. */
const MAX_IDS = 100;
const RETRY_DELAY = 3000;

export class Teams {
  /** Counts the times that a team may have changed. */
  changes = $state(0);
  readonly #contestId: string;
  readonly #known = new SvelteMap<string, Schemas["Team"] | undefined>();
  /** The value of `changes` when each id was last requested. */
  // eslint-disable-next-line svelte/prefer-svelte-reactivity -- it changes while rendering
  readonly #requested = new Map<string, number>();
  #waiting: string[] = [];

  constructor(contestId: string) {
    this.#contestId = contestId;
  }

  /** Returns nothing until the team has been loaded, or if the user cannot see it. */
  get(id: string) {
    if (id && this.#requested.get(id) !== this.changes) {
      this.#requested.set(id, this.changes);
      if (this.#waiting.push(id) === 1)
        setTimeout(() => {
          while (this.#waiting.length) void this.#load(this.#waiting.splice(0, MAX_IDS));
        });
    }
    return this.#known.get(id);
  }

  async list(query: TeamQuery) {
    const { changes } = this;
    const page = await listTeams(this.#contestId, query);
    if (changes === this.changes) for (const team of page.items) this.#known.set(team.id, team);
    return page;
  }

  async #load(ids: string[]) {
    const { changes } = this;
    try {
      const { items } = await listTeams(this.#contestId, { ids: ids.join(), limit: MAX_IDS });
      for (const id of ids)
        if (changes === this.changes || !this.#known.has(id))
          this.#known.set(
            id,
            items.find((team) => team.id === id),
          );
    } catch (error) {
      if (isRetryable(error)) setTimeout(() => (this.changes += 1), RETRY_DELAY);
    }
  }
}
