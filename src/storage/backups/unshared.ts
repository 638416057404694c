// Deletes the shared objects that no backup names any more (H32). Every scheduled backup does that last, incremental or not.
// A deletion can arrive at any later time. So this leaves the objects of later attempts, the only unnamed ones that a backup may adopt.

import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { System } from "../../system.ts";
import { folderOf, parseObjectName } from "../copies/shared-object.ts";
import { listBackups, type StoredBackup } from "./catalog.ts";
import { ENDED_SUFFIX, expiryOf, MARKER_PREFIX } from "./names.ts";
import { listedObjects, pruneLists, saveList } from "./object-lists.ts";
import { StoreRefusals } from "./refusals.ts";
import type { BackupStore } from "./store.ts";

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
export async function pruneObjects(store: BackupStore, written: StoredBackup, retired: readonly string[], pruner: Pruner): Promise<void> {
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
  await pruneLists(store, owner);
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
    await saveList(store, owner.name, objects);
  }
  const isLeftover = (name: string): boolean => (parseObjectName(name)?.index ?? Infinity) <= owner.index;
  const leftovers = files.filter(({ name }) => isLeftover(name)).map(({ name }) => ({ name, remove: () => store.remove(name) }));
  const uploads = (await store.unfinished(folder)).map(({ name, remove }) => ({ name: `the unfinished ${name}`, remove }));
  if (files.some(({ name }) => name !== marker && expiryOf(name) !== undefined)) await clearMarkers(store, folder, pruner, tried);
  for (const { name, remove } of [...leftovers, ...uploads]) {
    if (named.has(name)) continue;
    // Before each one, because this attempt may have been paused while another took a whole backup.
    if (!(await isAlone())) return log("left unused objects for a later backup, because another attempt may still be running");
    if (named.has(name)) continue;
    await refusals.despite(() => remove().then(() => log(`deleted ${name}`)));
  }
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
