// A backup store in a local or mounted folder. An unfinished file's name ends with ".part".

import { createReadStream } from "node:fs";
import { lstat, mkdir, readdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PawlError, messageOf } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import { sync } from "../copies/aside.ts";
import { BackupFile } from "../copies/backup.ts";
import type { BackupStore, StoreFile } from "./store.ts";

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
