// The planner's record of a proposed log entry, kept until the entry is applied or lost (planner.ts, P1).

import type { ConcurrencyKey } from "../jobs/tables/groups.ts";
import type { Flow, Line } from "./line.ts";

/** What was proposed in one entry: the items, and the due time or attempt that each was computed from. */
export type Planned = {
  readonly plan: Uint8Array | undefined;
  readonly timeouts: Uint8Array | undefined;
  readonly count: number;
  readonly items: Uint32Array;
  readonly seen: Float64Array;
  /** The sessions of the slots that this entry assigns, and of the slots that its results free. */
  readonly sessions: Uint32Array;
  readonly freed: Uint32Array;
  /** The line that each assigned slot went to. */
  readonly lines: readonly Line[];
  /** The flow of each due run that is being queued because no slot was free (P4). */
  readonly queueing: readonly Flow[];
  /** The jobs and keys that have results in this entry. Tracked only while runs are parked. */
  readonly ended: readonly number[];
  readonly endedKeys: ReadonlySet<ConcurrencyKey>;
};
