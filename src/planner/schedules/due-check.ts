// Corrects cron due times that were computed with different time zone data, as happens after a Node upgrade. Each leader scans all jobs
// once, a few at a time, and fixes wrong times with ordinary update commands (H14).
// (E1) No run is duplicated or lost. Only future due times are moved, and each is moved to the same occurrence under the new rules
//      (schedulebook.ts). A run that is already due fires unchanged, and the job's next run follows the new rules.
// (E2) Corrections are proposed in bounded batches. Each waits for the previous batch to be applied, with a timeout in case it was lost.

import type { Command, JobRef } from "../../jobs/command.ts";
import { awaitsRefresh } from "../../jobs/schedules/refresh.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import { redatedCommand } from "../changes.ts";
import type { ScheduleBook } from "../schedulebook.ts";

export class DueCheck {
  corrected = 0;
  isDone = false;
  private readonly state: State;
  private readonly book: ScheduleBook;
  /** The last job scanned. */
  private job = 0;
  private lot: readonly JobRef[] = [];
  private lotFrom = 0;
  private lotDueMs = 0;

  constructor(state: State, book: ScheduleBook) {
    this.state = state;
    this.book = book;
  }

  /** Scans until `isOver` returns true, the batch is full or no jobs remain. `nowMs` is log time, and `monotonicMs` is local. */
  look(nowMs: number, monotonicMs: number, isOver: () => boolean): Command[] {
    if (this.isDone || this.waits(monotonicMs)) return [];
    const { jobs } = this.state;
    const commands: Command[] = [];
    const batch: JobRef[] = [];
    const from = this.job;
    let bytes = 0;
    while (batch.length < limits.dueCheckLotMax && bytes < limits.entryChangesMinBytes && !isOver()) {
      this.job = jobs.pool.nextUsed(this.job);
      this.isDone = this.job === 0;
      if (this.isDone) break;
      const dueMs = this.rightDue(this.job, nowMs);
      if (dueMs === 0) continue;
      const command = redatedCommand(this.state, this.job, dueMs);
      bytes += command.specJson.length;
      commands.push(command);
      batch.push(command.ref);
    }
    if (batch.length > 0) this.propose(batch, from, monotonicMs);
    return commands;
  }

  private propose(batch: readonly JobRef[], from: number, monotonicMs: number): void {
    this.lot = batch;
    this.lotFrom = from;
    this.lotDueMs = monotonicMs + limits.proposalTimeoutMs;
    // The scan isn't done until the last batch is applied.
    this.isDone = false;
    if (this.job === 0) this.job = (batch.at(-1) as JobRef).job;
  }

  /** Whether the last batch is still in flight (E2). */
  private waits(monotonicMs: number): boolean {
    if (this.lot.length === 0) return false;
    const left = this.lot.filter(({ job, generation, revision }) => this.state.jobs.is(job, generation, revision));
    if (left.length > 0 && monotonicMs < this.lotDueMs) return true;
    this.corrected += this.lot.length - left.length;
    if (left.length > 0) this.job = this.lotFrom;
    this.lot = [];
    return false;
  }

  /** Checks the job's upcoming due time. Returns the corrected time, or 0 if no correction is needed (E1). */
  private rightDue(job: number, nowMs: number): number {
    const { jobs } = this.state;
    const seenMs = jobs.dueAtMs[job] as number;
    if (seenMs <= nowMs || !jobs.enabled(job) || jobs.has(job, jobFlags.oneShot) || awaitsRefresh(this.state, job, seenMs)) return 0;
    const dueMs = this.book.standIn(job, seenMs, jobs.lastAtMs[job] as number, nowMs);
    return dueMs === seenMs ? 0 : dueMs;
  }
}
