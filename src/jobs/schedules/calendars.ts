// Calendars of days off, held in memory and as one cold row each. Only the leader applies them to schedules (schedule/holidays.ts).
// (C1) After a calendar changes, its jobs' due times are recomputed once, in job number order. Progress is stored, so the next leader can
//      resume. If the calendar changes again meanwhile, the last change wins.
// (C2) Two indexes, rebuilt at load, avoid full scans: the schedules that use each calendar, and the jobs left without a due time.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

/** `date` is in the form 2026-12-25. */
export type CalendarDate = { readonly date: string; readonly name?: string | undefined };

/** The fields that callers set. Dates are sorted and unique, and weekend days look like "SAT". */
export type CalendarFields = { readonly dates: readonly CalendarDate[]; readonly weekend: readonly string[] };

export type CalendarRow = CalendarFields & {
  readonly name: string;
  /** The log index and time of the last change. */
  readonly index: number;
  readonly atMs: number;
  readonly by: string;
};

/** Progress in recomputing due times (C1). `from` is the next job number; `atMs` is the time of the oldest pending change. */
export type Refresh = { readonly name: string; readonly index: number; readonly atMs: number; readonly from: number };

const none: ReadonlySet<number> = new Set();

export class Calendars {
  readonly rows = new Map<string, CalendarRow>();
  readonly refreshes = new Map<string, Refresh>();
  /** For each calendar name, the schedules that use that calendar (C2). */
  private readonly schedules = new Map<string, Set<number>>();
  /** The jobs that have no due times left (C2). The set has a size limit, and its entries may be stale. */
  readonly stopped = new Set<number>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  put(calendar: CalendarRow): void {
    this.rows.set(calendar.name, calendar);
    this.cold.put(coldKeys.calendar(calendar.name), utf8Bytes(JSON.stringify(calendar)));
  }

  remove(name: string): void {
    if (this.rows.delete(name)) this.cold.del(coldKeys.calendar(name));
  }

  schedulesWith(name: string): ReadonlySet<number> {
    return this.schedules.get(name) ?? none;
  }

  names(name: string, schedule: number, isUsed: boolean): void {
    const known = this.schedules.get(name) ?? new Set<number>();
    if (isUsed) this.schedules.set(name, known.add(schedule));
    else if (known.delete(schedule) && known.size === 0) this.schedules.delete(name);
  }

  stop(job: number): void {
    if (this.stopped.size < limits.stoppedJobsNoted) this.stopped.add(job);
  }

  /** Saves the progress of recomputing a calendar's due times. A `from` of 0 means that the work is complete. */
  refresh(refresh: Refresh): void {
    const key = coldKeys.refresh(refresh.name);
    if (refresh.from === 0) {
      if (this.refreshes.delete(refresh.name)) this.cold.del(key);
      return;
    }
    this.refreshes.set(refresh.name, refresh);
    this.cold.put(key, utf8Bytes(JSON.stringify(refresh)));
  }

  /** Called when the clock is set back to `toMs`. Moves any later timestamps back to that time. */
  setBack(toMs: number): void {
    for (const refresh of this.refreshes.values()) if (refresh.atMs > toMs) this.refresh({ ...refresh, atMs: toMs });
  }

  restore(value: Uint8Array): void {
    const calendar = JSON.parse(utf8Text(value)) as CalendarRow;
    this.rows.set(calendar.name, calendar);
  }

  restoreRefresh(value: Uint8Array): void {
    const refresh = JSON.parse(utf8Text(value)) as Refresh;
    this.refreshes.set(refresh.name, refresh);
  }
}
