// Skips the runs that users have asked to skip. A user may add or undo a skip after the leader has planned the run, so the skips in the
// current state take precedence over the plan (H27).

import type { PlanCursor } from "../items.ts";
import { skipNote } from "./one-run.ts";
import type { State } from "../state.ts";
import { NEXT_RUN } from "./skips.ts";

/** Checks whether the job's next run, at `dueMs`, should be skipped. If so, returns the reason to record in the history. */
export function takeSkip({ skips }: State, job: number, dueMs: number): string | undefined {
  const skip = skips.ofNext(job, dueMs);
  if (skip === undefined) return undefined;
  skips.recorded++;
  return skipNote(skip);
}

/** Whether a user has skipped a run in the planned range. If so, the plan is stale and the leader must split the range. */
export function coversSkip({ skips }: State, { job, atMs, toMs, events }: PlanCursor): boolean {
  return (
    toMs > atMs && events === undefined && skips.of(job).some((skip) => skip.atMs === NEXT_RUN || (skip.atMs >= atMs && skip.atMs <= toMs))
  );
}
