// Counts a job's consecutive failed attempts across runs that were replaced (H28l). A job has a row only after one of its runs was cut
// short by a newer one, because until then the run itself counts its attempts.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";

export type Streak = {
  readonly failures: number;
  readonly lostNodes: number;
  /** The job's namespace, once the streak is long enough to be reported. */
  readonly reportedIn?: string | undefined;
};
type StoredStreak = Streak & { readonly error: string };

export class Streaks {
  /** The jobs that keep failing, by namespace. The iteration order can differ between replicas. */
  readonly reported = new Map<string, Set<number>>();
  /** How many streaks were reported in the log entries that this process has applied. This count isn't replicated. */
  reports = 0;
  private readonly rows = new Map<number, Streak>();
  private readonly cold: ColdRows;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  get size(): number {
    return this.rows.size;
  }

  get reportedCount(): number {
    return [...this.reported.values()].reduce((sum, jobs) => sum + jobs.size, 0);
  }

  of(job: number): Streak | undefined {
    return this.rows.size === 0 ? undefined : this.rows.get(job);
  }

  /** Errors can be long, so they aren't kept in memory. */
  lastErrorOf(job: number): string {
    const stored = this.cold.get(coldKeys.streak(job));
    return stored === undefined ? "" : decodeStreak(stored).error;
  }

  /** Returns false if the table is full. */
  set(job: number, streak: Streak, error: string): boolean {
    if (this.rows.size >= limits.streaksMax && !this.rows.has(job)) return false;
    this.cold.put(coldKeys.streak(job), utf8Bytes(JSON.stringify({ ...this.remember(job, streak), error })));
    return true;
  }

  drop(job: number): void {
    const streak = this.of(job);
    if (streak === undefined) return;
    this.rows.delete(job);
    this.cold.del(coldKeys.streak(job));
    if (streak.reportedIn === undefined) return;
    const jobs = this.reported.get(streak.reportedIn);
    jobs?.delete(job);
    if (jobs?.size === 0) this.reported.delete(streak.reportedIn);
  }

  restore(job: number, value: Uint8Array): void {
    this.remember(job, decodeStreak(value));
  }

  private remember(job: number, { failures, lostNodes, reportedIn }: Streak): Streak {
    // The fields have a fixed order, so that every replica writes the same bytes.
    const row = { failures, lostNodes, reportedIn };
    this.rows.set(job, row);
    if (reportedIn !== undefined) this.reported.set(reportedIn, (this.reported.get(reportedIn) ?? new Set<number>()).add(job));
    return row;
  }
}

function decodeStreak(value: Uint8Array): StoredStreak {
  return JSON.parse(utf8Text(value)) as StoredStreak;
}
