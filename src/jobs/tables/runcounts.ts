// Owns: of jobs whose schedule may make only so many executions: how many it has made. A cold row each, changed when one is made; what asks
// for no number has none.
// (N1) What counts is an execution that a due time became, however it ends. What was missed or skipped became none, and what somebody
//      started is beside the schedule.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { jobFlags, type JobTable } from "./jobtable.ts";

type Rows = { readonly jobs: JobTable; readonly cold: ColdRows };
export type RunCount = { readonly made: number; readonly most: number };

const scratch = new ByteWriter(8);

/** Undefined for a job that may run for ever. */
export function runCountOf({ jobs, cold }: Rows, job: number): RunCount | undefined {
  const stored = jobs.has(job, jobFlags.counted) ? cold.get(coldKeys.runCount(job)) : undefined;
  if (stored === undefined) return undefined;
  const input = new ByteReader(stored);
  return { made: input.u32(), most: input.u32() };
}

/** What passes to the row that takes over from this one. Before state version 4, nothing did. */
export function runsToCarry(rows: Rows & { readonly version: number }, job: number): number | undefined {
  return rows.version < 4 ? undefined : runCountOf(rows, job)?.made;
}

/** A row takes over from another that had `made` runs. */
export function carryRuns(rows: Rows, job: number, made: number): void {
  const count = runCountOf(rows, job);
  if (count !== undefined && made > count.made) store(rows, job, { made, most: count.most });
}

/** Whether its schedule may make no further execution. */
export function isUsedUp(rows: Rows, job: number): boolean {
  const count = runCountOf(rows, job);
  return count !== undefined && count.made >= count.most;
}

/** `most` undefined: for ever. What was made stays counted. */
export function limitRuns(rows: Rows, job: number, most: number | undefined): void {
  const before = runCountOf(rows, job);
  if (most === undefined && before === undefined) return;
  if (most === undefined) rows.cold.del(coldKeys.runCount(job));
  rows.jobs.mark(job, jobFlags.counted, most !== undefined);
  if (most !== undefined) store(rows, job, { made: before?.made ?? 0, most });
}

/** Counts one more. Returns whether it was the last. */
export function countRun(rows: Rows, job: number): boolean {
  const before = runCountOf(rows, job);
  if (before === undefined) return false;
  const made = before.made + 1;
  store(rows, job, { made, most: before.most });
  return made >= before.most;
}

function store({ cold }: Rows, job: number, { made, most }: RunCount): void {
  scratch.u32(made);
  scratch.u32(most);
  cold.put(coldKeys.runCount(job), scratch.copy());
}
