// Takes one scheduled backup: writes it, verifies that a restore would find and read it, and only then deletes older ones.

import { basename } from "node:path";
import type { BackupOptions, BackupStream } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import type { BackupResult, WriterMark } from "../../definition/backup-job.ts";
import type { Predecessor } from "../../jobs/backups.ts";
import type { System } from "../../system.ts";
import { addBackupTo, listBackups, pruneBackups, retiredAmong, type StoredBackup } from "./catalog.ts";
import { checkLatest, listingWith } from "./latest.ts";
import { DeniedError, ENDED_SUFFIX, expiryOf, MARKER_PREFIX, parseName, StoreRefusals, type BackupStore } from "./store.ts";
import { Sharing, type KnownDigests } from "./sharing.ts";
import { storeLimits } from "../../limits/stores.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { folderOf, parseObjectName } from "../copies/shared-object.ts";
import { listedObjects, pruneLists, saveList } from "./object-lists.ts";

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

// Notices that a member's earlier backups are gone from the store, as when a share isn't mounted. Each member looks only for its own,
// because a folder needn't be shared. Each backup's result hands the marks on to the next.

type NewBackup = {
  readonly node: string;
  readonly index: number;
  /** The revision of the backup job. */
  readonly revision: number;
  /** The indexes of this cluster's other backups in the store, before pruning. */
  readonly found: readonly number[];
};

/** Returns the marks after a new backup, with its member's first. That one has a `stray` while its backups are missing. */
function marksAfter(marks: readonly WriterMark[], backup: NewBackup): readonly [WriterMark, ...WriterMark[]] {
  const { node, index, revision } = backup;
  const own = marks.find((mark) => mark.node === node);
  const next = own !== undefined && isMissing(own, backup) ? { ...own, stray: { index, revision } } : { node, index };
  return [next, ...marks.filter((mark) => mark !== own).slice(0, storeLimits.writersMax - 1)];
}

function isMissing({ index, stray }: WriterMark, { revision, found }: NewBackup): boolean {
  // Setting the schedule again accepts a loss that was reported.
  if (found.includes(index) || (stray !== undefined && stray.revision !== revision)) return false;
  // Other members prune a shared store, but leave newer backups. A stray one shows that this is still the wrong place.
  return !found.some((other) => other > index) || (stray !== undefined && found.includes(stray.index));
}

// Deletes the shared objects that no backup names any more (H32). Every scheduled backup does that last, incremental or not.
// A deletion can arrive at any later time. So this leaves the objects of later attempts, the only unnamed ones that a backup may adopt.

type Pruner = {
  readonly system: System;
  readonly signal: AbortSignal;
  /** This attempt's own, if it is incremental. */
  readonly marker: string | undefined;
  log(line: string): void;
};

/** Only objects up to `index` may go. `name` is that of the new backup, if it is this cluster's. */
type Owner = { readonly clusterId: string; readonly index: number; readonly name?: string };

/** Also prunes the objects of the `retired` cluster ids. If something can't be read or deleted, this prunes the rest and then throws. */
async function pruneObjects(store: BackupStore, written: StoredBackup, retired: readonly string[], pruner: Pruner): Promise<void> {
  const refusals = new StoreRefusals();
  await refusals.despite(() => pruneFolder(store, written, pruner, refusals));
  const backups = retired.length === 0 ? [] : await listBackups(store);
  for (const clusterId of retired) {
    const index = backups.find((backup) => backup.clusterId === clusterId)?.index ?? Number.MAX_SAFE_INTEGER;
    await refusals.despite(() => pruneFolder(store, { clusterId, index }, { ...pruner, marker: undefined }, refusals));
  }
  refusals.throwFirst();
}

async function pruneFolder(store: BackupStore, owner: Owner, pruner: Pruner, refusals: StoreRefusals): Promise<void> {
  const [folder, { signal, marker, log }] = [folderOf(owner.clusterId), pruner];
  // A key that was made for plain backups may not be allowed to look there.
  const files = await (marker === undefined ? store.list(folder).catch(ignoreErrors("not_found", "config")) : store.list(folder));
  if (files === undefined) return;
  await chore(pruneLists(store, owner), refusals);
  if (files.length === 0) return;
  const [read, named, tried] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const readList = async (name: string): Promise<void> => {
    if (!read.has(name)) for (const object of await listOf(store, name)) named.add(object.name);
    read.add(name);
  };
  /** Markers first: an attempt removes its marker only after its file is there. */
  const isAlone = async (): Promise<boolean> => {
    if (!(await clearMarkers(store, folder, pruner, tried))) return false;
    for (const { name, clusterId } of await listBackups(store)) if (clusterId === owner.clusterId) await readList(name);
    return !signal.aborted;
  };
  if (owner.name !== undefined) {
    const objects = await listOf(store, owner.name);
    for (const { name } of objects) named.add(name);
    await chore(saveList(store, owner.name, objects), refusals);
  }
  const isLeftover = (name: string): boolean => (parseObjectName(name)?.index ?? Infinity) <= owner.index;
  const leftovers = files.filter(({ name }) => isLeftover(name)).map(({ name }) => ({ name, remove: () => store.remove(name) }));
  const unfinished = (await chore(store.unfinished(folder), refusals)) ?? [];
  const uploads = unfinished.map(({ name, remove }) => ({ name: `the unfinished ${name}`, remove }));
  if (files.some(({ name }) => name !== marker && expiryOf(name) !== undefined)) await clearMarkers(store, folder, pruner, tried);
  for (const { name, remove } of [...leftovers, ...uploads]) {
    if (named.has(name)) continue;
    // Before each one, because this attempt may have been paused while another took a whole backup.
    if (!(await isAlone())) return log("left unused objects for a later backup, because another attempt may still be running");
    if (named.has(name)) continue;
    await refusals.despite(() => remove().then(() => log(`deleted ${name}`)));
  }
}

/** Leftovers may hold erased jobs, so no failed chore may keep them. A server can fail one kind of request forever, even with a 500. */
function chore<T>(work: Promise<T>, refusals: StoreRefusals): Promise<T | undefined> {
  const asRefusal = (error: unknown): never => {
    throw error instanceof PawlError ? new PawlError("io", error.message, { cause: error }) : error;
  };
  return refusals.despite(() => work.catch(asRefusal));
}

/** Returns false if another attempt may be running. Otherwise deletes the other markers that it hasn't `tried` to yet. */
async function clearMarkers(store: BackupStore, folder: string, { system, marker }: Pruner, tried: Set<string>): Promise<boolean> {
  const listed = await store.list(folder + MARKER_PREFIX);
  const others = listed.map(({ name }) => name).filter((name) => name !== marker && expiryOf(name) !== undefined);
  const hasEnded = (name: string): boolean => name.endsWith(ENDED_SUFFIX) || others.includes(name + ENDED_SUFFIX);
  if (others.some((name) => !hasEnded(name) && (expiryOf(name) ?? 0) > system.wallMs())) return false;
  // If such an attempt is still running, it then fails. So it does by its own clock, if the store keeps young files.
  for (const name of others.toSorted()) {
    if (!tried.has(name)) await new StoreRefusals().despite(() => store.remove(name));
    tried.add(name);
  }
  return true;
}

function listOf(store: BackupStore, name: string): ReturnType<typeof listedObjects> {
  return listedObjects(store, name).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
    const why = error.message.split(";", 1)[0];
    throw new PawlError(error.code, `their shared objects stay until ${name} can be read, or is gone (${why})`, { cause: error });
  });
}
