// Decides when finished one-shots get their cold rows (src/jobs/tables/endedrows.ts). In calm times that happens in the entry that ends
// them. During a peak it waits, so that the processors start jobs instead, but not for ever: the table would only grow.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import type { Pace } from "../time/pace.ts";

type ArchivePace = Pick<Pace, "archiveCalmMs" | "archiveBusyItems" | "archiveDelayMaxMs" | "archiveJobs">;
/** Of an entry: its starts and results, the bytes of callers' changes, and how many jobs it archives if it has the command. */
type Proposed = { readonly planItems: number; readonly changeBytes: number; readonly archived?: number | undefined };

export class Archiving {
  private readonly state: State;
  private readonly pace: ArchivePace;
  private busyAtMs = Number.NEGATIVE_INFINITY;
  /** When no job last waited to be archived. */
  private emptyAtMs: number;
  private entriesInFlight = 0;

  constructor(state: State, pace: ArchivePace, nowMs: number) {
    this.state = state;
    this.pace = pace;
    this.emptyAtMs = nowMs;
  }

  /** Whether an entry is worth making for this alone. */
  isReady(nowMs: number): boolean {
    if (this.state.jobs.pool.parkedCount === 0) this.emptyAtMs = nowMs;
    return this.state.jobs.pool.parkedCount > 0 && this.entriesInFlight === 0 && this.isTime(nowMs);
  }

  /** What goes behind so many results in the next entry. */
  command(nowMs: number, results: number): Extract<Command, { kind: "archive" }> | undefined {
    if (results >= this.pace.archiveBusyItems) this.busyAtMs = nowMs;
    const backlog = this.isReady(nowMs) ? this.pace.archiveJobs : 0;
    if (this.state.version < 3 || results + backlog === 0 || !this.isTime(nowMs)) return undefined;
    // While it is overdue, more go than come.
    return { kind: "archive", most: Math.min(2 * results + backlog, limits.archiveJobsMax) };
  }

  /** An entry was taken. A long list of new jobs is a peak too. */
  proposed(nowMs: number, { planItems, changeBytes, archived }: Proposed): void {
    if (planItems >= this.pace.archiveBusyItems || changeBytes >= limits.archiveBusyBytes) this.busyAtMs = nowMs;
    if (archived !== undefined) this.entriesInFlight++;
  }

  /** An entry with the command was applied or lost. */
  settled(): void {
    this.entriesInFlight--;
  }

  private isTime(nowMs: number): boolean {
    return nowMs - this.busyAtMs >= this.pace.archiveCalmMs || nowMs - this.emptyAtMs >= this.pace.archiveDelayMaxMs;
  }
}
