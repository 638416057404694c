// Owns: how much a folder holds, while a running node makes and removes what is in it.

import { readdirSync, statSync, type Dirent } from "node:fs";
import { join } from "node:path";

/** Bytes of all files below a folder; what goes meanwhile counts as none. */
export function bytesIn(folder: string): number {
  return entriesOf(folder).reduce((sum, entry) => {
    const path = join(folder, entry.name);
    return sum + (entry.isDirectory() ? bytesIn(path) : (statSync(path, { throwIfNoEntry: false })?.size ?? 0));
  }, 0);
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}
