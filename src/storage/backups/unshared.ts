// Deletes a cluster's shared objects that no backup names any more (H32). Every scheduled backup does that last, incremental or not.
// A deletion can arrive at any later time. So this leaves the objects of later attempts, the only unnamed ones that a backup may adopt.

import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { System } from "../../system.ts";
import { folderOf, parseObjectName } from "../copies/shared-object.ts";
import { listBackups, objectsOf, type StoredBackup } from "./catalog.ts";
import { expiryOf, MARKER_PREFIX } from "./names.ts";
import type { BackupStore } from "./store.ts";

type Pruner = {
  readonly system: System;
  readonly signal: AbortSignal;
  /** This attempt's own, if it is incremental. */
  readonly marker: string | undefined;
  log(line: string): void;
};

export async function pruneObjects(store: BackupStore, written: StoredBackup, { system, signal, marker, log }: Pruner): Promise<void> {
  const folder = folderOf(written.clusterId);
  // A key that was made for plain backups may not be allowed to look there.
  const files = await (marker === undefined ? store.list(folder).catch(ignoreErrors("not_found", "config")) : store.list(folder));
  if (files === undefined || files.length === 0) return;
  const [read, named] = [new Set<string>(), new Set<string>()];
  const readList = async (name: string): Promise<void> => {
    if (!read.has(name)) for (const object of await listOf(store, name)) named.add(object.name);
    read.add(name);
  };
  /** Markers first: an attempt removes its marker only after its file is there. */
  const isAlone = async (): Promise<boolean> => {
    const markers = await store.list(folder + MARKER_PREFIX);
    if (markers.some(({ name }) => name !== marker && (expiryOf(name) ?? 0) > system.wallMs())) return false;
    // If such an attempt is still running, it then fails.
    for (const { name } of markers) if (name !== marker && expiryOf(name) !== undefined) await store.remove(name);
    for (const { name, clusterId } of await listBackups(store)) if (clusterId === written.clusterId) await readList(name);
    return !signal.aborted;
  };
  await readList(written.name);
  const isLeftover = (name: string): boolean =>
    name !== marker && ((parseObjectName(name)?.index ?? Infinity) <= written.index || expiryOf(name) !== undefined);
  const leftovers = files.filter(({ name }) => isLeftover(name)).map(({ name }) => ({ name, remove: () => store.remove(name) }));
  const uploads = (await store.unfinished(folder)).map(({ name, remove }) => ({ name: `the unfinished ${name}`, remove }));
  for (const { name, remove } of [...leftovers, ...uploads]) {
    if (named.has(name)) continue;
    // Before each one, because this attempt may have been paused while another took a whole backup.
    if (!(await isAlone())) return log("left unused objects for a later backup, because another attempt may still be running");
    if (named.has(name)) continue;
    await remove();
    log(`deleted ${name}`);
  }
}

function listOf(store: BackupStore, name: string): ReturnType<typeof objectsOf> {
  return objectsOf(store, name).catch((error: unknown) => {
    if (!(error instanceof PawlError)) throw error;
    const why = error.message.split(";", 1)[0];
    throw new PawlError(error.code, `their shared objects stay until ${name} can be read, or is gone (${why})`, { cause: error });
  });
}
