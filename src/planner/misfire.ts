// Owns: what becomes of due times that have passed: which of them run, and which are recorded as missed, skipped or unknown.
// - R is the moment from which on somebody has looked after due times without a break. What passed before it is caught up: if nothing of
//   it was older than `within` all of it runs, one after the other, else the policy decides about all of it (H9). What passed since then
//   waited for its turn, which is no misfire.
// - While the state is of the first version the policy decides only about what is older than `within`: the items for the rest are of the
//   second.

import type { ClassSpec } from "../definition/spec.ts";
import type { PlanWriter } from "../jobs/items.ts";
import type { QueueRow } from "../jobs/tables/groups.ts";
import { awaitsRefresh } from "../jobs/refresh.ts";
import type { State } from "../jobs/state.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import type { ScheduleBook } from "./schedulebook.ts";

/** How the due time that runs is written: with a place for it, and as what (items.ts). Returns where its job is due next. */
export type Fire = (dueMs: number, nextDueMs: number) => void;

/** Since when due times were looked after without a break: one time for all jobs, or by a job's `misfire.within`. */
export type Served = number | ((withinMs: number) => number);

/** R for the jobs of a queue: nobody looks after them while it is paused, or the cluster; Infinity until that is over. */
export function servedSince({ settings }: State, { name, halt }: QueueRow, sinceMs: number): number {
  if (settings.halt !== undefined || halt !== undefined) return Number.POSITIVE_INFINITY;
  return Math.max(sinceMs, settings.resumedAtMs, settings.resumedAtMsOf(name));
}

/**
 * Whether what passed since `dueMs` is for the misfire policy; if not, each due time of it is run. So is what others made due, however late
 * it is: nothing would make it due again.
 */
export function isMisfire({ jobs }: State, job: number, dueMs: number, judgedAtMs: number, { misfire }: ClassSpec): boolean {
  return judgedAtMs - dueMs > misfire.withinMs && !jobs.has(job, jobFlags.follows);
}

/**
 * Items for a due time that was older than `within` when somebody came (H9): what the policy fires, and one range record for what it does
 * not. Returns how many. The job stays due until it has caught up, so long gaps take several entries.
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
  const isOfAll = state.version > 1 && policy !== "skip";
  const missed = book.missed(job, dueMs, isOfAll ? judgedAtMs : judgedAtMs - withinMs - 1);
  const fireAll = policy === "fire_all" && missed.count <= max && !missed.more;
  if (fireAll || (policy === "fire_once" && missed.count === 1)) {
    fire(dueMs, book.next(job, dueMs));
    return 1;
  }
  if (policy === "fire_once" && !missed.more) {
    writer.range(job, generation, revision, dueMs, missed.beforeLastMs, missed.count - 1, missed.lastMs);
    fire(missed.lastMs, book.next(job, missed.lastMs));
    return 2;
  }
  const skipped = policy === "fire_all" && !missed.more ? firstOf(book, job, dueMs, missed.count - max) : missed;
  writer.range(job, generation, revision, dueMs, skipped.lastMs, skipped.count, book.next(job, skipped.lastMs));
  return 1;
}

/** One record for all due times from `dueMs` to `toMs`, whatever the policy says. */
export function missedItem(state: State, book: ScheduleBook, writer: PlanWriter, job: number, dueMs: number, toMs: number): void {
  const { generation, revision } = state.jobs;
  const { count, lastMs } = book.missed(job, dueMs, toMs);
  writer.range(job, generation[job] as number, revision[job] as number, dueMs, lastMs, count, book.next(job, lastMs));
}

/** The item for the due times of a job that an earlier cluster may have run (H15); the misfire policy has no say in them. */
export function unsureItem(state: State, book: ScheduleBook, writer: PlanWriter, job: number, dueMs: number): void {
  const { generation, revision } = state.jobs;
  const { count, lastMs } = book.missed(job, dueMs, state.unsureUntilMs);
  writer.unsure(job, generation[job] as number, revision[job] as number, dueMs, lastMs, count, book.next(job, lastMs));
}

/**
 * Whether apply would leave a job due, whatever is proposed: its calendar has changed, or it follows others and no live row is free.
 * Each plan would reserve a key or a slot for it that others need.
 */
export function staysDue(state: State, job: number): boolean {
  const { jobs, live, capacity } = state;
  return awaitsRefresh(state, job, jobs.dueAtMs[job] as number) || (live.pool.count >= capacity.liveMax && jobs.has(job, jobFlags.follows));
}

/** The first `count` due times from `dueMs` on. */
function firstOf(book: ScheduleBook, job: number, dueMs: number, count: number): { count: number; lastMs: number } {
  let lastMs = dueMs;
  for (let i = 1; i < count; i++) lastMs = book.next(job, lastMs);
  return { count, lastMs };
}
