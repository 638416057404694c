// Measures for how long the calling thread has worked, or has had work and no processor.

import { threadRunnableMs } from "../base/machine.ts";
import { loadLimits } from "../limits/load.ts";
import type { System } from "../system.ts";

export class BusyTime {
  private readonly system: Pick<System, "monotonicMs" | "restedMs">;
  private readonly runnableMs: () => number;
  private last: { readonly atMs: number; readonly restedMs: number; readonly runnableMs: number } | undefined;
  private totalMs = 0;

  constructor(system: BusyTime["system"], runnableMs = threadRunnableMs) {
    this.system = system;
    this.runnableMs = runnableMs;
  }

  /** The total since the first call. */
  read(): number {
    const [atMs, restedMs, last] = [this.system.monotonicMs(), this.system.restedMs?.() ?? 0, this.last];
    const elapsedMs = atMs - (last?.atMs ?? atMs);
    const activeMs = elapsedMs - (restedMs - (last?.restedMs ?? restedMs));
    // To the event loop, the wait for a processor after a wake-up looks like rest. An idle thread doesn't pay for asking the kernel.
    const runnableMs = activeMs > loadLimits.idleShare * elapsedMs ? this.runnableMs() : Number.NaN;
    this.totalMs += Math.min(elapsedMs, Math.max(0, activeMs, runnableMs - (last?.runnableMs ?? Number.NaN) || 0));
    this.last = { atMs, restedMs, runnableMs };
    return this.totalMs;
  }
}
