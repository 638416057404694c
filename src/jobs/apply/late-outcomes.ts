// A one-off job that is cancelled during its attempt counts as completed if that attempt completes (H22i). The operation that cancelled it
// first counts what is likely: a stopped attempt as cancelled, and one that is left running as not. The attempt's end corrects that.

import { supports } from "../../base/state-versions.ts";
import type { Ended } from "../definition.ts";
import { endings } from "../history.ts";
import type { State } from "../state.ts";
import { findDeleted } from "../tables/job-ids.ts";
import { changeEnded } from "../tables/endedrows.ts";
import { jobFlags } from "../tables/jobtable.ts";

const COMPLETED = endings.indexOf("completed");
/** Must match `origin` in executions.ts. */
const TRIGGER = 1;

/** Called before a job is cancelled, rather than deleted. */
export function awaitOutcome(state: State, job: number): void {
  const { jobs, live } = state;
  const slot = jobs.liveHead[job] as number;
  const isLastRun = jobs.has(job, jobFlags.oneShot) && jobs.liveCount[job] === 1 && jobs.dueAtMs[job] === 0;
  if (!isLastRun || !state.occupies(slot) || live.isReplaced(slot) || state.classOf(job).spec.everyNode === true) return;
  // A paused job has no due time either, but its own run may be still to come.
  if (live.originOf(slot) !== TRIGGER && supports(state, "promptStops")) state.ties.change(job, { cancelledBy: 0 });
}

/** Called when a cancelled job is deleted. It then stays so. */
export function ignoreOutcome(state: State, jobId: string): void {
  const job = supports(state, "promptStops") ? findDeleted(state, jobId) : 0;
  if (state.ties.has(job, "cancelledBy")) state.ties.change(job, { isDeletedToo: true });
}

/** Called when a cancelled job leaves the table. Returns its row as it is now. */
export function takeOutcome(state: State, job: number, jobId: string, ended: Ended): Ended {
  if (!state.ties.has(job, "cancelledBy") || state.jobs.lastEnding(job) !== COMPLETED || state.ties.of(job).isDeletedToo) return ended;
  const completed = { ...ended, status: "completed", keepsId: false, isOnHold: false, lastEnding: undefined };
  changeEnded(state, jobId, ended, completed);
  return completed;
}

/** Called when a cancelled job leaves the table, even if another has taken its id. */
export function countOutcome({ ties, jobs, operations }: State, job: number): void {
  const operation = ties.has(job, "cancelledBy") ? operations.rows.get(ties.of(job).cancelledBy as number) : undefined;
  if (operation === undefined) return;
  const { done, running, leftRunning = 0 } = operation;
  const isCancelled = jobs.lastEnding(job) !== COMPLETED;
  if (running !== "cancel") operations.put({ ...operation, done: done + Number(isCancelled), leftRunning: leftRunning - 1 });
  else if (!isCancelled) operations.put({ ...operation, done: done - 1 });
}
