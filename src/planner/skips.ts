// Writes the plan items for skipped runs. A skipped due time gets its own record, needs no slot, and is never a catch-up run (H27).

import { isSeriesJob } from "../jobs/events.ts";
import { PlanWriter, planType } from "../jobs/items.ts";
import { awaitsRefresh } from "../jobs/refresh.ts";
import type { State } from "../jobs/state.ts";
import { isUnsure } from "../jobs/unsure.ts";
import { limits } from "../limits.ts";
import type { ScheduleBook } from "./schedulebook.ts";

type Span = Parameters<PlanWriter["range"]>;

/** A PlanWriter that splits each range of due times wherever the job has a skipped run, and names the events of a series. */
export class SkipAwareWriter extends PlanWriter {
  /** How many events of series it has named. */
  eventCount = 0;
  private readonly state: State;
  private readonly book: ScheduleBook;

  constructor(state: State, book: ScheduleBook) {
    super();
    this.state = state;
    this.book = book;
  }

  /** Several events can be due at once, as when `before` has passed for them. Only the first runs, and the others are missed (H61). */
  protected override fire(
    type: number,
    job: number,
    generation: number,
    revision: number,
    dueMs: number,
    nextMs: number,
    to: number,
  ): void {
    const series = isSeriesJob(this.state, job) ? this.book.series(job) : undefined;
    if (series === undefined) return super.fire(type, job, generation, revision, dueMs, nextMs, to);
    const eventMs = series.eventOf(dueMs);
    const others = series.between(eventMs, nextMs);
    this.eventCount += 1 + (others?.count ?? 0);
    this.events(eventMs, eventMs);
    super.fire(type, job, generation, revision, dueMs, others === undefined ? nextMs : dueMs + 1, to);
    if (others === undefined) return;
    this.events(others.fromMs, others.toMs);
    super.span(planType.crowded, job, generation, revision, dueMs + 1, dueMs + 1, others.count, nextMs);
  }

  protected override span(type: number, ...span: Span): void {
    for (const [job, generation, revision, fromMs, toMs, count, nextMs] of this.pieces(span)) {
      const series = isSeriesJob(this.state, job) ? this.book.series(job) : undefined;
      const eventMs = series?.eventOf(fromMs) ?? 0;
      const others = series?.between(eventMs, nextMs);
      const eventCount = series === undefined ? 0 : 1 + (others?.count ?? 0);
      this.eventCount += eventCount;
      if (series !== undefined) this.events(eventMs, others?.toMs ?? eventMs);
      super.span(type, job, generation, revision, fromMs, toMs, eventCount || count, nextMs);
    }
  }

  isSkipped(job: number, dueMs: number): boolean {
    return this.state.skips.has(job) && this.book.skipped(job).includes(dueMs);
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

  /** Splits a range at every skip. Even a skip that no longer matches a due time counts, since the state machine still honors it. */
  private pieces(span: Span): readonly Span[] {
    const [job, generation, revision, fromMs, toMs, , nextDueMs] = span;
    if (fromMs === toMs || !this.state.skips.has(job)) return [span];
    const instants = this.book.skipped(job);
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
