import type { Lines } from "../submissions/lines.svelte";

/** Where a problem is opened in a contest. */
export interface Entry {
  contest: string;
  label?: string;
  team?: string;
  own: Lines;
}
