// Owns: due times after a calendar has changed: what the schedules of the jobs that name it say since then. How far this is, is replicated,
// so that the next leader goes on (C1 of jobs/tables/calendars.ts).
// (F1) It begins when all is applied that was proposed before the change was: what is on its way was computed from the calendar before.
// - What comes due since the change is late and not lost: who was passed over meanwhile is told to the wheel anew, also where his due
//   time is right.

import type { Command, RedueRow } from "../jobs/command.ts";
import type { State } from "../jobs/state.ts";
import type { Refresh } from "../jobs/tables/calendars.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { limits } from "../limits.ts";
import type { ScheduleBook } from "./schedulebook.ts";

/** Between two looks at the clock. */
const JOBS_PER_LOOK = 256;

export class CalendarRefresh {
  private readonly state: State;
  private readonly book: ScheduleBook;
  private current: Refresh | undefined;
  /** The newest entry that was proposed when the change was seen (F1). */
  private afterIndex = 0;
  private isProposed = false;
  /** By reference of the schedule: 1 where it names the calendar. */
  private named: Uint8Array | undefined;
  private job = 0;
  private rows: RedueRow[] = [];

  constructor(state: State, book: ScheduleBook) {
    this.state = state;
    this.book = book;
  }

  /** Goes on until `isOver`; the command for the next rows when there are enough of them, or no more. */
  look(nowMs: number, lastProposed: number, isOver: () => boolean): Command | undefined {
    const { appliedIndex, calendars, jobs } = this.state;
    const [refresh] = calendars.refreshes.values();
    if (refresh === undefined) return undefined;
    if (refresh !== this.current) this.begin(refresh, lastProposed);
    if (this.isProposed || appliedIndex < this.afterIndex) return undefined;
    this.named ??= this.schedulesNaming(refresh.name);
    while (this.job !== 0 && this.rows.length < limits.redueRowsMax) {
      if (isOver()) return undefined;
      for (let left = JOBS_PER_LOOK; left > 0 && this.job !== 0; left--) {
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
    const rightMs = this.book.first(job, Math.max(atMs, jobs.lastAtMs[job] as number));
    // Who came after the change has nothing to make up for from before he came.
    const dueMs = rightMs !== seenMs && definitionOf(this.state, job).uid > index ? seenMs : rightMs;
    if (dueMs === seenMs && seenMs > nowMs + limits.refreshSoonMs) return;
    this.rows.push({ job, generation: jobs.generation[job] as number, revision: jobs.revision[job] as number, seenMs, dueMs });
  }
}
