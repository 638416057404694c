// Collects garbage when a thread goes idle. V8 normally collects only when memory is allocated, so an idle thread could hold on to the
// garbage from a large import forever.
// - Shrinking the heap discards compiled code, which slows the next burst of jobs. So it waits for a longer pause than a cron job's minute.
// - A collection runs only after the thread has been idle for a while, and only if the heap can be collected in tens of milliseconds.

import { giveBackFreed } from "../base/children.ts";
import { isSmallMachine, memoryUsage } from "../base/machine.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";
import { collectGarbage } from "./v8settings.ts";

export type V8Heap = {
  size(): { readonly usedBytes: number; readonly heldBytes: number };
  /** Runs a garbage collection. Undefined in a program that embeds a node. */
  readonly collect: ((shrinks: boolean) => void) | undefined;
  /** `processBytes` is the memory used by the whole process. `giveBack` releases unused native memory to the OS. */
  processBytes(): number;
  giveBack(): Promise<void>;
  /** The total CPU time of all threads. */
  processBusyMs(): number;
};

export class RestingHeap {
  private readonly system: System;
  private readonly heap: V8Heap;
  private lookedAtMs: number;
  private restedMs: number;
  private processBusyMs: number;
  /** Baselines: the heap size after our last collection, and the process size after memory was last returned to the OS. */
  private heldBytes = 0;
  private processBytes = 0;
  private readonly startedAtMs: number;
  private busyAtMs: number;
  private isShrinkDue = false;

  constructor(system: System, heap: V8Heap) {
    this.system = system;
    this.heap = heap;
    this.startedAtMs = this.busyAtMs = this.lookedAtMs = system.monotonicMs();
    this.restedMs = system.restedMs?.() ?? 0;
    this.processBusyMs = heap.processBusyMs();
  }

  look(): void {
    const nowMs = this.system.monotonicMs();
    const restedMs = this.system.restedMs?.() ?? 0;
    const isIdle = restedMs - this.restedMs > limits.restingShare * (nowMs - this.lookedAtMs);
    // Check that the whole process is idle too. The main thread can look idle even while it runs thousands of jobs a second, and a garbage
    // collection would delay those jobs.
    const processBusyMs = this.heap.processBusyMs();
    const isProcessIdle = processBusyMs - this.processBusyMs < limits.restingProcessBusyShare * (nowMs - this.lookedAtMs);
    this.processBusyMs = processBusyMs;
    this.lookedAtMs = nowMs;
    this.restedMs = restedMs;
    if (!isIdle || !isProcessIdle) this.busyAtMs = nowMs;
    if (this.busyAtMs === nowMs || this.heap.collect === undefined) return;
    const hasJustStarted = nowMs - this.startedAtMs < 3 * limits.restingLookMs;
    this.collect(this.heap.collect, nowMs - this.busyAtMs >= limits.restingShrinkMs || hasJustStarted || isSmallMachine());
    const beforeBytes = this.heap.processBytes();
    if (beforeBytes < this.processBytes + limits.restingProcessSpareBytes) return;
    this.processBytes = Number.POSITIVE_INFINITY;
    void this.heap.giveBack().then(() => {
      const afterBytes = this.heap.processBytes();
      // If a lot was freed, reset the baseline so that the next check returns memory to the OS again. More may be free by then, because V8
      // frees buffers in the background and the other thread may collect later.
      this.processBytes = beforeBytes - afterBytes < limits.restingProcessSpareBytes ? afterBytes : 0;
    });
  }

  private collect(collect: (shrinks: boolean) => void, shrinks: boolean): void {
    const { usedBytes, heldBytes } = this.heap.size();
    const hasGrown = heldBytes >= this.heldBytes + limits.restingHeapSpareBytes;
    if (usedBytes > limits.restingHeapMaxBytes || !(hasGrown || (shrinks && this.isShrinkDue))) return;
    collect(shrinks);
    this.isShrinkDue = !shrinks;
    this.heldBytes = this.heap.size().heldBytes;
  }
}

/**
 * Returns this thread's heap. Only one thread passes `trimsMemory`. That thread returns freed memory to the OS, but only when idle, because
 * doing so can cause a stall.
 */
export function ownHeap(trimsMemory: boolean, isStandalone: boolean): V8Heap {
  return {
    size: () => {
      const { heapUsed, heapTotal, external } = memoryUsage();
      return { usedBytes: heapUsed, heldBytes: heapTotal + external };
    },
    collect: isStandalone ? collectGarbage : undefined,
    processBytes: () => (trimsMemory ? memoryUsage().rss : 0),
    giveBack: giveBackFreed,
    processBusyMs: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
  };
}
