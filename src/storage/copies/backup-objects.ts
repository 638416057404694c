// Reads the shared objects of an incremental backup, which lie beside its file.

import { createReadStream } from "node:fs";
import { dirname, join } from "node:path";
import type { SharedObject } from "../../base/backup-address.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { sizeOf } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import type { BackupSource } from "./backup.ts";
import { readObject } from "./shared-object.ts";

export async function* beside(source: BackupSource, name: string): AsyncGenerator<Uint8Array, void, undefined> {
  if (typeof source !== "string") return yield* source.read(name);
  try {
    yield* createReadStream(join(dirname(source), name), { highWaterMark: limits.storageSliceBytes });
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    throw new PawlError(isMissing ? "not_found" : "io", `can't read ${name}: ${messageOf(error)}`, { cause: error });
  }
}

/** Those that are missing or damaged. An error that may pass, such as an outage or an archived object, is thrown. */
export async function lostObjects(
  source: BackupSource,
  objects: readonly SharedObject[],
  progress: (bytes: number) => void,
): Promise<SharedObject[]> {
  const lost: SharedObject[] = [];
  let bytes = 0;
  for (const object of objects) {
    const reading = readObject(object, beside(source, object.name), (frame) => progress((bytes += frame.length)));
    if ((await reading.then(() => true, ignoreErrors("quarantined", "not_found"))) !== true) lost.push(object);
  }
  return lost;
}

export function bodiesIn(objects: readonly SharedObject[]): number {
  return sizeOf(objects.flatMap(({ places }) => places));
}

export function refuseLost(lost: readonly SharedObject[]): void {
  if (lost[0] === undefined) return;
  const which = lost.length === 1 ? `${lost[0].name} is` : `${lost[0].name} and ${lost.length - 1} more are`;
  const repair = "Other backups may lack the same. If the cluster still runs, take a new backup with `pawl backup schedule --now`";
  const next = `${repair}. To restore everything else, use \`pawl restore --give-up-bodies\``;
  throw new PawlError("quarantined", `the backup lacks ${bodiesIn(lost)} of its bodies: ${which} missing or damaged. ${next}`);
}
