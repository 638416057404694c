// Decides when finished one-off jobs are archived to disk. A job is normally archived by the log entry that ends it. Under peak load,
// archiving is delayed to leave the CPU free for starting jobs. The delay is limited, so that the job table can't keep growing.
// While callers wait for the entries, jobs are archived in groups, which costs each of them less.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import type { Pace } from "../time/pace.ts";
import { jobsPerEntry, type DiskPace } from "../upkeep/reclaimer.ts";

type ArchivePace = Pick<Pace, "archiveCalmMs" | "archiveBusyItems" | "archiveDelayMaxMs" | "archiveJobs">;
/** Describes a log entry: its number of starts and results, the size of its client changes, and how many jobs it archives. */
type EntryStats = { readonly planItems: number; readonly changeBytes: number; readonly archived?: number | undefined };
type AppendedBodies = { readonly appendedBytes: number };

export class Archiving {
  private readonly state: State;
  private readonly pace: ArchivePace;
  private readonly bodies: AppendedBodies | undefined;
  private readonly diskPace: DiskPace | undefined;
  private busyAtMs = Number.NEGATIVE_INFINITY;
  /** When the archive backlog was last empty. */
  private emptyAtMs: number;
  private entriesInFlight = 0;
  private groupUntilMs = Number.NEGATIVE_INFINITY;

  constructor(state: State, pace: ArchivePace, bodies: AppendedBodies | undefined, nowMs: number, diskPace?: DiskPace) {
    this.diskPace = diskPace;
    this.state = state;
    this.pace = pace;
    this.bodies = bodies;
    this.emptyAtMs = nowMs;
  }

  /** Whether the leader should propose an entry just to archive jobs. */
  isReady(nowMs: number): boolean {
    if (this.state.jobs.pool.parkedCount === 0) this.emptyAtMs = nowMs;
    return this.state.jobs.pool.parkedCount > 0 && nowMs >= this.groupUntilMs && this.entriesInFlight === 0 && this.isTime(nowMs);
  }

  command(nowMs: number, results: number, hasCallers = false): Extract<Command, { kind: "archive" }> | undefined {
    if (results >= this.pace.archiveBusyItems) this.busyAtMs = nowMs;
    const { parkedCount } = this.state.jobs.pool;
    if (parkedCount === 0) this.groupUntilMs = hasCallers ? nowMs + limits.archiveGroupMaxMs : nowMs;
    if (parkedCount + results >= limits.archiveGroupJobs) this.groupUntilMs = nowMs;
    if (nowMs < this.groupUntilMs) return undefined;
    const backlog = this.isReady(nowMs) ? this.pace.archiveJobs : 0;
    if (results + backlog === 0 || !this.isTime(nowMs)) return undefined;
    if (Number.isFinite(this.diskPace?.stepBytes)) {
      const most = backlog && Math.min(backlog, jobsPerEntry(this.state, this.state.jobs.pool.firstParked(), this.diskPace));
      return most === 0 ? undefined : { kind: "archive", most };
    }
    // Archive two jobs for every result that comes in, so that the backlog shrinks even under load.
    return { kind: "archive", most: Math.min(2 * results + backlog, limits.archiveJobsMax) };
  }

  /** Called for each proposed entry. An entry with many starts and results, or a large batch of new jobs, indicates peak load. */
  proposed(nowMs: number, { planItems, changeBytes, archived }: EntryStats): void {
    if (planItems >= this.pace.archiveBusyItems || changeBytes >= limits.archiveBusyBytes) this.busyAtMs = nowMs;
    if (archived !== undefined) this.entriesInFlight++;
  }

  /** Called when an entry with an archive command has been applied or lost. */
  settled(): void {
    this.entriesInFlight--;
  }

  private isTime(nowMs: number): boolean {
    if (this.diskPace?.mustWait === true) return false;
    // Only a checkpoint frees the room that archived jobs took in the database (H49g).
    if (this.bodies !== undefined && this.bodies.appendedBytes >= limits.archiveAheadBytes) return false;
    return nowMs - this.busyAtMs >= this.pace.archiveCalmMs || nowMs - this.emptyAtMs >= this.pace.archiveDelayMaxMs;
  }
}
