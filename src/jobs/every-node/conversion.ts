// Converts an ordinary job to an every-node job or back, and refuses while conversion is unsafe (H26). An ordinary job tracks its runs in
// its own row, but an every-node job tracks them in the rows of its per-node copies. A conversion must therefore carry over the last due
// time, the run count and the runs in progress. Since state version 4.

import { supports } from "../../base/state-versions.ts";
import { copyId } from "../../definition/copies.ts";
import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import { firstCopyProblem, runsOnEveryNode } from "./rules.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findEnded } from "../tables/endedrows.ts";
import { carryRuns, runCountOf } from "../schedules/run-counts.ts";
import { runningOf } from "../apply/admission.ts";
import { CopyTimes } from "./skips.ts";

/** Refuses an update that turns `every_node` on or off before it is safe to do so. `text` is the job's new class as JSON. */
export function conversionProblem(state: State, job: number, text: string): Reply | undefined {
  const isParent = state.everyNode.isParent(job);
  if (!supports(state, "everyNodeConversion") || state.everyNode.isPassingOn || isParent === runsOnEveryNode(text)) return undefined;
  const problem = backfillProblem(state, isParent ? state.everyNode.copiesOf(job) : [job]);
  return problem ?? (isParent ? runningProblem(state, job, JSON.parse(text) as ClassSpec) : firstCopyProblem(state, text, 1));
}

function backfillProblem({ operations, jobs }: State, rows: readonly number[]): Reply | undefined {
  const running = [...operations.rows.values()].flatMap(({ backfill, endedAtMs, number }) => {
    const isOfJob = backfill !== undefined && rows.includes(backfill.job) && jobs.generation[backfill.job] === backfill.generation;
    return isOfJob && endedAtMs === 0 ? [number] : [];
  });
  if (running.length === 0) return undefined;
  return refused("converting_during_backfill", { number: Math.min(...running) });
}

/** Refuses to unset `every_node` while too many copies are running, because the job's overlap policy wouldn't count their runs. */
function runningProblem(state: State, parent: number, spec: ClassSpec): Reply | undefined {
  const running = state.everyNode.copiesOf(parent).reduce((sum, copy) => sum + runningOf(state, copy), 0);
  if (running < ownMax(spec)) return undefined;
  return refused("copies_running");
}

/** Returns the most recent due time among the job's copies, or 0. The time is adjusted to use the parent job's jitter. */
export function lastDueOfCopies(state: State, parent: number): number {
  const row = !supports(state, "everyNodeConversion") ? undefined : state.everyNode.parents.get(parent);
  if (row === undefined) return 0;
  const times = new CopyTimes(state, parent);
  const { jobId } = definitionOf(state, parent);
  const live = state.everyNode.copiesOf(parent).filter((copy) => state.jobs.lastAtMs[copy] !== 0);
  const ofEnded = row.ended.map(([node]) => findEnded(state, copyId(jobId, node))?.lastScheduledAtMs ?? 0);
  return Math.max(0, ...ofEnded, ...live.map((copy) => (state.jobs.lastAtMs[copy] as number) - times.shiftOf(copy)));
}

/** Each node counts its own runs of the job. Returns the highest of those counts. */
export function runsOfCopies(state: State, parent: number): number {
  const row = !supports(state, "everyNodeConversion") ? undefined : state.everyNode.parents.get(parent);
  if (row === undefined) return 0;
  const ofLive = state.everyNode.copiesOf(parent).map((copy) => runCountOf(state, copy)?.made ?? 0);
  return Math.max(row.earlierRuns ?? 0, ...ofLive, ...(row.runCounts ?? []).map(([, count]) => count));
}

/** Gives a job its copies' last due time and run count when `every_node` is turned off. Call this before deleting the copies. */
export function takeOverFromCopies(state: State, parent: number): void {
  const { jobs, clockMs } = state;
  jobs.lastAtMs[parent] = Math.max(jobs.lastAtMs[parent] as number, Math.min(clockMs, lastDueOfCopies(state, parent)));
  carryRuns(state, parent, runsOfCopies(state, parent));
}
