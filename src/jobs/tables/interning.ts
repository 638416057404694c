// Makes the tables of shared schedules and classes, and keeps what is derived from them up to date.

import { afterEndOf } from "../../definition/afterend.ts";
import { splitWindow, type InternedSchedule, type Window } from "../../definition/per-job.ts";
import { limits } from "../../limits.ts";
import { calendarIn } from "../schedules/refresh.ts";
import type { Calendars } from "../schedules/calendars.ts";
import { classFrom, type ShardClass } from "./classes.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import type { ConcurrencyKeys } from "../keys/table.ts";
import type { Groups } from "./groups.ts";
import { Interned } from "./interned.ts";
import { PagedColumns } from "./paged-columns.ts";
import { sparseColumn } from "../../base/sparse.ts";

type Tables = {
  readonly cold: ColdRows;
  readonly groups: Groups;
  readonly calendars: Calendars;
  readonly keys: ConcurrencyKeys;
  readonly windows: Windows;
  afterEndSchedules: number;
};

export function scheduleTable(tables: Tables): Interned<InternedSchedule> {
  const { cold, calendars, windows } = tables;
  const room = limits.schedulesMax + limits.schedulesSpare;
  const schedules = new Interned(coldKeys.schedules, room, cold, (text) => JSON.parse(text) as InternedSchedule);
  schedules.most = limits.schedulesMax;
  schedules.used = (ref, schedule, isUsed) => {
    if (!isUsed) windows.interned.delete(ref);
    else if (schedule.own === undefined && splitWindow(schedules.text(ref)).window !== undefined) windows.interned.add(ref);
    if (afterEndOf(schedule) !== undefined) tables.afterEndSchedules += isUsed ? 1 : -1;
    const calendar = calendarIn(schedule);
    if (calendar !== undefined) calendars.names(calendar.name, ref, isUsed);
  };
  return schedules;
}

export function classTable({ cold, groups, keys }: Tables, room: number): Interned<ShardClass> {
  const classes = new Interned(coldKeys.classes, room, cold, (text) => classFrom(text, groups));
  classes.held = ({ space }, by) => void (space.jobs += by);
  classes.used = (_, { space, spec, queue, own, key }, isUsed) => {
    if (!isUsed) groups.drop(queue);
    if (!isUsed && own !== undefined) groups.drop(own);
    space.countType(spec.jobType, isUsed ? 1 : -1);
    if (key !== undefined) keys.interned += isUsed ? 1 : -1;
  };
  return classes;
}

// Each job's own start, end and anchor (definition/per-job.ts). They stay in the row after the job has left, and count only while the
// job's schedule says so.

const PAGE_JOBS = 32;

export class Windows {
  readonly pages: PagedColumns;
  /** Derived: the schedules that still include a window, as before state version 5 (apply/reclass.ts). */
  readonly interned = new Set<number>();
  private readonly startMs: Float64Array;
  private readonly endMs: Float64Array;
  private readonly anchorMs: Float64Array;

  constructor(cold: ColdRows, jobRows: number) {
    this.startMs = sparseColumn<Float64Array>(Float64Array, jobRows);
    this.endMs = sparseColumn<Float64Array>(Float64Array, jobRows);
    this.anchorMs = sparseColumn<Float64Array>(Float64Array, jobRows);
    this.pages = new PagedColumns(cold, coldKeys.windows, PAGE_JOBS, [this.startMs, this.endMs, this.anchorMs]);
  }

  of(job: number): Window {
    return { startMs: this.startMs[job] as number, endMs: this.endMs[job] as number, anchorMs: this.anchorMs[job] as number };
  }

  assign(job: number, { startMs, endMs, anchorMs }: Window): void {
    this.write(this.startMs, job, startMs);
    this.write(this.endMs, job, endMs);
    this.write(this.anchorMs, job, anchorMs);
  }

  /** A column that no job uses is never written, and so takes no memory. */
  private write(column: Float64Array, job: number, ms: number): void {
    if (column[job] === ms) return;
    column[job] = ms;
    this.pages.touch(job);
  }
}
