// Handles the runs that are already due when a job is about to be changed (H1f). Each of these runs is either queued with the old
// definition or recorded as not having run.

import { runsOfParent, awaitsReplaced } from "../jobs/apply/admission.ts";
import type { PlanWriter } from "../jobs/items.ts";
import { ownMax } from "../definition/spec.ts";
import type { State } from "../jobs/state.ts";
import type { ScheduleBook } from "./schedulebook.ts";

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
