// Run counters for jobs with `max_executions`, one cold row each.
// (N1) Every scheduled execution counts, whatever its outcome. Missed, skipped and manually started runs don't.

import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { jobFlags, type JobTable } from "../tables/jobtable.ts";

type Rows = { readonly jobs: JobTable; readonly cold: ColdRows };
export type RunCount = { readonly made: number; readonly most: number };

const scratch = new ByteWriter(8);

/** Undefined for a job with no run limit. */
export function runCountOf({ jobs, cold }: Rows, job: number): RunCount | undefined {
  const stored = jobs.has(job, jobFlags.counted) ? cold.get(coldKeys.runCount(job)) : undefined;
  if (stored === undefined) return undefined;
  const input = new ByteReader(stored);
  return { made: input.u32(), most: input.u32() };
}

/** The run count to pass on to a job or per-node copy that takes this job's place. Undefined before state version 4. */
export function runsToCarry(rows: Rows & { readonly version: number }, job: number): number | undefined {
  return !supports(rows, "everyNodeConversion") ? undefined : runCountOf(rows, job)?.made;
}

/** Raises the job's run count to `made`, the count inherited from the job or copy that it replaces. */
export function carryRuns(rows: Rows, job: number, made: number): void {
  const count = runCountOf(rows, job);
  if (count !== undefined && made > count.made) store(rows, job, { made, most: count.most });
}

export function isUsedUp(rows: Rows, job: number): boolean {
  const count = runCountOf(rows, job);
  return count !== undefined && count.made >= count.most;
}

/** Sets the job's run limit without resetting its run count. Pass undefined to remove the limit. */
export function limitRuns(rows: Rows, job: number, most: number | undefined): void {
  const before = runCountOf(rows, job);
  if (most === undefined && before === undefined) return;
  if (most === undefined) rows.cold.del(coldKeys.runCount(job));
  rows.jobs.mark(job, jobFlags.counted, most !== undefined);
  if (most !== undefined) store(rows, job, { made: before?.made ?? 0, most });
}

/** Counts a run, and returns whether it was the last one allowed. */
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
