/** The problem that is being edited, and the requests that change it. */
import { api, ApiError, byId, prefixed, sentence, unwrap, type Schemas } from "../server/api";
import { Action } from "../server/requests.svelte";
import { news } from "../state/news.svelte";
import { FollowedImport, RESPOND_ASYNC, type ImportJob } from "./imports.svelte";
import { confirmWithUses } from "./uses";

type Uploaded = Schemas["UploadedView"];
type Reply<T = Uploaded | ImportJob> = Parameters<typeof unwrap<T>>[0];
type EditParameters = { path: { id: string }; header: { "If-Match": string } };

/** A problem from a form may lack these parts. The upload of a package has reported them. */
const OPTIONAL_PART = /^[^/]+\/((submissions|data\/secret): is missing|problem_statement: contains no statement)$/;

/** The last upload, whose warnings are shown on the page that opens after it. */
let lastUpload: Uploaded | undefined;

export const lastWarnings = () => lastUpload?.warnings ?? [];

/** Outdated verdicts have a notice of their own, which offers the rejudging. */
export function remember(version: Uploaded) {
  const warnings = version.warnings.filter((warning) => !warning.startsWith("verdicts from outdated test data"));
  return (lastUpload = { ...version, warnings });
}

export const save = <T>(request: Reply<T>) =>
  unwrap(request).catch((error) => Promise.reject(prefixed(error, "not saved")));

/** Asks before a new problem replaces one with the same id. */
export async function claimId(absoluteId: string): Promise<"new" | "replaced" | "declined"> {
  try {
    const { id, name } = await unwrap(api.GET("/api/v1/problems/{id}", byId(absoluteId)));
    const question = `The problem ${id} (${name}) exists. Replace it with a new version? It keeps its visibility.`;
    return (await confirmWithUses(absoluteId, question)) ? "replaced" : "declined";
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return "new";
    throw error;
  }
}

/**
 * Unlike a `Reading`, it never reloads by itself. `If-Match` must name the version that the user
 * saw, or it would not detect someone else's change.
 */
export class ManagedProblem {
  loaded = $state.raw<{ view: Schemas["ProblemView"]; definition: Schemas["Definition"] }>();
  error = $state("");
  warnings = $state.raw<string[]>([]);
  report = $state.raw<Uploaded["report"]>();
  /** The job of an edit whose programs are still being tried. */
  readonly trying = new FollowedImport();

  constructor(readonly id: string) {}

  async load() {
    try {
      const [view, definition] = await Promise.all([
        unwrap(api.GET("/api/v1/problems/{id}", byId(this.id))),
        unwrap(api.GET("/api/v1/problems/{id}/definition", byId(this.id))),
      ]);
      const ofUpload = lastUpload?.hash === definition.hash ? lastUpload.warnings : [];
      this.report = lastUpload?.hash === definition.hash ? lastUpload.report : undefined;
      this.warnings = [
        ...ofUpload,
        ...(view.warnings ?? []).filter((warning) => !ofUpload.includes(warning) && !OPTIONAL_PART.test(warning)),
      ];
      [this.loaded, this.error] = [{ view, definition }, ""];
    } catch (error) {
      this.error = sentence(error);
    }
  }

  /** Sends an edit of the loaded version. Calls `onSaved` before it loads the new version. */
  async edit(send: (parameters: EditParameters) => Reply, onSaved?: () => void) {
    const header = { "If-Match": `"${this.loaded?.definition.hash}"`, ...RESPOND_ASYNC };
    const version = await this.trying.stored(await save(send({ path: { id: this.id }, header })));
    if (!version) return;
    const { warnings, changed } = remember(version);
    onSaved?.();
    await this.load();
    if (changed === false) return news.show("Nothing changed", "wait");
    // Nearly every typed testcase lacks its last line break. The page still lists the conversion.
    const needsAttention = warnings.some((warning) => !warning.startsWith("converted to plain text"));
    news.show(needsAttention ? "Saved with warnings" : "Saved", needsAttention ? "warn" : "good");
  }
}

/** An action that edits a problem, and fails if someone else has changed it. */
export class EditAction extends Action {
  conflict = $state<"found" | "reloaded">();

  override run(work: () => Promise<unknown>, event?: Event) {
    return super.run(async () => {
      this.conflict = undefined;
      try {
        await work();
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 412)) throw error;
        this.conflict = "found";
      }
    }, event);
  }
}
