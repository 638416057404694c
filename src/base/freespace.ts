// Measures a file system's free space. A file system is full when it runs out of either bytes or inodes.

import { statfs } from "node:fs/promises";

/** Without `sizeBytes`, the disk counts as large. */
export type FreeSpace = { readonly bytes: number; readonly inodes: number; readonly sizeBytes?: number | undefined };
/** `isSoon` means soon enough for a warning. */
export type DiskForecast = { readonly daysLeft: number; readonly isSoon: boolean };
export type DiskOutlook = FreeSpace & { readonly forecast?: DiskForecast | undefined };
/** What a low disk reports. It `isBehind` until it has given back the room of its last step. */
export type DiskStep = readonly [bytes: number, isBehind: boolean, isExhausted: boolean];
export type Reserve = { readonly minBytes: number; readonly minInodes: number };

export const unlimitedSpace: FreeSpace = { bytes: Infinity, inodes: Infinity };

export async function freeSpaceOf(path: string): Promise<FreeSpace> {
  return freeSpaceIn(await statfs(path));
}

type Statistics = Readonly<Record<"bavail" | "bsize" | "files" | "ffree", number> & Partial<Record<"frsize" | "blocks" | "type", number>>>;

/** Linux's number for it. A dataset's size is what it uses plus what its pool has left, so a full pool would look like a small disk. */
const ZFS = 0x2fc12fc1;

/** Blocks are counted in `frsize`, which older versions of Node.js don't report. `bsize` is the best size for a write. */
export function freeSpaceIn({ bavail, blocks = 0, bsize, frsize, files, ffree, type }: Statistics): FreeSpace {
  const sizeBytes = type === ZFS ? undefined : blocks * (frsize || bsize);
  // File systems without a fixed inode count, such as Btrfs, report 0.
  return { bytes: bavail * (frsize || bsize), inodes: files === 0 ? Infinity : ffree, sizeBytes };
}

/**
 * The reserve and its margins are meant for a disk of at least this size. A smaller one keeps half free, because one compaction can copy
 * all of its data.
 */
const LARGE_DISK_BYTES = 512 * 2 ** 20;

/** The factor by which they shrink on this disk. Some network file systems report a size of 0. */
export function scaleOf({ sizeBytes }: FreeSpace): number {
  return sizeBytes ? Math.min(1, sizeBytes / LARGE_DISK_BYTES) : 1;
}

/** Describes the shortage if free bytes or free inodes are below `share` of the reserve. Otherwise returns undefined. */
export function shortageOf(free: FreeSpace, { minBytes, minInodes }: Reserve, share = 1): string | undefined {
  const bytes = free.bytes < share * minBytes ? [`${Math.floor(free.bytes / 2 ** 20)} MiB free`] : [];
  const inodes = free.inodes < share * minInodes ? [`${free.inodes} inodes free, see \`df -i\``] : [];
  return [...bytes, ...inodes].join(" and ") || undefined;
}
