// Owns: what is done to the data directory of a node while the node does not run: restoring a backup into it, going on by force from what
// it holds, and emptying it for a new copy. What is written into log and state is src/cluster's; this file knows which directory may be
// used, and in which order its parts change.
// (O1) The directory is held from before anything in it changes: no node and no second command uses it meanwhile.
// (O2) What would leave half of something behind is announced first by a note that no node starts on (config/standstill.ts); doing the
//      same again after a crash comes to its end.
// (O3) Everything is durable before it is said to be done.

import { readdirSync } from "node:fs";
import { formatAddress } from "./base/address.ts";
import { PawlError } from "./base/errors.ts";
import { fingerprintOf } from "./cluster/members/clusterkey.ts";
import type { DiskUse, Heir } from "./cluster/recovery/heir.ts";
import { mend } from "./cluster/recovery/mend.ts";
import { beginBlank } from "./cluster/recovery/offlineblank.ts";
import { clearRestore, inspectBackup, restoreBackup } from "./cluster/recovery/offlinerestore.ts";
import type { RestoredBackup } from "./cluster/recovery/offlinerestore.ts";
import { discardRebuilt, rebuild, rebuiltIn, swapRebuilt } from "./storage/copies/salvage.ts";
import { Remains } from "./cluster/recovery/remains.ts";
import type { Config } from "./config/config.ts";
import { claimRebuilt, claimRejoining, claimRestored, isClaimed, logEndNote, makeDataDir, noteJoinedCluster } from "./config/identity.ts";
import type { Contact } from "./config/identity.ts";
import { ACCEPT_DAMAGE, advised, isDamage, PRICE_OF_DAMAGE } from "./config/damage-advice.ts";
import { isSoleMember } from "./config/known-members.ts";
import { checkStandstill, clearStandstill, readStandstill, writeStandstill } from "./config/standstill.ts";
import { RESTORED_PREFIX } from "./jobs/access/logins.ts";
import { limits } from "./limits.ts";
import { backupLimits } from "./limits/backups.ts";
import { setAside, someDataIn, takeOut } from "./storage/copies/aside.ts";
import { bodiesIn, refuseLost } from "./storage/copies/backup-objects.ts";
import { BackupFile } from "./storage/copies/backup.ts";
import type { BackupSource, BackupSummary } from "./storage/copies/backup.ts";
import { ROWS_DIFFER } from "./storage/copies/row-ledger.ts";
import type { LogEndNote } from "./storage/disk.ts";
import { holdDirectory } from "./storage/disk/hold.ts";
import { LevelDisk } from "./storage/disk/leveldisk.ts";
import type { System } from "./system.ts";
import { clusterKeyFile, clusterKeysIn } from "./threads/clusterkeyfile.ts";

export type { Outlook } from "./cluster/recovery/outlook.ts";
export type { Remains } from "./cluster/recovery/remains.ts";
export type { BackupSource, BackupSummary } from "./storage/copies/backup.ts";
export { passBackup, verifyBackup, verifyPassing } from "./storage/copies/backup.ts";
export { listBackups, matchesName, sourceIn, withStore, type BackupStore } from "./storage/backups/catalog.ts";
export { lostObjects, refuseLost } from "./storage/copies/backup-objects.ts";
export { latestOf } from "./storage/backups/latest.ts";

export type CarryOptions = {
  /** Tokens are above this counter besides. */
  readonly tokenFloor: number;
  readonly catchUp: boolean;
  readonly paused?: boolean | undefined;
  /** The key of the cluster that the backup is of: without it secrets cannot be read. */
  readonly clusterKey?: string | undefined;
  /** Moves the directory's data aside instead of refusing it. */
  readonly replace?: boolean | undefined;
  /** Restores an incremental backup even if some of its shared objects are lost. */
  readonly giveUpBodies?: boolean | undefined;
  readonly acceptDamage?: boolean | undefined;
};

/** `hasKey` says whether the node has the backup's cluster key. `aside` is the folder with the replaced data. */
export type RestoreReport = RestoredBackup & {
  readonly secrets: number; readonly hasKey: boolean; readonly aside: string | undefined; readonly missingBodies: number;
};

const CLUSTER_ID_CHARS = 20;
/** What may be in a directory that counts as empty: what an operator puts there before the first start. */
const PUT_BEFORE: ReadonlySet<string> = new Set(["lock", "tls", "admin.token", "cluster.key", "lost+found"]);

/** Writes what `source` gives into a file that has its name when it is whole, checked and durable. */
export async function saveBackup(
  path: string, source: AsyncIterable<Uint8Array>, progress: (bytes: number) => void,
): Promise<BackupSummary> {
  const file = await BackupFile.create(path);
  try {
    let bytes = 0;
    for await (const piece of source) {
      await file.write(piece);
      bytes += piece.length;
      progress(bytes);
    }
    const summary = await file.verify();
    await file.finish();
    return summary;
  } catch (error) {
    await file.abandon();
    throw error;
  }
}

/** Makes of a backup the first node of a cluster of its own. An unusable backup or a wrong key changes nothing. */
export async function restore(
  config: Config, file: BackupSource, options: CarryOptions, system: System, progress: (bytes: number) => void,
): Promise<RestoreReport> {
  const { dataDir, id } = config.node;
  const keys = options.clusterKey === undefined ? undefined : clusterKeysIn(options.clusterKey);
  return onDirectory(config, system, async (use) => {
    const begun = readStandstill(dataDir);
    const isAgain = begun?.by === "restore";
    if (!isAgain && options.replace !== true) mustBeEmpty(dataDir);
    const { fingerprint, secrets, lost, rowsDiffer } = await inspectBackup(use, file, system.wallMs(), progress);
    if (rowsDiffer && options.acceptDamage !== true) {
      throw new PawlError("quarantined", `${ROWS_DIFFER}. Nothing was changed. Restore another backup, or add ${ACCEPT_DAMAGE}`);
    }
    if (options.giveUpBodies !== true) refuseLost(lost);
    const hasKey = (keys ?? clusterKeyFile(dataDir).read()).some((key) => fingerprintOf(key) === fingerprint);
    if (keys !== undefined && fingerprint !== "" && !hasKey) {
      const next = "use the key that the cluster had at the time, or leave out --cluster-key and set all secrets again";
      throw new PawlError("config", `${options.clusterKey} isn't the cluster key of this backup; ${next}`);
    }
    const note = { atMs: system.wallMs(), reason: "a restore was started here and didn't finish", by: "restore" } as const;
    const aside = isAgain ? begun.aside : options.replace === true ? stamped("replaced", system) : undefined;
    if (aside !== undefined && begun?.isMoved !== true) {
      writeStandstill(dataDir, { ...note, aside });
      await setAside(dataDir, aside);
    }
    writeStandstill(dataDir, { ...note, aside, isMoved: true });
    if (isAgain) await clearRestore(use.disk);
    if (keys !== undefined) clusterKeyFile(dataDir).write(keys);
    const done = await restoreBackup(use, file, heirOf(config, options, system), progress, lost).catch((error: unknown) => {
      if (!(error instanceof PawlError) || aside === undefined) throw error;
      throw new PawlError(error.code, `${error.message}. The old data is in ${dataDir}/${aside}; run the restore again`, { cause: error });
    });
    claimRestored(dataDir, config.cluster.name, id, config.cluster.join);
    clearStandstill(dataDir);
    return { ...done, secrets, hasKey, aside, missingBodies: bodiesIn(lost) };
  });
}

function mustBeEmpty(dataDir: string): void {
  const marker = readStandstill(dataDir)?.by === "loss" ? "quarantined.json" : undefined;
  const stray = readdirSync(dataDir).find((name) => !PUT_BEFORE.has(name) && name !== marker);
  if (stray === undefined) return;
  throw new PawlError("exists", `${dataDir} is not empty (it contains ${stray}); add --replace to move its data aside`);
}

/** `aside` is where the old databases go, if they are rebuilt. */
export type RecoveryCheck = { readonly rowsDiffer: boolean; readonly isUnchecked?: true; readonly aside?: string };
type RecoverOptions = CarryOptions & { readonly isDryRun?: boolean };
type Decide = (remains: Remains, check: RecoveryCheck) => boolean;

/**
 * Makes of this node the only voter of a new cluster, if `decide` says so to what is left of the old one. Damaged databases are rebuilt.
 * A node with other members needs `acceptDamage` even for that, since they may have better data.
 */
export async function recover(config: Config, options: RecoverOptions, system: System, decide: Decide): Promise<boolean> {
  const { dataDir } = config.node;
  if (isBlank(dataDir)) throw new PawlError("config", `${dataDir} contains no node data; use the data directory of a surviving member`);
  const run = async (use: DiskUse): Promise<boolean> => {
    const [begun, heir] = [readStandstill(dataDir), heirOf(config, options, system)];
    if (begun?.by === "recover" && begun.aside !== undefined) {
      if (options.isDryRun) throw new PawlError("conflict", "an earlier recovery didn't finish; to finish it, run this again with --yes");
      await takeRebuilt(config, begun.aside, heir.atMs);
    }
    if (!isClaimed(dataDir) && options.acceptDamage !== true) throw refusedLoss(`${dataDir}/identity.json is missing`);
    if (begun?.by !== "damage") checkStandstill(dataDir);
    discardRebuilt(dataDir);
    try {
      if (options.acceptDamage !== true) return await recoverInPlace(config, use, heir, decide);
    } catch (error) {
      if (!isDamage(error)) throw error;
      const next = "If no other member has good data, add --accept-damage to rebuild this node's";
      if (!isSoleMember(config)) throw new PawlError(error.code, `${error.message}. ${next}`, { cause: error });
      await use.disk.close();
    }
    return recoverRebuilt(config, use, heir, stamped("damaged", system), decide);
  };
  return onDirectory(config, system, run, logEndNote(dataDir));
}

function isBlank(dataDir: string): boolean {
  return !isClaimed(dataDir) && someDataIn(dataDir) === undefined;
}

function refusedLoss(why: string): PawlError {
  const next = `Restore a backup, or add --accept-damage to go on with what is left. Then ${PRICE_OF_DAMAGE}`;
  return new PawlError("quarantined", `${why}, so acknowledged changes may be lost. Nothing was changed. ${next}`);
}

async function recoverInPlace(config: Config, use: DiskUse, heir: Heir, decide: Decide): Promise<boolean> {
  checkStandstill(config.node.dataDir);
  const remains = await Remains.open(use, heir);
  // A cluster is down meanwhile, so a large database is left to the node's first scrub.
  const isChecked = isSoleMember(config) || remains.outlook.finishedJobs <= backupLimits.recoveryCheckedJobsMax;
  if (!isChecked) return forceIf(decide(remains, { rowsDiffer: false, isUnchecked: true }), remains, config.node.dataDir);
  if (!(await remains.rowsDiffer())) return forceIf(decide(remains, { rowsDiffer: false }), remains, config.node.dataDir);
  await remains.close();
  throw new PawlError("quarantined", ROWS_DIFFER);
}

async function recoverRebuilt(config: Config, use: DiskUse, heir: Heir, aside: string, decide: Decide): Promise<boolean> {
  const { dataDir } = config.node;
  const disk = new LevelDisk(rebuiltIn(dataDir), use.soon);
  const beyondRepair = (error: unknown): never => {
    throw advised(error, "this data can't be rebuilt, so restore a backup with `pawl restore --replace`");
  };
  let isForced = false;
  try {
    const { lostEnd, rowsDiffer } = await rebuild(dataDir, use.disk, disk).catch(beyondRepair);
    if (heir.acceptDamage === true) await mend({ ...use, disk }).catch(beyondRepair);
    const remains = await Remains.open({ ...use, disk }, heir).catch(beyondRepair);
    if (lostEnd !== undefined && heir.acceptDamage !== true) throw refusedLoss(lostEnd);
    if (rowsDiffer && heir.acceptDamage !== true) {
      throw new PawlError("quarantined", `${ROWS_DIFFER}. Nothing was changed. Restore a backup, or add ${ACCEPT_DAMAGE}`);
    }
    isForced = await forceIf(decide(remains, { rowsDiffer, aside }), remains, dataDir);
  } finally {
    await disk.close();
    if (!isForced) discardRebuilt(dataDir);
  }
  if (!isForced) return false;
  writeStandstill(dataDir, { atMs: heir.atMs, reason: "a recovery was started here and didn't finish", by: "recover", aside });
  await takeRebuilt(config, aside, heir.atMs);
  return true;
}

async function takeRebuilt({ node: { dataDir, id }, cluster }: Config, aside: string, atMs: number): Promise<void> {
  await swapRebuilt(dataDir, aside);
  claimRebuilt(dataDir, cluster.name, id, cluster.join, atMs);
  clearStandstill(dataDir);
}

async function forceIf(isWanted: boolean, remains: Remains, dataDir: string): Promise<boolean> {
  if (isWanted) {
    noteJoinedCluster(dataDir, undefined);
    await remains.force();
  }
  await remains.close();
  return isWanted;
}

export type Demotion = { readonly term: number; readonly members: readonly Contact[] };

/**
 * Takes the node's data out, for another copy from the other members. `demoted` is run first, while the directory is held, and gives a
 * term at or after the one in which it was committed that the node votes no more: as if it had voted in all up to that one, it then
 * joins. Gives the folder with what was there, undefined when it was deleted.
 */
export async function resync(
  config: Config, keep: boolean, system: System, demoted: () => Promise<Demotion>,
): Promise<string | undefined> {
  const { dataDir, id } = config.node;
  // Certificates alone are what a member has after its disk was replaced. Without them, the directory is probably the wrong one.
  if (isBlank(dataDir) && config.tls === undefined) {
    throw new PawlError("config", `${dataDir} contains no node data; to add a new node, use \`pawl start --join\``);
  }
  return onDirectory(config, system, async (use) => {
    const { term, members } = await demoted();
    const aside = keep ? asideOf(dataDir, system) : undefined;
    const atMs = system.wallMs();
    writeStandstill(dataDir, { atMs, reason: "a resync was started here and didn't finish", by: "resync", aside });
    await takeOut(dataDir, aside);
    await beginBlank(use, term);
    const unlisted = members.filter((member) => !config.cluster.members.some((listed) => listed.id === member.id));
    claimRejoining(dataDir, config.cluster.name, id, atMs, unlisted);
    clearStandstill(dataDir);
    return aside;
  });
}

function asideOf(dataDir: string, system: System): string {
  const begun = readStandstill(dataDir);
  if (begun?.by === "resync" && begun.aside !== undefined) return begun.aside;
  return stamped("damaged", system);
}

function stamped(name: string, system: System): string {
  return `${name}-${new Date(system.wallMs()).toISOString().replaceAll(/[:.]/g, "-")}`;
}

/** (O1) */
async function onDirectory<T>(config: Config, system: System, run: (use: DiskUse) => Promise<T>, logEnd?: LogEndNote): Promise<T> {
  const { dataDir, id } = config.node;
  makeDataDir(dataDir, config.cluster.name, id);
  const hold = await holdDirectory(dataDir);
  const soon = (then: () => void): void => system.soon(then);
  const disk = new LevelDisk(dataDir, soon, Infinity, logEnd);
  try {
    const capacity = { jobsMax: limits.jobsMax, liveMax: limits.liveExecutionsMax, jobRoom: config.storage.jobCapacity };
    return await run({ disk, soon, capacity });
  } finally {
    await disk.close();
    await hold.release();
  }
}

function heirOf(config: Config, { tokenFloor, catchUp, paused, acceptDamage }: CarryOptions, system: System): Heir {
  const { node, peer, api, cluster } = config;
  const own = cluster.members.find(({ id }) => id === node.id);
  const self = { id: node.id, peer: formatAddress(own?.peer ?? peer), api: own?.api ?? formatAddress(api) };
  const letter = (): string => Math.floor(system.random() * 36).toString(36);
  const clusterId = RESTORED_PREFIX + Array.from({ length: CLUSTER_ID_CHARS - RESTORED_PREFIX.length }, letter).join("");
  return { self, clusterId, atMs: system.wallMs(), tokenFloor, catchUp, paused, acceptDamage, isAlone: isSoleMember(config) };
}
