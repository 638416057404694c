// Measures the size of a folder while a running node creates and deletes files in it.

import { readdirSync, statSync, type Dirent } from "node:fs";
import { join } from "node:path";

/** Returns the total size of all files under a folder. Files deleted during the scan count as 0. */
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
