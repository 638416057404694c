// Decides which overdue runs start, and which are recorded as missed, skipped or unknown.
// - A run can misfire only if it was due before scheduling last resumed. Later runs are merely waiting their turn.
// - If any of a job's runs was more than `misfire.within` late when scheduling resumed, the misfire policy applies to all the runs that
//   were due by then. Otherwise they all start in order (H9). "fire_once_within" applies however late they are.

import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import { pauseOf } from "../../jobs/tables/classes.ts";
import { awaitsRefresh } from "../../jobs/schedules/refresh.ts";
import type { State } from "../../jobs/state.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { ScheduleBook } from "../schedulebook.ts";
import { awaitsRunRoom } from "../../jobs/run-room.ts";
import type { DueRange } from "../../schedule/ranges.ts";
import { arrivedAtMs } from "./series.ts";
import type { SkipAwareWriter, UnrunKind } from "./skips.ts";

/** Writes the plan item for a due time that will run. The caller chooses its slot and kind (items.ts). */
export type Fire = (dueMs: number, nextDueMs: number) => void;

/** The time when scheduling last resumed: either a constant, or a function of a job's policies. */
export type Served = number | ((spec: ClassSpec) => number);

/** Since when a job has been served without a break. Returns Infinity while its queue or the cluster is paused. */
export function servedSince(state: State, job: number, sinceMs: number): number {
  const { settings } = state;
  const shared = state.classOf(job);
  const [{ queue, own = queue }, halt] = [shared, pauseOf(shared)];
  if (settings.halt !== undefined || halt !== undefined) return Number.POSITIVE_INFINITY;
  const resumedAtMs = Math.max(settings.resumedAtMs, settings.resumedAtMsOf(queue.name), settings.resumedAtMsOf(own.name));
  return Math.max(sinceMs, resumedAtMs, arrivedAtMs(state, job) - 1);
}

/** Whether a run is late enough to misfire. Dependent jobs and alerts are exempt, because nothing would make them due again. */
export function isMisfire({ jobs }: State, job: number, dueMs: number, judgedAtMs: number, { misfire }: ClassSpec): boolean {
  if (misfire.policy === "fire_once_within") return !jobs.has(job, jobFlags.follows) && dueMs <= judgedAtMs;
  return judgedAtMs - dueMs > misfire.withinMs && !jobs.has(job, jobFlags.follows);
}

/**
 * Plans a misfire (H9), and returns the number of items written. One item records the missed runs. Another starts a run, if the policy
 * calls for one. With "fire_all", the job stays due until it has caught up.
 */
export function misfireItems(
  book: ScheduleBook,
  writer: SkipAwareWriter,
  job: number,
  dueMs: number,
  judgedAtMs: number,
  spec: ClassSpec,
  fire: Fire,
): number {
  const { policy, max, withinMs } = spec.misfire;
  const missed = book.missed(job, dueMs, policy === "skip" ? judgedAtMs - withinMs - 1 : judgedAtMs);
  const fireOnce = policy === "fire_once" || (policy === "fire_once_within" && judgedAtMs - missed.lastMs <= withinMs);
  if (fireOnce) return fireNewest(book, writer, "range", job, dueMs, missed, fire);
  if (policy !== "fire_all") writer.unrun("range", job, dueMs, missed);
  else {
    const older = missed.count > max || missed.isEstimate ? beforeNewest(book, job, dueMs, missed, max) : undefined;
    if (older === undefined) fire(dueMs, book.next(job, dueMs));
    else writer.unrun("range", job, dueMs, older);
  }
  return 1;
}

/** Runs the last due time of a range, and records the others. Returns the number of items written. */
export function fireNewest(
  book: ScheduleBook,
  writer: SkipAwareWriter,
  kind: UnrunKind,
  job: number,
  dueMs: number,
  range: DueRange,
  fire: Fire,
): number {
  const { count, lastMs, beforeLastMs } = range;
  if (count > 1) writer.unrun(kind, job, dueMs, { ...range, count: count - 1, lastMs: beforeLastMs });
  fire(lastMs, book.next(job, lastMs));
  return Math.min(count, 2);
}

/** What comes before the newest `count` due times of a range, if anything does. */
export function beforeNewest(book: ScheduleBook, job: number, dueMs: number, range: DueRange, count: number): DueRange | undefined {
  const newest = book.newest(job, dueMs, range.lastMs, count + 1);
  if (newest[0] === dueMs && newest.length <= count) return undefined;
  return { ...range, count: Math.max(1, range.count - newest.length + 1), lastMs: newest[0] as number };
}

/**
 * Applies the overlap policy "skip" to the times that passed while the one at `dueMs` waited for a limit (H9d). Call it after writing that
 * time's item. Returns the number of items written.
 */
export function skipOverlapping(
  state: State,
  book: ScheduleBook,
  writer: SkipAwareWriter,
  job: number,
  dueMs: number,
  nowMs: number,
): number {
  const { spec } = state.classOf(job);
  const fromMs = spec.overlap === "skip" ? book.next(job, dueMs) : 0;
  if (fromMs === 0 || fromMs > nowMs) return 0;
  const passed = book.between(job, fromMs, nowMs);
  const room = ownMax(spec) - 1;
  const older = room === 0 ? passed : beforeNewest(book, job, fromMs, passed, room);
  if (older === undefined) return 0;
  writer.unrun("passed", job, fromMs, older);
  return 1;
}

/** Writes an "unknown" record for the due times that may have run before a restore (H15). The misfire policy doesn't apply. */
export function unsureItem(state: State, book: ScheduleBook, writer: SkipAwareWriter, job: number, dueMs: number): void {
  writer.unrun("unsure", job, dueMs, book.missed(job, dueMs, state.unsureUntilMs));
}

/**
 * Whether the state machine would ignore a run proposed for this job. That happens if the job's calendar has changed, or if it must
 * wait for room in the table of live executions. Planning the run anyway would tie up a key or slot that other jobs need.
 */
export function staysDue(state: State, job: number): boolean {
  return awaitsRefresh(state, job, state.jobs.dueAtMs[job] as number) || awaitsRunRoom(state, job);
}
