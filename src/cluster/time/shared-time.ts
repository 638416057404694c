// Lets a single node's main thread compute the time by which its core schedules. The core sends only the base that it counts from, so both
// threads notice a step of the machine's clock at the same moment.

import { readHeader } from "../../jobs/command.ts";
import { limits } from "../../limits.ts";
import type { LogReader } from "../../raft/types.ts";
import type { System } from "../../system.ts";
import type { TrustedClock } from "./clock.ts";
import { ownTime, type ClockBase } from "./singlenode.ts";
import { withWallClock } from "../../system/wall-clock.ts";

/** The core's end. It sends undefined once the node has other voters. */
export class TimeFeed {
  private readonly send: (base: ClockBase | undefined) => void;
  private sent: ClockBase | undefined;
  /** The newest command at startup. Requests arrive while the log is replayed, and mustn't count from an older entry. */
  private newest = { index: 0, clockMs: 0 };

  constructor(send: (base: ClockBase | undefined) => void) {
    this.send = send;
  }

  opened(log: LogReader, appliedIndex: number): void {
    this.newest = { index: 0, clockMs: 0 };
    for (let index = log.lastIndex; index > appliedIndex && this.newest.index === 0; index--) {
      const [entry] = log.entries(index, index, 0);
      if (entry?.kind === "command" && entry.data.length > 0) this.newest = { index, clockMs: readHeader(entry.data).clockMs };
    }
  }

  /** Each message wakes the main thread, so a base is sent only if it has moved noticeably. */
  look({ base }: Pick<TrustedClock, "base">, appliedIndex: number): void {
    const { sent, newest } = this;
    const next = base && appliedIndex < newest.index ? { ...base, clockMs: Math.max(base.clockMs, newest.clockMs) } : base;
    const isSame = next && sent ? movedMs(sent, next) < limits.clockAgreesMs : next === sent;
    if (!isSame) this.send((this.sent = next));
  }
}

function movedMs(from: ClockBase, to: ClockBase): number {
  return Math.max(Math.abs(to.clockMs - from.clockMs), to.monotonicMs - from.monotonicMs);
}

/** The main thread's end. */
export class NodeTime {
  private readonly system: System;
  private base: ClockBase | undefined;

  constructor(system: System) {
    this.system = system;
  }

  take(base: ClockBase | undefined): void {
    this.base = base;
  }

  /** The node's time while it distrusts its machine's clock. Otherwise undefined. */
  ownMs(): number | undefined {
    return this.base && ownTime(this.base, this.system.monotonicMs(), this.system.wallMs());
  }

  asSystem(): System {
    return withWallClock(this.system, () => this.ownMs());
  }

  /** The node's time at a past moment, if that seems to have been read from the machine's wrong clock. */
  pastMs(readMs: number): number {
    const [ownMs, agoMs] = [this.ownMs(), this.system.wallMs() - readMs];
    return ownMs !== undefined && agoMs >= 0 && agoMs < Math.abs(ownMs - readMs) ? ownMs - agoMs : readMs;
  }

  /** What to add to a time that a caller counted from `readMs`, so that it counts from now by this node's clock. */
  shiftMs(readMs: number): number {
    return (this.ownMs() ?? this.system.wallMs()) - readMs;
  }
}
