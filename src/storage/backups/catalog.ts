// Writes, lists and prunes the backups in a store.
// (S1) A file gets its name only after all its bytes were checked, and older files are pruned only after it was read back.
// (S2) Pruning deletes a finished file only if both its name and its header say that it is an older backup of the same cluster, or one of a
//      predecessor that has written none since it was replaced.
//      For an archived file, whose header can't be read, the name is enough, unless the new backup has no bodies.
// (S3) A cluster's backups are ordered by log index, so a wrong clock can't make an old one the latest.

import { parseStoreAddress, type BackupStream, type SharedObject } from "../../base/backup-address.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import type { Predecessor } from "../../jobs/backups.ts";
import { storeLimits } from "../../limits/stores.ts";
import { BackupFile, passBackup, readHeader, type BackupHeader, type BackupSource } from "../copies/backup.ts";
import {
  ArchivedError,
  NAME_PREFIX,
  nameOf,
  parseName,
  StoreRefusals,
  WrittenBytes,
  type BackupStore,
  type Named,
  type StoreFile,
} from "./store.ts";
import type { StoreOptions } from "./s3-client.ts";
import { createReadStream } from "node:fs";
import { lstat, mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { limits } from "../../limits.ts";
import { sync } from "../copies/aside.ts";

export type { StoreOptions } from "./s3-client.ts";
export type { BackupStore } from "./store.ts";

/** The backup includes the log at least up to `index`. */
export type StoredBackup = Named & { readonly location: string; readonly bytes: number };
export type WrittenBackup = StoredBackup & { readonly isReadBack: true; readonly withoutBodies?: boolean };

export async function withStore<T>(address: string, options: StoreOptions, use: (store: BackupStore) => Promise<T>): Promise<T> {
  const parsed = parseStoreAddress(address);
  const store =
    parsed.kind === "folder" ? folderStore(parsed.path, options.signal) : await (await import("./s3.ts")).s3Store(parsed, options);
  try {
    return await use(store);
  } finally {
    await store.close();
  }
}

export function sourceIn(store: BackupStore, name: string): BackupSource {
  return { location: store.locationOf(name), read: (beside = name) => store.read(beside) };
}

/** Lists the backups cluster by cluster, newest first (S3). It reads only their names. */
export async function listBackups(store: BackupStore): Promise<StoredBackup[]> {
  const found = (await store.list(NAME_PREFIX)).flatMap(({ name, bytes }) => {
    const named = parseName(name);
    return named === undefined ? [] : [{ ...named, bytes, location: store.locationOf(name) }];
  });
  const byTime = found.toSorted((a, b) => b.takenAtMs - a.takenAtMs);
  const clusters = [...new Set(byTime.map(({ clusterId }) => clusterId))];
  return byTime.toSorted((a, b) => clusters.indexOf(a.clusterId) - clusters.indexOf(b.clusterId) || b.index - a.index);
}

/** Writes a backup and reads it back (S1). Always ends `source`, so that the node stops copying. `confirm` can refuse the file. */
export async function addBackupTo(store: BackupStore, source: BackupStream, confirm?: () => Promise<void>): Promise<WrittenBackup> {
  const pieces = source[Symbol.asyncIterator]();
  try {
    const { header, whole } = await readHeader("in transit", pieces);
    const name = nameOf(header, source.index);
    const sent = await upload(store, name, whole, confirm);
    await readBack(store, name, sent);
    // Again, since the attempt may have been paused just before the file got its name.
    await confirm?.().catch(async (error: unknown) => {
      await Promise.allSettled([store.remove(name)]);
      throw error;
    });
    const { clusterId, takenAtMs } = header;
    return {
      name,
      location: store.locationOf(name),
      bytes: sent.length,
      index: source.index,
      clusterId,
      takenAtMs,
      isReadBack: true,
      ...(header.withoutBodies && { withoutBodies: true }),
    };
  } finally {
    await pieces.return?.();
  }
}

async function upload(
  store: BackupStore,
  name: string,
  pieces: AsyncIterable<Uint8Array>,
  confirm?: () => Promise<void>,
): Promise<WrittenBytes> {
  const [file, sent] = [await store.create(name), new WrittenBytes()];
  try {
    await passBackup(pieces, (bytes) => file.write(sent.add(bytes)), "bytes");
    await confirm?.();
    await file.finish();
    return sent;
  } catch (error) {
    // Report the first error. If the cleanup fails too, the next pruning repeats it.
    await Promise.allSettled([file.abandon()]);
    throw error;
  }
}

async function readBack(store: BackupStore, name: string, sent: WrittenBytes): Promise<void> {
  if (await sent.areIn(store, name)) return;
  await Promise.allSettled([store.remove(name)]);
  throw new PawlError("io", `${store.locationOf(name)} was damaged or missing when Pawl read it back; check the storage`);
}

/** Rethrows errors that say nothing about the file, such as a lost connection. */
function ignoreUnusable(error: unknown): undefined {
  if (!(error instanceof PawlError && ["quarantined", "too_new", "not_found"].includes(error.code))) throw error;
}

export async function headerOf(store: BackupStore, name: string): Promise<BackupHeader | undefined> {
  const pieces = store.read(name, storeLimits.headerMaxBytes)[Symbol.asyncIterator]();
  try {
    return (await readHeader(name, pieces).catch(ignoreUnusable))?.header;
  } finally {
    await pieces.return?.();
  }
}

/** The shared objects that a backup needs. */
export async function objectsOf(store: BackupStore, name: string): Promise<readonly SharedObject[]> {
  const pieces = store.read(name)[Symbol.asyncIterator]();
  try {
    return (await readHeader(name, pieces, true)).header.objects ?? [];
  } finally {
    await pieces.return?.();
  }
}

/** Whether the file starts like the backup that its name promises. */
export async function matchesName(store: BackupStore, backup: StoredBackup): Promise<boolean> {
  return (await namedHeader(store, backup)) !== undefined;
}

async function namedHeader(store: BackupStore, { name, index }: StoredBackup): Promise<BackupHeader | undefined> {
  const header = await headerOf(store, name);
  return header !== undefined && nameOf(header, index) === name ? header : undefined;
}

/**
 * The predecessors whose backups age out, newest first. One that has written since it was replaced is still running, so this cluster is
 * only a copy. Its own predecessors are then its business too.
 */
export function retiredAmong(predecessors: readonly Predecessor[], backups: readonly StoredBackup[]): string[] {
  const running = predecessors.findLastIndex(({ clusterId, untilMs }) =>
    backups.some((backup) => backup.clusterId === clusterId && backup.takenAtMs > untilMs),
  );
  return predecessors
    .slice(running + 1)
    .map(({ clusterId }) => clusterId)
    .reverse();
}

/**
 * Keeps `written` and the `keep - 1` backups before it (S2), counting those of the `retired` cluster ids last. Newer ones belong to a later
 * run. If a file can't be read or deleted, this prunes the others and then throws. It appends names to `deleted` as it goes, so that the
 * caller knows them even then.
 */
export async function pruneBackups(
  store: BackupStore,
  written: WrittenBackup,
  keep: number,
  deleted: string[] = [],
  retired: readonly string[] = [],
): Promise<string[]> {
  const isOlder = (file: Named | undefined): boolean =>
    (file?.clusterId === written.clusterId && file.index < written.index) || retired.includes(file?.clusterId ?? "");
  const trustArchived = (error: unknown): Partial<BackupHeader> | undefined => {
    if (!(error instanceof ArchivedError)) throw error;
    // Its name doesn't say whether it has bodies, so it could be the last one that does.
    return written.withoutBodies === true ? undefined : {};
  };
  const refusals = new StoreRefusals();
  // A backup without bodies never displaces one with them.
  let [count, wholeCount] = [1, written.withoutBodies === true ? 0 : 1];
  for (const backup of (await listBackups(store)).toSorted((a, b) => retired.indexOf(a.clusterId) - retired.indexOf(b.clusterId))) {
    await refusals.despite(async () => {
      const header = isOlder(backup) ? await namedHeader(store, backup).catch(trustArchived) : undefined;
      if (header === undefined) return;
      count++;
      if ((header.withoutBodies === true ? count : ++wholeCount) <= keep) return;
      await store.remove(backup.name);
      deleted.push(backup.name);
    });
  }
  for (const { name, remove } of await store.unfinished(NAME_PREFIX)) {
    // If the response to starting an upload was lost, the new backup has left one too.
    if (isOlder(parseName(name)) || name === written.name) await refusals.despite(remove);
  }
  refusals.throwFirst();
  return deleted;
}

// A backup store in a local or mounted folder. An unfinished file's name ends with ".part".

const UNFINISHED = ".part";

export function folderStore(folder: string, signal: AbortSignal | undefined): BackupStore {
  const locationOf = (name: string): string => join(folder, name);
  const remove = (name: string): Promise<void> => rm(locationOf(name), { force: true }).catch(failure("delete", locationOf(name)));
  const files = (prefix: string): Promise<StoreFile[]> => filesIn(folder, prefix).catch(failure("list", folder));
  return {
    locationOf,
    remove,
    list: async (prefix) => (await files(prefix)).filter(({ name }) => !name.endsWith(UNFINISHED)),
    async unfinished(prefix) {
      const parts = (await files(prefix)).filter(({ name }) => name.endsWith(UNFINISHED));
      return parts.map(({ name }) => ({ name: name.slice(0, -UNFINISHED.length), remove: () => remove(name) }));
    },
    async *read(name, maxBytes = limits.storageSliceBytes) {
      try {
        yield* createReadStream(locationOf(name), { signal, highWaterMark: maxBytes });
      } catch (error) {
        failure("read", locationOf(name))(error);
      }
    },
    async create(name, writer) {
      const parent = dirname(locationOf(name));
      const made = await mkdir(parent, { recursive: true, mode: 0o700 }).catch(failure("create", parent));
      if (made !== undefined && name.includes("/")) await sync([dirname(parent), folder]).catch(failure("create", parent));
      const file = await BackupFile.create(locationOf(name), writer);
      const write = async (bytes: Uint8Array): Promise<void> => {
        if (signal?.aborted === true) throw new PawlError("unavailable", `writing ${locationOf(name)} was cancelled`);
        await file.write(bytes);
      };
      return { write, finish: () => file.finish(), abandon: () => file.abandon() };
    },
    hasKeptVersions: () => false,
    close: () => Promise.resolve(),
  };
}

async function filesIn(folder: string, prefix: string): Promise<StoreFile[]> {
  const found: StoreFile[] = [];
  const subfolder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
  for (const entry of await readdir(join(folder, subfolder))) {
    const name = subfolder + entry;
    if (!name.startsWith(prefix)) continue;
    // Another backup may prune the file in the meantime.
    const stats = await lstat(join(folder, name)).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
    });
    if (stats?.isFile() === true) found.push({ name, bytes: stats.size });
  }
  return found;
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ENOENT";
}

function failure(verb: string, path: string): (error: unknown) => never {
  return (error) => {
    throw new PawlError(isMissing(error) ? "not_found" : "io", `can't ${verb} ${path}: ${messageOf(error).split(",", 1)[0]}`, {
      cause: error,
    });
  };
}
