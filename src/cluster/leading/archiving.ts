// Decides when finished one-off jobs are archived to disk. Normally that happens in the entry that ends them. During a peak it is deferred
// to leave the CPU for starting jobs, but only for a limited time, or the table would keep growing.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import type { Pace } from "../time/pace.ts";

type ArchivePace = Pick<Pace, "archiveCalmMs" | "archiveBusyItems" | "archiveDelayMaxMs" | "archiveJobs">;
/** An entry's number of starts and results, its bytes of client changes, and the number of jobs it archives, if any. */
type EntryStats = { readonly planItems: number; readonly changeBytes: number; readonly archived?: number | undefined };

export class Archiving {
  private readonly state: State;
  private readonly pace: ArchivePace;
  private busyAtMs = Number.NEGATIVE_INFINITY;
  /** When the archive backlog was last empty. */
  private emptyAtMs: number;
  private entriesInFlight = 0;

  constructor(state: State, pace: ArchivePace, nowMs: number) {
    this.state = state;
    this.pace = pace;
    this.emptyAtMs = nowMs;
  }

  /** Whether archiving alone justifies a new entry. */
  isReady(nowMs: number): boolean {
    if (this.state.jobs.pool.parkedCount === 0) this.emptyAtMs = nowMs;
    return this.state.jobs.pool.parkedCount > 0 && this.entriesInFlight === 0 && this.isTime(nowMs);
  }

  command(nowMs: number, results: number): Extract<Command, { kind: "archive" }> | undefined {
    if (results >= this.pace.archiveBusyItems) this.busyAtMs = nowMs;
    const backlog = this.isReady(nowMs) ? this.pace.archiveJobs : 0;
    if (this.state.version < 3 || results + backlog === 0 || !this.isTime(nowMs)) return undefined;
    // Archive jobs faster than they finish, so an overdue backlog shrinks.
    return { kind: "archive", most: Math.min(2 * results + backlog, limits.archiveJobsMax) };
  }

  /** Called for each proposed entry. A large batch of new jobs also counts as a peak. */
  proposed(nowMs: number, { planItems, changeBytes, archived }: EntryStats): void {
    if (planItems >= this.pace.archiveBusyItems || changeBytes >= limits.archiveBusyBytes) this.busyAtMs = nowMs;
    if (archived !== undefined) this.entriesInFlight++;
  }

  /** Called when an entry with an archive command has been applied or lost. */
  settled(): void {
    this.entriesInFlight--;
  }

  private isTime(nowMs: number): boolean {
    return nowMs - this.busyAtMs >= this.pace.archiveCalmMs || nowMs - this.emptyAtMs >= this.pace.archiveDelayMaxMs;
  }
}
