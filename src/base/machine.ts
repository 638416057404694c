// Reports the memory and address space available to this process, respecting container limits.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { PawlError } from "./errors.ts";
import { orElse } from "./values.ts";

/** With less memory than this, heaps grow slowly and glibc uses a single arena (bin/process.json). */
const SMALL_BYTES = 2 ** 30;
/** The tables alone reserve more than this. */
const TABLES_MIN_BYTES = 2.75 * 2 ** 30;

/** Ignores container limits, as the kernel does when it decides whether a process may fork. */
export function physicalMemoryBytes(): number {
  return totalmem();
}

export function usableMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

/** Zero where it is unknown. */
export function openFileLimit(): number {
  return procNumber("limits", /^Max open files +(\d+)/m) || 0;
}

/** For how long the calling thread has run or waited for a processor. NaN where that is unknown. */
export function threadRunnableMs(): number {
  const [ranNs = Number.NaN, waitedNs = 0] = orElse(() => readFileSync("/proc/thread-self/schedstat", "utf8").split(" ").map(Number), []);
  return (ranNs + waitedNs) / 1e6;
}

export function isSmallMachine(): boolean {
  return usableMemoryBytes() < SMALL_BYTES;
}

/** Like process.memoryUsage(), but returns zeros instead of throwing if /proc is hidden. */
export function memoryUsage(): NodeJS.MemoryUsage {
  return orElse(() => process.memoryUsage(), { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 });
}

/** Refuses a process in which no node fits. Trying instead would be unsafe, since V8 aborts if its own allocations fail. */
export function checkAddressSpace(arch: string = process.arch): void {
  if (!/64|s390x/.test(arch)) {
    throw new PawlError("config", `a node needs a 64-bit system and a 64-bit Node.js, but this Node.js is 32-bit (${arch})`);
  }
  const freeBytes = procNumber("limits", /^Max address space +(\d+)/m) - 1_024 * procNumber("status", /^VmSize:\s+(\d+)/m);
  if (freeBytes < TABLES_MIN_BYTES) throw addressSpaceError();
}

/** Returns NaN if the value is "unlimited", or if there is no /proc. */
function procNumber(file: string, pattern: RegExp): number {
  return Number(pattern.exec(orElse(() => readFileSync(`/proc/self/${file}`, "utf8"), ""))?.[1]);
}

export function addressSpaceError(cause?: unknown): PawlError {
  const problem = "can't reserve address space for this node's tables, which take several GiB of it but little memory";
  const advice = "remove any limit set by ulimit -v, ulimit -d, LimitAS or LimitDATA, and check that vm.overcommit_memory isn't 2";
  return new PawlError("config", `${problem}; ${advice}`, { cause });
}
