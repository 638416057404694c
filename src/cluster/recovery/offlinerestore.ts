// Owns: a backup put on an empty disk, as the beginning of another cluster (heir.ts), while no node runs. That the directory may be used is
// src/offline.ts's to know.
// (B1) What is laid down is checked as at a start before it counts; it counts by the one batch of the log that names it and holds the
//      entries that the cluster begins with (K1).
// (B2) A crash before that batch leaves a disk without a log, into which can be restored again; after it, one from which a node starts.

import { BugError, PawlError } from "../../base/errors.ts";
import { allAtOnce } from "../../base/parts.ts";
import { BACKUP_JOB } from "../../definition/backup-job.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { State, lane, timerMemory } from "../../jobs/state.ts";
import type { Capacity } from "../../jobs/state.ts";
import { layBackup, verifiedScalars } from "../../storage/copies/backup.ts";
import type { BackupSource, BackupSummary } from "../../storage/copies/backup.ts";
import type { Disk } from "../../storage/disk.ts";
import { noHistory } from "../../storage/history/historymarks.ts";
import { install } from "../../storage/copies/install.ts";
import { openLog } from "../../storage/log.ts";
import { isLogSegment } from "../../storage/log/logsegments.ts";
import { StateStage } from "../../storage/copies/statestage.ts";
import { Wheel } from "../../wheel/wheel.ts";
import { readKeySetting } from "../members/clusterkey.ts";
import { beginning, checkClock } from "./heir.ts";
import type { DiskUse, Heir } from "./heir.ts";
import { mend } from "./mend.ts";
import { Tally, outlookOf } from "./outlook.ts";
import type { Outlook } from "./outlook.ts";
import { openStored } from "./stored.ts";
import type { SharedObject } from "../../base/backup-address.ts";
import { beside, lostObjects } from "../../storage/copies/backup-objects.ts";
import type { RowVerdict } from "../../storage/copies/backup-rows.ts";
import { ROWS_DIFFER } from "../../storage/copies/row-ledger.ts";
import { readObject } from "../../storage/copies/shared-object.ts";
import { difference, sizeOf } from "../../base/ranges.ts";
import { BodyStore } from "../../storage/bodies.ts";

const RESTORED_STATE = 2;

export type RestoredBackup = { readonly backup: BackupSummary; readonly outlook: Outlook; readonly hasBackupJob: boolean };

/**
 * Puts the backup in `file` on a disk without a log; what an earlier try laid down is gone on with. `progress` is told the bytes read.
 * Throws PawlError: "exists" when there is a log, "conflict" when the clock is behind, "quarantined" and "invalid" when the backup
 * cannot be used. It gives up the bodies of the `lost` objects.
 */
export async function restoreBackup(
  use: DiskUse, file: BackupSource, heir: Heir, progress: (bytes: number) => void, lost: readonly SharedObject[] = [],
): Promise<RestoredBackup> {
  const { disk, capacity } = use;
  const log = await openLog(disk);
  if (log.position().number !== 0) throw new PawlError("exists", "a log already exists; restore into an empty data directory");
  const stage = await StateStage.open(disk, RESTORED_STATE);
  const bodies = new BodyStore(disk.files);
  let backup = await layBackup(file, stage, progress, bodies);
  let bytes = backup.fileBytes;
  for (const object of backup.header.objects ?? []) {
    if (lost.some(({ name }) => name === object.name)) continue;
    await readObject(object, beside(file, object.name), (frame) => bodies.lay(frame));
    progress((bytes += object.bytes));
  }
  const state = blankState(capacity);
  // The scalars come first: they say whether this node has room for the rows.
  const tables = [state.jobs.rows, state.live.rows];
  const verified = await stage.load(tables, (found) => state.restoreScalars(found.scalars, found.appliedIndex), () => {
    // Only a backup that was too large to check beforehand gets here without consent.
    if (heir.acceptDamage !== true) throw new PawlError("quarantined", `${ROWS_DIFFER}. Use another backup, or add --accept-damage`);
    backup = { ...backup, rowsDiffer: true };
    return true;
  });
  allAtOnce(state.checkRows());
  checkClock(heir.atMs, Math.max(state.clockMs, backup.header.takenAtMs));
  const term = verified.appliedTerm + 1;
  const lacksBodies = backup.header.withoutBodies === true;
  const lostBodies = lacksBodies ? [{ from: 0, to: Number.MAX_SAFE_INTEGER }] : lost.flatMap(({ places }) => places);
  const entries = beginning({ ...heir, lostBodies }, { state, reason: "restore" }, verified.appliedIndex + 1, term);
  await new Promise<void>((resolve, reject) => disk.files.sync(bodies.flush(), (error) => (error ? reject(error) : resolve())));
  await install(log, stage, verified, { ...noHistory, bodies: bodies.marks() }, { term, vote: heir.self.id, entries });
  await log.close();
  if (backup.rowsDiffer) await mend(use);
  const stored = await openStored(disk, capacity, use.soon, () => new Tally());
  bodies.attach(stored.state.segments);
  const missing = sizeOf(difference(bodies.missing(), lostBodies));
  const outlook = outlookOf(stored.state, entries);
  const hasBackupJob = findJob(stored.state, BACKUP_JOB) !== 0;
  await stored.close();
  if (missing > 0) throw new PawlError("quarantined", `the backup lacks the bodies of ${missing} finished jobs; use another backup`);
  return { backup, outlook, hasBackupJob };
}

/** Checks, without writing anything, that a backup is intact and fits this node and its clock. Returns what it needs as a cluster key. */
export async function inspectBackup(
  { capacity }: DiskUse, file: BackupSource, nowMs: number, progress: (bytes: number) => void,
): Promise<RowVerdict & { readonly fingerprint: string; readonly secrets: number; readonly lost: readonly SharedObject[] }> {
  const state = blankState(capacity);
  const { scalars, header, fileBytes, rowsDiffer } = await verifiedScalars(file, progress);
  state.restoreScalars(scalars, 0);
  checkClock(nowMs, state.clockMs);
  const lost = await lostObjects(file, header.objects ?? [], (bytes) => progress(fileBytes + bytes));
  return { fingerprint: readKeySetting({ state }).fingerprint, secrets: state.secrets, lost, ...(rowsDiffer && { rowsDiffer }) };
}

/** A state to lay tables into, that keeps no cold rows. */
function blankState(capacity: Capacity): State {
  const memory = timerMemory(capacity);
  const wheel = new Wheel(memory.items, memory.dueAtMs, memory.lanes, lane.count, 0);
  const none = (): never => {
    throw new BugError("only tables and scalars are looked at");
  };
  return new State(capacity, memory, wheel, { get: none, put: none, add: none, del: none });
}

/** Removes what is left of a restore that did not come to its end. */
export async function clearRestore(disk: Disk): Promise<void> {
  for (const name of disk.databases()) if (isLogSegment(name) || name.startsWith("state-")) await disk.remove(name);
}
