// Owns: how much room a file system has left. It is full when it runs out of bytes or out of inodes.

import { statfs } from "node:fs/promises";

export type FreeSpace = { readonly bytes: number; readonly inodes: number };

export const unlimitedSpace: FreeSpace = { bytes: Infinity, inodes: Infinity };

export async function freeSpaceOf(path: string): Promise<FreeSpace> {
  const { bavail, bsize, files, ffree } = await statfs(path);
  // Btrfs and others have no fixed number of inodes, and report none.
  return { bytes: bavail * bsize, inodes: files === 0 ? Infinity : ffree };
}

/** What is short, in words; undefined when there is enough of both. */
export function shortageOf(free: FreeSpace, needed: FreeSpace): string | undefined {
  const bytes = free.bytes < needed.bytes ? [`${Math.floor(free.bytes / 2 ** 20)} MiB free`] : [];
  const inodes = free.inodes < needed.inodes ? [`${free.inodes} inodes free, see \`df -i\``] : [];
  return [...bytes, ...inodes].join(" and ") || undefined;
}
