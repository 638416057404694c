// Owns: calendars: which days are days off. Few, so all are in memory; each is a cold row. What schedules make of them is
// src/schedule/holidays.ts's, and decided by leaders alone.
// (C1) After a change of a calendar the due times of the jobs that name it are looked at once, in the order of their numbers. How far this
//      is, is a cold row too, so that the next leader goes on. Of several changes before that the last one counts.
// (C2) Which schedules name a calendar, and which jobs one has left without due times, is known without a look at all of them; it follows
//      from the rows, and is made anew at load.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "./cold.ts";

/** `date` like 2026-12-25. */
export type CalendarDate = { readonly date: string; readonly name?: string | undefined };

/** What callers set of one: dates in their order, each once; days of the week as "SAT". */
export type CalendarFields = { readonly dates: readonly CalendarDate[]; readonly weekend: readonly string[] };

export type CalendarRow = CalendarFields & {
  readonly name: string;
  /** Log index and time of its newest change. */
  readonly index: number;
  readonly atMs: number;
  readonly by: string;
};

/** Jobs from number `from` on were not looked at since the change (C1), the first one of them if there were several meanwhile. */
export type Refresh = { readonly name: string; readonly index: number; readonly atMs: number; readonly from: number };

const none: ReadonlySet<number> = new Set();

export class Calendars {
  readonly rows = new Map<string, CalendarRow>();
  readonly refreshes = new Map<string, Refresh>();
  /** References of the schedules that name each (C2). */
  private readonly schedules = new Map<string, Set<number>>();
  /** Jobs that came to be without due times, the first of them (C2). Some may have some again. */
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

  /** A schedule that names this calendar is used, or is so no more. */
  names(name: string, schedule: number, isUsed: boolean): void {
    const known = this.schedules.get(name) ?? new Set<number>();
    if (isUsed) this.schedules.set(name, known.add(schedule));
    else if (known.delete(schedule) && known.size === 0) this.schedules.delete(name);
  }

  stop(job: number): void {
    if (this.stopped.size < limits.stoppedJobsNoted) this.stopped.add(job);
  }

  /** With `from` 0 all were looked at. */
  refresh(refresh: Refresh): void {
    const key = coldKeys.refresh(refresh.name);
    if (refresh.from === 0) {
      if (this.refreshes.delete(refresh.name)) this.cold.del(key);
      return;
    }
    this.refreshes.set(refresh.name, refresh);
    this.cold.put(key, utf8Bytes(JSON.stringify(refresh)));
  }

  /** The clock was ahead of this time, and goes on from it. */
  setBack(toMs: number): void {
    for (const refresh of this.refreshes.values()) if (refresh.atMs > toMs) this.refresh({ ...refresh, atMs: toMs });
  }

  /** Load: rows as they were stored. */
  restore(value: Uint8Array): void {
    const calendar = JSON.parse(utf8Text(value)) as CalendarRow;
    this.rows.set(calendar.name, calendar);
  }

  restoreRefresh(value: Uint8Array): void {
    const refresh = JSON.parse(utf8Text(value)) as Refresh;
    this.refreshes.set(refresh.name, refresh);
  }
}
