/** A team that is being edited. It has its own `ETag`, so other teams cause no conflict. */
import {
  versionOf,
  type ContestContext,
  type EditParameters,
  type Reply,
  type Version,
} from "../contest/context.svelte";
import { api, type Schemas } from "../server/api";
import { Reading } from "../server/requests.svelte";

/** The `If-Match` of a change that overwrites nothing. */
export const ANY = "*";

export class EditedTeam {
  version: Version<Schemas["Team"] | undefined>;
  readonly reading: Reading<void>;
  readonly #context: ContestContext;
  readonly #id?: string;
  #requests = 0;
  #applied = 0;

  /** `listed` is absent for a new team. */
  constructor(context: ContestContext, listed?: Schemas["Team"]) {
    this.#context = context;
    this.version = $state.raw({ view: listed, etag: ANY });
    this.#id = listed?.id;
    this.reading = new Reading(() => {
      void context.teams.changes;
      return this.#refresh();
    });
  }

  get warnings() {
    return this.#context.warnings;
  }

  async change(send: (parameters: EditParameters) => Reply, etag = this.version.etag) {
    try {
      await this.#context.change(send, etag);
      // The response has the `ETag` of the team, not that of the contest.
      await this.#context.refresh();
    } catch (error) {
      await this.#refresh();
      throw error;
    }
  }

  async #refresh() {
    if (!this.#id) return;
    const [request, path] = [++this.#requests, { id: this.#context.id, team: this.#id }];
    const version = await versionOf(api.GET("/api/v1/contests/{id}/teams/{team}", { params: { path } }));
    if (request > this.#applied) [this.version, this.#applied] = [version, request];
  }
}
