// The planner's record of a proposed log entry, kept until the entry is applied or lost (planner.ts, P1).

import type { Flow, RunLine } from "./lines/line.ts";

/** The items that were proposed in one log entry, along with the due time or attempt that each item was based on. */
export type Planned = {
  readonly plan: Uint8Array | undefined;
  readonly timeouts: Uint8Array | undefined;
  readonly count: number;
  readonly items: Uint32Array;
  readonly seen: Float64Array;
  /** Lists of session numbers. `sessions` has one for each slot that this entry assigns, and `freed` has one for each slot it frees. */
  readonly sessions: Uint32Array;
  readonly freed: Uint32Array;
  /** For each assigned slot, the waiting line that its run came from. */
  readonly lines: readonly RunLine[];
  /** The flow of each run that was due but had to be queued, because no slot was free (P4). */
  readonly queueing: readonly Flow[];
  /** The jobs that have results in this entry. Tracked only while there are parked runs to wake. */
  readonly ended: readonly number[];
};
