// How long bulk operations rest after a slice or a step (H22n). On an idle leader they don't. On a busy one they leave it half of its idle
// time, and on one that has none, or whose follower lags, they take a ninth of its time.

import { limits } from "../../limits.ts";

export type Load = {
  /** Whether no entry is on its way or ready to leave. */
  readonly isQuiet: boolean;
  /** How long the core has been idle in all, before this turn. Undefined while a follower lags. */
  readonly idleMs: number | undefined;
};

export const OVERLOADED: Load = { isQuiet: false, idleMs: undefined };

export class Rest {
  private readonly beganAtMs: number;
  private readonly workedMs: number;
  private idleBeforeMs: number | undefined;

  constructor(beganAtMs: number, workedMs: number) {
    this.beganAtMs = beganAtMs;
    this.workedMs = workedMs;
  }

  /** How long the slice after it may be. */
  sliceMs(nowMs: number): number {
    return Math.min(limits.operationSliceMaxMs, Math.max(limits.operationSliceMs, (nowMs - this.beganAtMs) / limits.operationRestTimes));
  }

  /** It never ends in its own turn, because the requests that arrived during the work are read only after that. */
  endsAtMs(nowMs: number, { isQuiet, idleMs }: Load): number {
    const { beganAtMs, workedMs } = this;
    // The cap is for a busy machine, on which all work appears slow.
    const latestMs = beganAtMs + Math.min(limits.operationRestMaxMs, workedMs * limits.operationRestTimes);
    if (idleMs === undefined) return latestMs;
    this.idleBeforeMs ??= idleMs;
    return isQuiet ? beganAtMs : Math.min(latestMs, nowMs + workedMs - (idleMs - this.idleBeforeMs));
  }
}
