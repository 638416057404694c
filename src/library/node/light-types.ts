// Finds the job types whose handlers end soon and hardly use the processor. The cluster sends such jobs to a worker in groups, which saves
// requests on both sides. A handler's own processor time can't be measured, so each type is charged with all that the process has used.

import { libraryLimits } from "../../limits/library.ts";
import { limits } from "../../limits.ts";

type Tally = { count: number; totalMs: number };

export class LightTypes {
  types: readonly string[] = [];
  private readonly processorMs: () => number;
  private readonly tallies = new Map<string, Tally>();
  private since: { readonly atMs: number; readonly processorMs: number } | undefined;

  constructor(processorMs: () => number) {
    this.processorMs = processorMs;
  }

  ended(type: string, durationMs: number, nowMs: number): void {
    this.expire(nowMs);
    const since = (this.since ??= { atMs: nowMs, processorMs: this.processorMs() });
    this.add(type, durationMs);
    // A handler that blocks the event loop is never seen running.
    this.running(type, durationMs);
    if (nowMs - since.atMs < libraryLimits.lightWindowMs) return;
    this.since = { atMs: nowMs, processorMs: this.processorMs() };
    const countMin = Math.max(libraryLimits.lightCountMin, (this.since.processorMs - since.processorMs) / libraryLimits.lightProcessorMs);
    const light = [...this.tallies].filter(([, { count, totalMs }]) => count >= countMin && totalMs <= count * libraryLimits.lightMeanMs);
    this.types = light.slice(0, limits.lightTypesMax).map(([name]) => name);
    this.tallies.clear();
  }

  /** The jobs that come after a pause may be unlike those before it. */
  expire(nowMs: number): void {
    if (this.since === undefined || nowMs - this.since.atMs < libraryLimits.lightExpiryMs) return;
    this.since = undefined;
    this.types = [];
    this.tallies.clear();
  }

  /** A long attempt counts before it ends. */
  running(type: string, forMs: number): void {
    if (forMs < libraryLimits.lightWindowMs) return;
    this.add(type, Number.POSITIVE_INFINITY);
    this.types = this.types.filter((each) => each !== type);
  }

  private add(type: string, durationMs: number): void {
    const tally = this.tallies.get(type) ?? { count: 0, totalMs: 0 };
    if (tally.count++ === 0) this.tallies.set(type, tally);
    tally.totalMs += durationMs;
  }
}

/** All workers of a process share its processor time. */
export const processLightTypes = new LightTypes(() => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
});
