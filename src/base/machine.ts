// Reports the memory available to this process, respecting container limits.

import { totalmem } from "node:os";
import { orElse } from "./values.ts";

/** With less memory than this, heaps grow slowly and glibc uses a single arena (bin/process.json). */
const SMALL_BYTES = 2 ** 30;

export function usableMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

export function isSmallMachine(): boolean {
  return usableMemoryBytes() < SMALL_BYTES;
}

/** Like process.memoryUsage(), but returns zeros instead of throwing if /proc is hidden. */
export function memoryUsage(): NodeJS.MemoryUsage {
  return orElse(() => process.memoryUsage(), { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 });
}
