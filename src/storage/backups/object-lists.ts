// Keeps a copy of each backup's list of shared objects beside those objects, where a rule that archives backups doesn't reach it (H32).
// The copy is read only if the backup is archived. Without one, the backup's objects are unknown, and none is pruned.

import type { SharedObject } from "../../base/backup-address.ts";
import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { folderOf } from "../copies/shared-object.ts";
import { sealed, unsealed } from "../quarantine.ts";
import { listBackups, objectsOf } from "./catalog.ts";
import { ArchivedError, parseName, StoreRefusals, writeFile, type BackupStore } from "./store.ts";

const SUFFIX = ".list";

function listsOf(clusterId: string): string {
  return `${folderOf(clusterId)}lists/`;
}

function copyOf(backup: string): string {
  return listsOf(parseName(backup)?.clusterId ?? "") + backup + SUFFIX;
}

export async function saveList(store: BackupStore, backup: string, objects: readonly SharedObject[]): Promise<void> {
  const bytes = sealed(backup, utf8Bytes(JSON.stringify(objects)));
  await new StoreRefusals().despite(() => writeFile(store, copyOf(backup), undefined, (file) => file.write(bytes).then(() => true)));
}

export async function listedObjects(store: BackupStore, backup: string): Promise<readonly SharedObject[]> {
  try {
    return await objectsOf(store, backup);
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
    const text = await new StoreRefusals().despite(async () => {
      const pieces: Uint8Array[] = [];
      for await (const piece of store.read(copyOf(backup))) pieces.push(piece);
      return utf8Text(unsealed("backups", backup, Buffer.concat(pieces)));
    });
    if (text === undefined) throw error;
    return JSON.parse(text) as SharedObject[];
  }
}

/** Deletes the copies of backups that are gone. They hold no jobs' data, so a refusal isn't worth a warning. */
export async function pruneLists(store: BackupStore, owner: { readonly clusterId: string; readonly index: number }): Promise<void> {
  const folder = listsOf(owner.clusterId);
  const copies = (await store.list(folder).catch(ignoreErrors("not_found", "config"))) ?? [];
  if (copies.length === 0) return;
  const kept = new Set((await listBackups(store)).map(({ name }) => copyOf(name)));
  for (const { name } of copies) {
    const index = parseName(name.slice(folder.length, -SUFFIX.length))?.index ?? Infinity;
    if (index <= owner.index && !kept.has(name)) await new StoreRefusals().despite(() => store.remove(name));
  }
}
