// Owns: what the planner remembers of an entry that it has proposed, until that is applied or lost (planner.ts, P1).

import type { ConcurrencyKey } from "../jobs/tables/groups.ts";
import type { Flow, Line } from "./line.ts";

/** What was proposed in one entry: the items, and the due time or attempt that each was computed from. */
export type Planned = {
  readonly plan: Uint8Array | undefined;
  readonly timeouts: Uint8Array | undefined;
  readonly count: number;
  readonly items: Uint32Array;
  readonly seen: Float64Array;
  /** Of the slots that were given out, and of those that results in the entry free. */
  readonly sessions: Uint32Array;
  readonly freed: Uint32Array;
  /** Of which lines these slots were given to somebody. */
  readonly lines: readonly Line[];
  /** Flows of due times that become queued executions since no slot was free, one for each (P4). */
  readonly queueing: readonly Flow[];
  /** Jobs and keys of which results in the entry tell, while somebody waits for the end of an execution. */
  readonly ended: readonly number[];
  readonly endedKeys: ReadonlySet<ConcurrencyKey>;
};
