// Decides which overdue runs start, and which are recorded as missed, skipped or unknown.
// - A run can misfire only if it was due before scheduling last resumed. Later runs are merely waiting their turn.
// - If any of a job's runs was more than `misfire.within` late when scheduling resumed, the misfire policy applies to all the runs that
//   were due by then. Otherwise they all start in order (H9). "fire_once_within" applies however late they are.

import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import type { PlanWriter } from "../../jobs/items.ts";
import { pauseOf, type ShardClass } from "../../jobs/tables/classes.ts";
import { awaitsRefresh } from "../../jobs/schedules/refresh.ts";
import type { State } from "../../jobs/state.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { ScheduleBook } from "../schedulebook.ts";
import { awaitsRunRoom } from "../../jobs/run-room.ts";
import { awaitsReplaced, runsOfParent } from "../../jobs/apply/admission.ts";

/** Writes the plan item for a due time that will run. The caller chooses its slot and kind (items.ts). */
export type Fire = (dueMs: number, nextDueMs: number) => void;

/** The time when scheduling last resumed: either a constant, or a function of a job's policies. */
export type Served = number | ((spec: ClassSpec) => number);

/** When scheduling last resumed for a queue. Returns Infinity while the queue or the cluster is paused. */
export function servedSince({ settings }: State, shared: ShardClass, sinceMs: number): number {
  const [{ queue, own = queue }, halt] = [shared, pauseOf(shared)];
  if (settings.halt !== undefined || halt !== undefined) return Number.POSITIVE_INFINITY;
  return Math.max(sinceMs, settings.resumedAtMs, settings.resumedAtMsOf(queue.name), settings.resumedAtMsOf(own.name));
}

/** Whether a run is late enough to misfire. Dependent jobs and alerts are exempt, because nothing would make them due again. */
export function isMisfire({ jobs }: State, job: number, dueMs: number, judgedAtMs: number, { misfire }: ClassSpec): boolean {
  if (misfire.policy === "fire_once_within") return !jobs.has(job, jobFlags.follows) && dueMs <= judgedAtMs;
  return judgedAtMs - dueMs > misfire.withinMs && !jobs.has(job, jobFlags.follows);
}

/**
 * Plans a misfire (H9), and returns the number of items written. One item records the missed runs. Another starts a run, if the policy
 * calls for one. The job stays due until it has caught up, which can take several log entries after a long outage.
 */
export function misfireItems(
  state: State,
  book: ScheduleBook,
  writer: PlanWriter,
  job: number,
  dueMs: number,
  judgedAtMs: number,
  spec: ClassSpec,
  fire: Fire,
): number {
  const { jobs } = state;
  const generation = jobs.generation[job] as number;
  const revision = jobs.revision[job] as number;
  const { policy, max, withinMs } = spec.misfire;
  const coversAll = policy !== "skip";
  const missed = book.missed(job, dueMs, coversAll ? judgedAtMs : judgedAtMs - withinMs - 1);
  const fireAll = policy === "fire_all" && missed.count <= max && !missed.more;
  const fireOnce = policy === "fire_once" || (policy === "fire_once_within" && judgedAtMs - missed.lastMs <= withinMs);
  if (fireAll || (fireOnce && missed.count === 1)) {
    fire(dueMs, book.next(job, dueMs));
    return 1;
  }
  if (fireOnce && !missed.more) {
    writer.range(job, generation, revision, dueMs, missed.beforeLastMs, missed.count - 1, missed.lastMs);
    fire(missed.lastMs, book.next(job, missed.lastMs));
    return 2;
  }
  const skipped = policy === "fire_all" && missed.count > max ? firstDueTimes(book, job, dueMs, missed.count - max) : missed;
  writer.range(job, generation, revision, dueMs, skipped.lastMs, skipped.count, book.next(job, skipped.lastMs));
  return 1;
}

/** Writes a single "missed" record for all due times from `dueMs` to `toMs`, regardless of the misfire policy. */
export function missedItem(
  state: State,
  book: ScheduleBook,
  writer: PlanWriter,
  job: number,
  dueMs: number,
  toMs: number,
  item: "range" | "paused" = "range",
): void {
  const { generation, revision } = state.jobs;
  const { count, lastMs } = book.missed(job, dueMs, toMs);
  writer[item](job, generation[job] as number, revision[job] as number, dueMs, lastMs, count, book.next(job, lastMs));
}

/**
 * Applies the overlap policy "skip" to the times that passed while the one at `dueMs` waited for a limit (H9d). Call it after writing that
 * time's item. Returns the number of items written.
 */
export function skipOverlapping(state: State, book: ScheduleBook, writer: PlanWriter, job: number, dueMs: number, nowMs: number): number {
  const { spec } = state.classOf(job);
  const fromMs = spec.overlap === "skip" ? book.next(job, dueMs) : 0;
  if (fromMs === 0 || fromMs > nowMs) return 0;
  const passed = book.between(job, fromMs, nowMs);
  const room = ownMax(spec) - 1;
  if (passed.count <= room) return 0;
  const { count, lastMs } = room === 0 ? passed : firstDueTimes(book, job, fromMs, passed.count - room);
  const { generation, revision } = state.jobs;
  writer.passed(job, generation[job] as number, revision[job] as number, fromMs, lastMs, count, book.next(job, lastMs));
  return 1;
}

/** Writes an "unknown" record for the due times that may have run before a restore (H15). The misfire policy doesn't apply. */
export function unsureItem(state: State, book: ScheduleBook, writer: PlanWriter, job: number, dueMs: number): void {
  const { generation, revision } = state.jobs;
  const { count, lastMs } = book.missed(job, dueMs, state.unsureUntilMs);
  writer.unsure(job, generation[job] as number, revision[job] as number, dueMs, lastMs, count, book.next(job, lastMs));
}

/**
 * Whether the state machine would ignore a run proposed for this job. That happens if the job's calendar has changed, or if it must
 * wait for room in the table of live executions. Planning the run anyway would tie up a key or slot that other jobs need.
 */
export function staysDue(state: State, job: number): boolean {
  return awaitsRefresh(state, job, state.jobs.dueAtMs[job] as number) || awaitsRunRoom(state, job);
}

function firstDueTimes(book: ScheduleBook, job: number, dueMs: number, count: number): { count: number; lastMs: number } {
  let lastMs = dueMs;
  for (let i = 1; i < count; i++) lastMs = book.next(job, lastMs);
  return { count, lastMs };
}

// Handles the runs that are already due when a job is about to be changed (H1f). Each of these runs is either queued with the old
// definition or recorded as not having run.

export class Owing {
  private readonly state: State;
  private readonly book: ScheduleBook;
  private readonly writer: PlanWriter;
  private readonly job: number;
  private readonly nowMs: number;
  /** How many executions the plan will create, based on the items written so far. */
  private made = 0;

  constructor(state: State, book: ScheduleBook, writer: PlanWriter, job: number, nowMs: number) {
    this.state = state;
    this.book = book;
    this.writer = writer;
    this.job = job;
    this.nowMs = nowMs;
  }

  fire(dueMs: number, nextMs: number): void {
    const { state, job, writer } = this;
    const generation = state.jobs.generation[job] as number;
    const revision = state.jobs.revision[job] as number;
    this.made++;
    writer.owed(job, generation, revision, dueMs, nextMs);
  }

  /** Applies the overlap policy to a due time that passed during normal operation. */
  settle(dueMs: number): void {
    const { state, book, job } = this;
    const { spec } = state.classOf(job);
    const isFull = (state.jobs.liveCount[job] as number) + runsOfParent(state, job, spec) + this.made >= ownMax(spec);
    const runsAnyway = spec.overlap === "allow" || (spec.overlap === "skip" && !isFull);
    if (runsAnyway || (this.made === 0 && awaitsReplaced(state, job))) return this.fire(dueMs, book.next(job, dueMs));
    if (spec.overlap === "skip") return this.pass(dueMs, dueMs, 1, book.next(job, dueMs));
    const { count, lastMs, beforeLastMs } = book.missed(job, dueMs, this.nowMs);
    if (count > 1) this.pass(dueMs, beforeLastMs, count - 1, lastMs);
    this.fire(lastMs, book.next(job, lastMs));
  }

  private pass(fromMs: number, toMs: number, count: number, nextMs: number): void {
    const { jobs } = this.state;
    const { job } = this;
    this.writer.passed(job, jobs.generation[job] as number, jobs.revision[job] as number, fromMs, toMs, count, nextMs);
  }
}
