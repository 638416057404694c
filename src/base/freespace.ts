// Owns: how much room a file system has left. It is full when it runs out of bytes or out of inodes.

import { statfs } from "node:fs/promises";

export type FreeSpace = { readonly bytes: number; readonly inodes: number };
export type Reserve = { readonly minBytes: number; readonly minInodes: number };

export const unlimitedSpace: FreeSpace = { bytes: Infinity, inodes: Infinity };

export async function freeSpaceOf(path: string): Promise<FreeSpace> {
  const { bavail, bsize, files, ffree } = await statfs(path);
  // Btrfs and others have no fixed number of inodes, and report none.
  return { bytes: bavail * bsize, inodes: files === 0 ? Infinity : ffree };
}

/** What is short of that share of the reserve, in words; undefined when there is enough of both. */
export function shortageOf(free: FreeSpace, { minBytes, minInodes }: Reserve, share = 1): string | undefined {
  const bytes = free.bytes < share * minBytes ? [`${Math.floor(free.bytes / 2 ** 20)} MiB free`] : [];
  const inodes = free.inodes < share * minInodes ? [`${free.inodes} inodes free, see \`df -i\``] : [];
  return [...bytes, ...inodes].join(" and ") || undefined;
}
