// Reports the memory available to this process, respecting container limits.

import { totalmem } from "node:os";

/** With less memory than this, heaps grow slowly and glibc uses a single arena (bin/process.json). */
const SMALL_BYTES = 2 ** 30;

export function usableMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

export function isSmallMachine(): boolean {
  return usableMemoryBytes() < SMALL_BYTES;
}
