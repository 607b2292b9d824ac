import type { Lines } from "../submissions/lines.svelte";

/** The contest context in which a problem is opened. */
export interface Entry {
  contest: string;
  label?: string;
  team?: string;
  own: Lines;
}
