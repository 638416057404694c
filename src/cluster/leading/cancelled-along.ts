// Puts the cancellations of a group's jobs into one entry, so that none starts between them, and no failover parts them (H22j).

import { findJob } from "../../jobs/apply/applychanges.ts";
import { isGroupItem } from "../../jobs/families/relatives.ts";
import type { State } from "../../jobs/state.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { Plannable } from "../../planner/changes.ts";
import type { Waiting } from "./proposals.ts";

/** The changes that follow this one in its entry. Nobody waits for their replies, which the caller gets by repeating them. */
export function cancelledAlong(state: State, waiting: Waiting<Plannable>): Waiting<Plannable>[] {
  if (waiting.change.kind !== "cancel" || waiting.change.along === undefined) return [];
  const { along, ...change } = waiting.change;
  const first = findJob(state, change.jobId);
  // A summary with dependents is refused, and would start if its items were cancelled.
  if (state.jobs.has(first, jobFlags.followed) && !isGroupItem(state, first)) return [];
  return along.map(({ jobId, key }) => ({ ...waiting, change: { ...change, jobId }, key, bytes: 0, answer: () => undefined }));
}
