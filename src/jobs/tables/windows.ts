// Each job's own start, end and anchor (definition/per-job.ts). They stay in the row after the job has left, and count only while the
// job's schedule says so.

import type { Window } from "../../definition/per-job.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { PagedColumns } from "./paged-columns.ts";
import { sparseColumn } from "../../base/sparse.ts";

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
