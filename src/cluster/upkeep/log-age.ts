// Rolls a log that doesn't move on by itself, so that removed data leaves a quiet member's log within two days (H50). It notes the newest
// segment, and rolls if that is still on disk a period later. So a busy member keeps its tail for those who are away.
// This goes by the wall clock, because a stopped member's log ages too. A wrong clock costs only an early roll.

import { readHeader, type Command } from "../../jobs/command.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { RaftLog } from "../../storage/log.ts";
import type { System } from "../../system.ts";
import type { Checkpointer } from "./checkpointer.ts";

type LogAgeParts = {
  readonly state: { readonly appliedIndex: number };
  readonly log: Pick<RaftLog, "oldestCommand" | "segmentSpan" | "roll" | "isRolling">;
  readonly checkpointer: Pick<Checkpointer, "hurry">;
  readonly system: Pick<System, "wallMs">;
};

export class LogAge {
  private readonly parts: LogAgeParts;
  private noted: { readonly segment: number; readonly atMs: number };
  private lookAtMs = 0;
  private nudgesLeft = 0;

  constructor(parts: LogAgeParts) {
    const { oldestCommand, segmentSpan } = parts.log;
    this.parts = parts;
    this.noted = { segment: segmentSpan.newest, atMs: oldestCommand ? readHeader(oldestCommand).clockMs : parts.system.wallMs() };
  }

  /** Called in every turn. Only a leader has a `desk`. */
  tick(nowMs: number, desk: { add(command: Command): void } | undefined): void {
    const { state, log, checkpointer, system } = this.parts;
    // A member that is still joining can take no checkpoint.
    if (nowMs < this.lookAtMs || state.appliedIndex === 0) return;
    this.lookAtMs = nowMs + erasureLimits.pollMs;
    if (Math.abs(system.wallMs() - this.noted.atMs) >= erasureLimits.logAgeMs) {
      const { oldest, newest } = log.segmentSpan;
      const isStale = oldest <= this.noted.segment;
      this.noted = { segment: newest + Number(isStale), atMs: system.wallMs() };
      if (isStale) log.roll();
      if (isStale) this.nudgesLeft = erasureLimits.logNudges;
    }
    if (this.nudgesLeft === 0) return;
    // A log shrinks only when it is written to. Whoever misses these entries finishes with the hourly marks.
    this.nudgesLeft--;
    if (log.isRolling) checkpointer.hurry();
    desk?.add({ kind: "beginWipe", upTo: 0 });
  }
}
