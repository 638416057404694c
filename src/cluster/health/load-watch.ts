// Keeps the last few readings of a member's counters, and turns them into its recent load.

import type { MemberLoad } from "../../jobs/health/load.ts";
import { loadLimits } from "../../limits/load.ts";

/** Totals since the process began. */
export type LoadSample = Readonly<
  Record<"atMs" | "schedulerBusyMs" | "apiBusyMs" | "writes" | "writeMs" | "commits" | "commitMs" | "starts", number>
>;

export class LoadWatch {
  private samples: readonly LoadSample[] = [];

  add(sample: LoadSample): void {
    const first = this.samples.findLastIndex(({ atMs }) => sample.atMs - atMs >= loadLimits.windowMs);
    this.samples = [...this.samples.slice(Math.max(0, first)), sample].slice(-loadLimits.samplesMax);
  }

  /** Undefined until there are two samples. */
  get load(): MemberLoad | undefined {
    const [first, last] = [this.samples[0], this.samples.at(-1)];
    if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
    // A snapshot resets the count of starts.
    const growth = (name: keyof LoadSample): number => Math.max(0, last[name] - first[name]);
    const shareOf = (name: keyof LoadSample): number => Math.min(1, growth(name) / growth("atMs"));
    const before = this.samples.at(-2) ?? first;
    return {
      schedulerBusy: shareOf("schedulerBusyMs"),
      schedulerBusyNow: (last.schedulerBusyMs - before.schedulerBusyMs) / Math.max(1, last.atMs - before.atMs),
      apiBusy: shareOf("apiBusyMs"),
      logBusy: shareOf("writeMs"),
      writeMs: growth("writeMs") / Math.max(1, growth("writes")),
      commitMs: growth("commitMs") / Math.max(1, growth("commits")),
      commitsPerSecond: (1_000 * growth("commits")) / growth("atMs"),
      startsPerSecond: (1_000 * growth("starts")) / growth("atMs"),
    };
  }
}
