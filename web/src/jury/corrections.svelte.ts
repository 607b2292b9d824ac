/** Asks before an edit changes results or personal clocks. */
import { api, ApiError, byId, unwrap, type Schemas } from "../server/api";

interface Question {
  preview: Schemas["ContestPreview"];
  text?: string;
  answer: (isConfirmed: boolean) => void;
}

/**
 * The warnings about results, personal clocks and held submissions. The lists of a preview also
 * have teams without results, and clocks that only follow the contest.
 */
const NEEDS_REVIEW = /^((results|ranks|clocks) change|teams (leave|join) the scoreboard):|^late submissions are held/;

/** The question that `organising/Confirmation.svelte` shows. */
export const asked = $state<{ question?: Question }>({});

export const readPreview = (id: string, body: Schemas["PreviewBody"]) =>
  unwrap(api.POST("/api/v1/contests/{id}/preview", { ...byId(id), body }));

/** Returns whether to go ahead. `text` is asked even if nothing of that kind changes. */
export async function confirmCorrection(id: string, body: Schemas["PreviewBody"], text?: string) {
  let preview: Schemas["ContestPreview"];
  try {
    preview = await readPreview(id, body);
  } catch (error) {
    if (!(error instanceof ApiError) || !error.status) throw error;
    // The edit itself gets the same refusal, and its form explains it.
    if ([400, 401, 403, 409, 422].includes(error.status)) return !text || confirm(text);
    return confirm(`The effect on the results is unknown: ${error.message}. ${text ?? "Go ahead?"}`);
  }
  if (!preview.warnings.some((one) => NEEDS_REVIEW.test(one))) return !text || confirm(text);
  const isConfirmed = await new Promise<boolean>((answer) => (asked.question = { preview, text, answer }));
  asked.question = undefined;
  return isConfirmed;
}
