// Owns: what one of the two threads tells of itself: delays of its loop, garbage collection, heap, processor time. It also moves the last
// minute of the durations that are counted in its thread (histogram.ts, D3).

import { Exposition } from "../base/exposition.ts";
import { Histogram } from "../base/histogram.ts";
import { memoryUsage } from "../base/machine.ts";
import { LoopDelay } from "../cluster/figures/loopdelay.ts";
import { limits } from "../limits.ts";
import { RestingHeap, ownHeap } from "./idlegc.ts";
import { watchCollections } from "../system.ts";
import type { System, Timer } from "../system.ts";

export class ThreadMetrics {
  private readonly thread: "core" | "face";
  private readonly system: System;
  private readonly turned: readonly Histogram[];
  private readonly delays = new Histogram(1, 1_000);
  private readonly collections = new Histogram(0.1, 100);
  private readonly loop: LoopDelay;
  private readonly heap: RestingHeap;
  private watch: Timer | undefined;
  private timer: Timer | undefined;
  private heapTimer: Timer | undefined;

  /**
   * Made in the thread that it tells of. `counted` are the other durations that are counted there; `isOfNodeAlone` says that the process
   * is a node and nothing else.
   */
  constructor(thread: "core" | "face", system: System, counted: readonly Histogram[], isOfNodeAlone = false) {
    this.thread = thread;
    this.system = system;
    this.turned = [this.delays, this.collections, ...counted];
    this.loop = new LoopDelay(system, this.delays);
    this.heap = new RestingHeap(system, ownHeap(thread === "core", isOfNodeAlone));
  }

  start(): void {
    this.loop.start();
    this.watch = watchCollections((tookMs) => this.collections.add(tookMs));
    this.turnLater();
    this.lookLater();
  }

  private turnLater(): void {
    this.timer = this.system.after(limits.recentPartMs, () => {
      for (const histogram of this.turned) histogram.turn();
      this.turnLater();
    }, "roughly");
  }

  private lookLater(): void {
    this.heapTimer = this.system.after(limits.restingLookMs, () => {
      this.heap.look();
      this.lookLater();
    }, "roughly");
  }

  stop(): void {
    this.loop.stop();
    this.watch?.cancel();
    this.timer?.cancel();
    this.heapTimer?.cancel();
  }

  text(): string {
    const { thread } = this;
    const { heapUsed, heapTotal, external, arrayBuffers } = memoryUsage();
    const used = process.threadCpuUsage();
    const out = new Exposition();
    out.counter(`pawl_${thread}_cpu_seconds_total`, `CPU time of the ${thread} thread.`, (used.user + used.system) / 1e6);
    return out
      .gauge(`pawl_${thread}_heap_used_bytes`, `JavaScript heap in use by the ${thread} thread.`, heapUsed)
      .gauge(`pawl_${thread}_heap_bytes`, `JavaScript heap size of the ${thread} thread.`, heapTotal)
      .gauge(`pawl_${thread}_external_bytes`, `Memory outside the heap held by the ${thread} thread, including buffers.`, external)
      .gauge(`pawl_${thread}_buffer_bytes`, `Array buffers of the ${thread} thread, which hold its tables.`, arrayBuffers)
      .durations(`${thread}_loop_delay`, `Event loop delay of the ${thread} thread.`, this.delays)
      .durations(`${thread}_gc`, `Garbage collection pauses of the ${thread} thread.`, this.collections).text;
  }
}
