// Recomputes due times after a calendar change. Progress is replicated, so the next leader can resume (jobs/schedules/calendars.ts, C1).
// (F1) Jobs are scanned only after all earlier proposals have been applied, because those proposals used the old calendar.
// - A run that falls due during the scan is delayed but not lost. Its job is re-armed even if the due time hasn't changed.

import type { Command, RedueRow } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import type { Refresh } from "../../jobs/schedules/calendars.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { limits } from "../../limits.ts";
import { searches } from "../../schedule/steps.ts";
import type { ScheduleBook } from "../schedulebook.ts";

/** How many jobs to scan before checking the time budget again, unless one of them needs a search. */
const JOBS_PER_SLICE = 256;

export class CalendarRefresh {
  private readonly state: State;
  private readonly book: ScheduleBook;
  private current: Refresh | undefined;
  /** The index of the last entry that the leader had proposed when it noticed the calendar change (F1). */
  private afterIndex = 0;
  private isProposed = false;
  /** Indexed by schedule reference: 1 if the schedule uses the calendar. */
  private named: Uint8Array | undefined;
  private job = 0;
  private rows: RedueRow[] = [];

  constructor(state: State, book: ScheduleBook) {
    this.state = state;
    this.book = book;
  }

  /** Scans jobs until `isOver()` reports that time is up. Returns a command once the batch is full or the scan is complete. */
  look(nowMs: number, lastProposed: number, isOver: () => boolean): Command | undefined {
    const { appliedIndex, calendars, jobs } = this.state;
    const [refresh] = calendars.refreshes.values();
    if (refresh === undefined) return undefined;
    if (refresh !== this.current) this.begin(refresh, lastProposed);
    if (this.isProposed || appliedIndex < this.afterIndex) return undefined;
    this.named ??= this.schedulesNaming(refresh.name);
    while (this.job !== 0 && this.rows.length < limits.redueRowsMax) {
      if (isOver()) return undefined;
      for (let left = JOBS_PER_SLICE, { steps } = searches; left > 0 && this.job !== 0 && steps === searches.steps; left--) {
        if (this.named[jobs.schedule[this.job] as number] === 1) this.add(this.job, refresh, nowMs);
        this.job = jobs.pool.nextUsed(this.job);
      }
    }
    this.isProposed = true;
    const { name, index, from } = refresh;
    return { kind: "refresh", name, index, from, next: this.job, rows: this.rows };
  }

  private begin(refresh: Refresh, lastProposed: number): void {
    if (refresh.index !== this.current?.index) this.afterIndex = lastProposed;
    this.current = refresh;
    this.isProposed = false;
    this.rows = [];
    this.named = undefined;
    this.job = this.state.jobs.pool.nextUsed(refresh.from - 1);
  }

  private schedulesNaming(calendar: string): Uint8Array {
    const isNaming = new Uint8Array(this.state.schedules.end);
    for (const schedule of this.state.calendars.schedulesWith(calendar)) isNaming[schedule] = 1;
    return isNaming;
  }

  private add(job: number, { atMs, index }: Refresh, nowMs: number): void {
    const { jobs } = this.state;
    const seenMs = jobs.dueAtMs[job] as number;
    if (!jobs.enabled(job) || (seenMs !== 0 && seenMs <= atMs)) return;
    const correctMs = this.book.first(job, Math.max(atMs, jobs.lastAtMs[job] as number));
    // A job created after the change must not catch up on runs from before it existed.
    const dueMs = correctMs !== seenMs && definitionOf(this.state, job).uid > index ? seenMs : correctMs;
    if (dueMs === seenMs && seenMs > nowMs + limits.refreshSoonMs) return;
    this.rows.push({ job, generation: jobs.generation[job] as number, revision: jobs.revision[job] as number, seenMs, dueMs });
  }
}
