// Takes one scheduled backup: writes it, verifies that a restore would find and read it, and only then deletes older ones.

import { basename } from "node:path";
import type { BackupOptions, BackupStream } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import type { BackupResult, WriterMark } from "../../definition/backup-job.ts";
import type { Predecessor } from "../../jobs/backups.ts";
import type { System } from "../../system.ts";
import { addBackupTo, listBackups, pruneBackups, retiredAmong, type StoredBackup } from "./catalog.ts";
import { checkLatest, listingWith } from "./latest.ts";
import { marksAfter } from "./losses.ts";
import { parseName } from "./names.ts";
import { Sharing, type KnownDigests } from "./sharing.ts";
import { DeniedError, type BackupStore } from "./store.ts";
import { pruneObjects } from "./unshared.ts";

export type BackupAttempt = {
  readonly node: string;
  readonly keep: number;
  /** The revision of the backup job. */
  readonly revision: number;
  /** The last backup that went to this store. */
  readonly last: { readonly node: string; readonly result: BackupResult } | undefined;
  readonly predecessors?: readonly Predecessor[] | undefined;
  readonly system: System;
  readonly signal: AbortSignal;
  readonly incremental?: { readonly timeoutMs: number; readonly digests: KnownDigests } | undefined;
  source(share: BackupOptions["share"]): Promise<BackupStream>;
  log(line: string): void;
};

export type TakenBackup = { readonly result: BackupResult; readonly warnings: readonly string[] };

/** The file is stored and intact, so another attempt would only add one more that a restore doesn't find. */
export class UnverifiedError extends PawlError {}

export async function takeBackup(store: BackupStore, attempt: BackupAttempt): Promise<TakenBackup> {
  const sharing = attempt.incremental && new Sharing(store, { ...attempt, ...attempt.incremental });
  if (sharing === undefined) return writeAndPrune(store, attempt);
  const { result, warnings } = await writeAndPrune(store, attempt, sharing).finally(() => sharing.end());
  const { objects, uploadedBytes, replaced, unrenewed } = sharing;
  const shared = { bytes: objects.reduce((sum, { bytes }) => sum + bytes, 0), uploadedBytes };
  const lost = `had to replace ${replaced} of the last backup's shared objects; check the storage and its lifecycle rules`;
  const stale = `couldn't upload ${unrenewed} of the shared objects again, so they may expire or lose their lock before this backup does`;
  return { result: { ...result, shared }, warnings: [...warnings, ...(replaced > 0 ? [lost] : []), ...(unrenewed > 0 ? [stale] : [])] };
}

async function writeAndPrune(store: BackupStore, attempt: BackupAttempt, sharing?: Sharing): Promise<TakenBackup> {
  const { keep, system, signal, log } = attempt;
  // Fails early if the store can't be reached. One that refuses a listing may still take a backup, or gives a better error then.
  await listBackups(store).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
  });
  const source = await attempt.source(sharing && ((bodies) => sharing.share(bodies)));
  const written = await addBackupTo(store, source, sharing && (() => sharing.confirm()));
  const { location, bytes, index } = written;
  let ambiguity: string | undefined;
  let backups: readonly StoredBackup[];
  try {
    backups = await listingWith(store, written, system);
    ambiguity = await checkLatest(store, backups, written);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    log(`wrote ${location}`);
    if (!(error instanceof DeniedError))
      throw new UnverifiedError("io", `wrote ${location}, but a restore won't find it: ${error.message}`);
    // The key may lack this permission on purpose, and a restore may use a stronger one.
    const warning = `it isn't verified, and older backups aren't deleted: ${error.message}`;
    return { result: { location, bytes, index, deleted: 0, problem: "unverified" }, warnings: [warning] };
  }
  log(`${ambiguity === undefined ? "wrote and verified" : "wrote"} ${location}`);
  // A cancelled run may have an outdated number to keep.
  signal.throwIfAborted();
  const deleted: string[] = [];
  const retired = retiredAmong(attempt.predecessors ?? [], backups);
  // The backup is good even if pruning fails, and a retry would only add another one.
  const unpruned = await pruneBackups(store, written, keep, deleted, retired).then(() => undefined, pruningWarning);
  for (const name of deleted) log(`deleted ${name}`);
  const pruner = { ...attempt, marker: sharing?.marker };
  const unshared = await pruneObjects(store, written, retired, pruner).then(() => undefined, pruningWarning);
  const { writers, warning } = compareWithLast(store, backups, written, attempt);
  const result: BackupResult = {
    location,
    bytes,
    index,
    deleted: deleted.length,
    writers,
    ...(ambiguity !== undefined && { ambiguous: true }),
    ...(store.hasKeptVersions() && { versioned: true }),
    ...(writers[0]?.stray && { problem: "missing" }),
  };
  return { result, warnings: [warning, ambiguity, unpruned ?? unshared].filter((text) => text !== undefined) };
}

/** Whether the store has answered, so that another attempt would get the same answer. */
function isRefusal(error: unknown): error is PawlError {
  return error instanceof DeniedError || (error instanceof PawlError && error.code !== "unavailable");
}

function pruningWarning(error: unknown): string {
  if (!(error instanceof PawlError)) throw error;
  return `couldn't delete all older backups: ${error.message}`;
}

function compareWithLast(
  store: BackupStore,
  backups: readonly StoredBackup[],
  { clusterId, index }: StoredBackup,
  { node, revision, last }: BackupAttempt,
): { readonly writers: readonly WriterMark[]; readonly warning?: string } {
  const found = backups.filter((backup) => backup.clusterId === clusterId && backup.index !== index).map((backup) => backup.index);
  const previous = last !== undefined && parseName(basename(last.result.location))?.clusterId === clusterId ? last : undefined;
  const marks = previous === undefined ? [] : (previous.result.writers ?? [{ node: previous.node, index: previous.result.index }]);
  const writers = marksAfter(marks, { node, index, revision, found });
  const address = store.locationOf("");
  if (writers[0].stray !== undefined) {
    const next = "If it's a share, mount it. If they were removed on purpose, set the schedule again";
    return { writers, warning: `the earlier backups that ${node} wrote are missing from ${address}. ${next}` };
  }
  if (previous === undefined || previous.node === node || found.some((other) => other >= previous.result.index)) return { writers };
  const effect = `unless ${address} is shared by all members, \`latest\` finds only each one's own`;
  return { writers, warning: `${node} can't see the last backup, which ${previous.node} took; ${effect}` };
}
