// Writes the plan items for skipped runs. A skipped due time gets its own record, needs no slot, and is never a catch-up run (H27).

import { PlanWriter, planType } from "../jobs/items.ts";
import { awaitsRefresh } from "../jobs/refresh.ts";
import type { State } from "../jobs/state.ts";
import { NEXT_RUN } from "../jobs/tables/skips.ts";
import { isUnsure } from "../jobs/unsure.ts";
import { limits } from "../limits.ts";
import type { ScheduleBook } from "./schedulebook.ts";

type Span = Parameters<PlanWriter["range"]>;

/** A PlanWriter that splits each range of due times wherever the job has a skipped run. */
export class SkipAwareWriter extends PlanWriter {
  private readonly state: State;
  private readonly book: ScheduleBook;

  constructor(state: State, book: ScheduleBook) {
    super();
    this.state = state;
    this.book = book;
  }

  override range(...span: Span): void {
    for (const piece of this.pieces(span)) super.range(...piece);
  }

  override unsure(...span: Span): void {
    for (const piece of this.pieces(span)) super.unsure(...piece);
  }

  override passed(...span: Span): void {
    for (const piece of this.pieces(span)) super.passed(...piece);
  }

  override paused(...span: Span): void {
    for (const piece of this.pieces(span)) super.paused(...piece);
  }

  isSkipped(job: number, dueMs: number): boolean {
    return this.state.skips.has(job) && this.instants(job).includes(dueMs);
  }

  skip(job: number, dueMs: number): void {
    const { generation, revision } = this.state.jobs;
    this.fire(planType.skip, job, generation[job] as number, revision[job] as number, dueMs, this.book.next(job, dueMs), 0);
  }

  /**
   * Records skips for due runs that are stuck behind others or in a paused queue. These items aren't tracked as in flight, because a
   * duplicate is ignored as stale and a lost one is written again.
   */
  skipWaiting(nowMs: number): void {
    const { state } = this;
    const max = this.count + limits.skipsPerPlanMax;
    for (const job of state.skips.rows.keys()) {
      const dueMs = state.jobs.dueAtMs[job] as number;
      const isDue = dueMs !== 0 && dueMs <= nowMs && !awaitsRefresh(state, job, dueMs) && !isUnsure(state, job);
      if (isDue && this.isSkipped(job, dueMs)) this.skip(job, dueMs);
      if (this.count >= max) return;
    }
  }

  private instants(job: number): number[] {
    const { skips, jobs } = this.state;
    return skips.of(job).map(({ atMs }) => (atMs === NEXT_RUN ? (jobs.dueAtMs[job] as number) : atMs));
  }

  /** Splits a range at every skip. Even a skip that no longer matches a due time counts, since the state machine still honors it. */
  private pieces(span: Span): readonly Span[] {
    const [job, generation, revision, fromMs, toMs, , nextDueMs] = span;
    if (fromMs === toMs || !this.state.skips.has(job)) return [span];
    const instants = this.instants(job);
    const pieces: Span[] = [];
    for (let atMs = fromMs; atMs !== 0 && atMs <= toMs;) {
      const skipMs = Math.min(...instants.filter((each) => each >= atMs));
      const { lastMs, count } = this.book.between(job, atMs, Math.max(atMs, Math.min(toMs, skipMs - 1)));
      const nextMs = lastMs === toMs ? nextDueMs : this.book.next(job, lastMs);
      pieces.push([job, generation, revision, atMs, lastMs, count, nextMs]);
      atMs = nextMs;
    }
    return pieces;
  }
}
