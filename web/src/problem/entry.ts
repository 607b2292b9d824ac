import type { Lines } from "../submissions/lines.svelte";

/** The contest context in which a problem is opened. */
export interface Entry {
  contest: string;
  /** The id under which the contest lists the problem. */
  problem: string;
  label?: string;
  team?: string;
  own: Lines;
}
