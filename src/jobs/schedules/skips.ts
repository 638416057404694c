// Upcoming runs that users asked to skip, held in memory and as one cold row per job. A skip names one exact due time. If the job is no
// longer due at that time, the skip has no effect, and is dropped once the job passes a later due time.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

/** A placeholder time that means "the job's next run". Used for jobs whose interval is measured from the end of each run. */
export const NEXT_RUN = 0;

export type SkipRow = { readonly atMs: number; readonly by: string; readonly reason: string; readonly askedAtMs: number };

export function isAhead(atMs: number, nowMs: number): boolean {
  return atMs === NEXT_RUN || atMs > nowMs;
}

const none: readonly SkipRow[] = [];

export class Skips {
  /** Each job's skips, earliest first. */
  readonly rows = new Map<number, readonly SkipRow[]>();
  /** How many runs were skipped at a user's request since this process started. This count isn't replicated. */
  recorded = 0;
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  has(job: number): boolean {
    return this.rows.size > 0 && this.rows.has(job);
  }

  of(job: number): readonly SkipRow[] {
    return this.rows.get(job) ?? none;
  }

  /** The skip for `dueMs`, which is the job's next due time. */
  ofNext(job: number, dueMs: number): SkipRow | undefined {
    return this.rows.size === 0 ? undefined : this.of(job).find(({ atMs }) => atMs === dueMs || atMs === NEXT_RUN);
  }

  set(job: number, rows: readonly SkipRow[]): void {
    if (rows.length === 0) return this.drop(job);
    const sorted = rows.toSorted((a, b) => a.atMs - b.atMs);
    this.rows.set(job, sorted);
    this.cold.put(coldKeys.skip(job), utf8Bytes(JSON.stringify(sorted)));
  }

  /** Drops the job's skips for due times up to `lastMs`. Called after those due times have been recorded. */
  pass(job: number, lastMs: number): void {
    if (!this.has(job) || (this.of(job)[0] as SkipRow).atMs > lastMs) return;
    this.set(
      job,
      this.of(job).filter(({ atMs }) => atMs > lastMs),
    );
  }

  drop(job: number): void {
    if (this.rows.size > 0 && this.rows.delete(job)) this.cold.del(coldKeys.skip(job));
  }

  restore(job: number, value: Uint8Array): void {
    this.rows.set(job, JSON.parse(utf8Text(value)) as SkipRow[]);
  }
}
