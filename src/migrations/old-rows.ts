// Converts rows from before state version 5, a few in each entry: a job's key and window leave the interned texts, and the bodies of
// finished jobs move to the files. A state of any later version may still have such rows.

import type { ByteReader } from "../base/bytes.ts";
import { expireEnded, hasAged } from "../jobs/apply/applyretention.ts";
import { reclass } from "../jobs/apply/reclass.ts";
import { acquireSchedule, classFits } from "../jobs/policies.ts";
import type { State } from "../jobs/state.ts";
import { findDeadLetter } from "../jobs/dead-letters/table.ts";
import { findDeleted } from "../jobs/tables/job-ids.ts";
import { moveEnded, storedEnded } from "../jobs/tables/endedrows.ts";
import { limits } from "../limits.ts";

/** Whether the job's key or window is still part of an interned text. */
export function hasInternedParts(state: State, job: number): boolean {
  return state.classOf(job).key !== undefined || state.windows.interned.has(state.jobs.schedule[job] as number);
}

/** Changes nothing that a user can see, so it needs no new revision. A job that finds no room stays as it is. */
export function applyUnshare(state: State, body: ByteReader): void {
  const { jobs, classes, schedules } = state;
  for (const job of JSON.parse(body.string()) as number[]) {
    if (!jobs.pool.has(job)) continue;
    const classText = classes.text(jobs.class[job] as number);
    if (state.classOf(job).key !== undefined && classFits(state, classText)) reclass(state, job, classText);
    const ref = jobs.schedule[job] as number;
    const text = schedules.text(ref);
    if (state.windows.interned.has(ref) && schedules.size < limits.schedulesMax + limits.schedulesSpare) {
      jobs.schedule[job] = acquireSchedule(state, job, text);
      schedules.release(ref);
    }
    jobs.rows.touch(job);
  }
}

export function applyMoveBodies(state: State, body: ByteReader): void {
  for (const jobId of JSON.parse(body.string()) as string[]) {
    const ended = storedEnded(state, jobId);
    if (ended === undefined || ended.place !== undefined) continue;
    if (hasAged(state, ended)) expireEnded(state, jobId, ended);
    else moveEnded(state, jobId, ended, findDeadLetter(state, jobId) !== undefined || findDeleted(state, jobId) !== 0);
  }
}
