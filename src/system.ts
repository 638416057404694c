// Owns: the one seam to everything that is not a function of its inputs: clocks, timers, randomness. Nothing else in src
// reads a clock or draws a random number; a simulated System makes a whole cluster run from a seed in one thread.

import { uptime } from "node:os";
import { PerformanceObserver, performance } from "node:perf_hooks";
import { bindContext } from "./base/async-context.ts";
import { withSleep } from "./base/awake.ts";
import { untilMoment } from "./base/ticks.ts";
import { FairQueue } from "./base/fairqueue.ts";

/** After `unref`, a real timer no longer keeps the process alive. */
export type Timer = { cancel(): void; unref?(): void };

export interface System {
  /** Wall clock, milliseconds since 1970 UTC. May step in either direction. */
  wallMs(): number;
  /** Monotonic clock, milliseconds from an arbitrary origin. Never steps back. */
  monotonicMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
  /**
   * Calls `run` once after `delayMs`; delays beyond 2^31-1 ms are cut to it, so the callee must look at the clock. Roughly: together with
   * what else recurs in this process (ticks.ts).
   */
  after(delayMs: number, run: () => void, when?: "roughly"): Timer;
  /** Calls `run` in a later turn of the loop, after pending input has been read. */
  soon(run: () => void): void;
  /** For how long this thread has had nothing to do so far. */
  restedMs?(): number;
}

const TIMER_MAX_MS = 2 ** 31 - 1;

/** The origin of performance.now() differs between threads, and a core's not-after is compared on the face's thread. */
const ORIGIN_MS = Math.max(...[1, 2, 3].map(() => Number(process.hrtime.bigint()) / 1e6 - performance.now()));

function runsMs(): number {
  return ORIGIN_MS + performance.now();
}

/** Together, what is wanted soon holds a turn of the loop no longer than this, and the longest single part of it. */
const SOON_SLICE_MS = 2;
const soon = new FairQueue(SOON_SLICE_MS, runsMs, (run) => void setImmediate(run));

export const realSystem: System = {
  wallMs: () => Date.now(),
  monotonicMs: process.platform === "linux" ? withSleep(runsMs, () => uptime() * 1e3, Date.now) : runsMs,
  random: () => Math.random(),
  after(delayMs, run, when) {
    const waitMs = when === "roughly" ? untilMoment(realSystem.monotonicMs(), delayMs) : delayMs;
    const handle = setTimeout(run, Math.min(Math.max(0, Math.ceil(waitMs)), TIMER_MAX_MS));
    return { cancel: () => clearTimeout(handle), unref: () => void handle.unref() };
  },
  soon: (run) => soon.add(bindContext(run)),
  restedMs: () => performance.eventLoopUtilization().idle,
};

/** Tells the length of each pause of this thread for garbage collection, a little later. */
export function watchCollections(seen: (tookMs: number) => void): Timer {
  const observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) seen(duration);
  });
  observer.observe({ entryTypes: ["gc"] });
  return { cancel: () => observer.disconnect() };
}
