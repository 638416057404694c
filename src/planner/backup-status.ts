// Judges whether scheduled backups are happening (H32). It reads only replicated state, so all members agree.

import { formatInstant } from "../base/time.ts";
import { BACKUP_JOB } from "../definition/backup-job.ts";
import { findJob } from "../jobs/apply/applychanges.ts";
import { lastErrorOf } from "../jobs/alerts/messages.ts";
import { backupRecord, destinationOf, lastResultAt, type BackupStatus } from "../jobs/backups.ts";
import { specOf } from "../jobs/definition.ts";
import type { State } from "../jobs/state.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { limits } from "../limits.ts";
import { firstDue } from "./schedulebook.ts";
import { skippingOf } from "./schedules/skips.ts";

const resultProblems = { unverified: "the last backup couldn't be verified", missing: "earlier backups are missing from the storage" };

/** Returns undefined if there is no schedule. */
export function backupStatus(state: State, nowMs: number): BackupStatus | undefined {
  const job = findJob(state, BACKUP_JOB);
  if (job === 0) return undefined;
  const { jobs, live } = state;
  const definition = definitionOf(state, job);
  const spec = specOf(definition);
  const { last, error: runError, isRestored } = backupRecord(state.settings);
  const runs: number[] = [];
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) runs.push(live.sequence[slot] as number);
  const attemptError = runs.map((sequence) => lastErrorOf(state, sequence)).find((text) => text !== undefined);
  // A schedule that has worked gets its retries. A new or changed one is more likely wrong than unlucky.
  const hasWorked = last?.revision === jobs.revision[job];
  const error = hasWorked ? runError : (attemptError ?? runError);
  const nextAtMs = skippingOf(state, job)?.nextRunAtMs ?? (jobs.dueAtMs[job] || undefined);
  const facts = { last, error, spec, nextAtMs, revision: jobs.revision[job] as number };
  if (jobs.has(job, jobFlags.paused)) {
    const text = isRestored ? "scheduled backups have been paused since the restore" : "scheduled backups are paused";
    return { ...facts, state: "paused", problem: { text, command: "pawl backup schedule --resume" } };
  }
  if (error !== undefined)
    return { ...facts, state: "failed", problem: { text: "the last backup failed", command: "pawl backup schedule" } };
  const sinceMs = last?.atMs ?? definition.createdAtMs;
  const dueMs = firstDue(spec.schedule, sinceMs, jobs.idHash[job]);
  const intervalMs = firstDue(spec.schedule, dueMs, jobs.idHash[job]) - dueMs;
  // If backups take longer than the interval, the next one has to wait for the last, and then takes as long itself.
  const graceMs = Math.min(Math.max(intervalMs, limits.backupGraceMinMs), limits.backupGraceMaxMs) + 2 * (last?.tookMs ?? 0);
  const isThere = last?.destination === destinationOf(spec);
  // After the cluster's clock was set back, a backup that is dated in the future would look fresh for too long.
  if (nowMs <= dueMs + graceMs && sinceMs <= state.clockMs) {
    const found = lastResultAt(spec, last)?.problem;
    if (found !== undefined)
      return { ...facts, state: "failed", problem: { text: resultProblems[found], command: "pawl backup schedule" } };
    return { ...facts, state: isThere ? "ok" : "pending", problem: undefined };
  }
  const text = `a backup is overdue: ${last ? `the last one is from ${formatInstant(last.atMs)}` : "none has been taken yet"}`;
  return { ...facts, state: "overdue", problem: { text, command: "pawl backup schedule --now" } };
}
