// Owns: what becomes of a state that was carried into another cluster: restored from a backup, or taken over by force from what was
// left of a cluster (H5, H15). What ran there afterwards is not in it, so that this state's tokens, ids and sessions must be newer.
// (B1) After a restore nobody knows what became of due times up to then: they are recorded as unknown (unsure.ts), and
//      nothing fires them.
// (B2) By force, time went on in the same place: due times are treated as after any other downtime.

import { settingNames } from "../tables/settings.ts";
import type { ByteReader } from "../../base/bytes.ts";
import { mayRetry } from "./applyitems.ts";
import { takeRestored } from "../command.ts";
import type { RestoredCommand } from "../command.ts";
import { eventCode } from "../tables/eventlog.ts";
import { ending, endExecution, retryExecution } from "./executions.ts";
import { liveState } from "../tables/livetable.ts";
import { storeGoneWorker } from "../tables/gone-workers.ts";
import { supports } from "../../base/state-versions.ts";
import type { State } from "../state.ts";
import { makeUnsure } from "../unsure.ts";
import { PAUSED_BY_RESTORE, branchOf, endBranch, noteInheritedTokens } from "../lineage.ts";
import { noteLostRuns } from "../finished/lost-runs.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { revised, specBytes } from "../../definition/stored.ts";
import { putBackupRecord } from "../backups.ts";
import { specOf } from "../definition.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findJob, pauseRow, revise } from "./applychanges.ts";
import { declaresAtMostOnce, isAtMostOnce } from "../delivery.ts";

/** Starts per execution that token floors leave room for: execution numbers are raised to a 16th of the token floor. */
const TOKENS_PER_SEQUENCE = 16;

export function applyRestored(state: State, body: ByteReader, index: number): void {
  const command = takeRestored(body);
  // The new cluster began one entry earlier, with its membership (cluster/recovery/heir.ts).
  endBranch(state, index - 1);
  state.clusterId = command.clusterId;
  state.clockMs = Math.max(state.clockMs, command.atMs);
  state.tokenCounter = Math.max(state.tokenCounter, command.tokenFloor);
  noteInheritedTokens(state);
  if (command.reason === "restore") noteLostRuns(state);
  // Execution ids are Idempotency-Keys at the jobs' targets: one that the earlier cluster gave must not come again for another run.
  state.lastSequence = Math.max(state.lastSequence, Math.floor(command.tokenFloor / TOKENS_PER_SEQUENCE));
  if (command.reason === "restore") pauseBackups(state);
  const isWhole = command.isWhole === true && supports(state, "wholeRecoveries");
  endAttempts(state, command.reason, isWhole);
  closeSessions(state);
  // The requests that ended these holds may have been lost, and nobody would send them again.
  if (!isWhole) for (const job of state.holds.jobs.keys()) state.holds.drop(job);
  if (command.reason === "restore" && !command.catchUp) makeUnsure(state, command.atMs);
}

/**
 * The restored cluster may be a test copy, whose backups would pass for the original's newest (H32). A scheduled backup always contains the
 * run that took it, so that run must not be retried either.
 */
function pauseBackups(state: State): void {
  const job = findJob(state, BACKUP_JOB);
  if (job === 0) return;
  const { jobs } = state;
  while (jobs.liveHead[job] !== 0) endExecution(state, jobs.liveHead[job] as number, ending.cancelled, state.clockMs, "cancelled; restore");
  state.changedBy = PAUSED_BY_RESTORE;
  revise(state, job, specBytes(revised(specOf(definitionOf(state, job)), { paused: true })), "pause");
  state.changedBy = undefined;
  pauseRow(state, job);
  putBackupRecord(state.settings, { isRestored: true });
}

/** What was live is tried again with a newer token where its policy allows another attempt; else nobody knows how it ended. */
function endAttempts(state: State, reason: RestoredCommand["reason"], isWhole: boolean): void {
  const { live, watcher } = state;
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    const occupies = state.occupies(slot);
    if (isWhole && !occupies) continue;
    if (occupies) watcher.stopped(live.sequence[slot] as number, live.token[slot] as number, live.session[slot] as number, "void");
    if (live.state[slot] === liveState.cancelling) endExecution(state, slot, ending.cancelled, state.clockMs, `cancelled; ${reason}`);
    // Also one that waits here may have been started there: a second start of a job that runs at most once is never allowed.
    else if (mayBeAtMostOnce(state, slot) || (occupies && !mayRetry(state, slot))) {
      endExecution(state, slot, ending.unknown, state.clockMs, reason);
    } else if (occupies) retryExecution(state, slot, state.clockMs, reason);
  }
}

/** A run that waits has no mark yet, although it may have got one after the backup. */
function mayBeAtMostOnce(state: State, slot: number): boolean {
  if (isAtMostOnce(state, slot)) return true;
  return supports(state, "declaredDelivery") && declaresAtMostOnce(state.nodes.rows, state.classOfLive(slot).jobType);
}

/** The nodes of the new cluster count their starts anew. */
function closeSessions(state: State): void {
  for (const row of state.nodes.rows) {
    row.incarnation = 0;
    if (row.session === 0) continue;
    const { session } = row;
    state.nodes.close(row);
    state.events.add(eventCode["node.down"], 0, 0, 0, 0, 0, row.number, 0);
    state.watcher.sessionClosed(session);
  }
  if (supports(state, "sharedRoom")) for (const row of state.nodes.rows) storeGoneWorker(state, row);
}

/** No later run can be from before the last restore or recovery. Older state versions didn't record where that was. */
export function lastInheritedSequence(state: State): number {
  if (branchOf(state) === 0) return 0;
  const tokens = state.settings.get(settingNames.inheritedTokens);
  if (tokens === "") return state.lastSequence;
  return Math.max(Number(state.settings.get(settingNames.lostRuns)), Math.floor(Number(tokens) / TOKENS_PER_SEQUENCE));
}
