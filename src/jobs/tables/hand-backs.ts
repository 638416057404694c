// Remembers which runs keep being handed back, for the health check and for unreadable payloads. Every replica notes it as it applies, so a
// new leader knows too. It is memory of this process, not state: a run's own count of losses also includes those of long ago.

import { healthLimits } from "../../limits/health.ts";
import { liveState, type LiveTable } from "./livetable.ts";
import { sparseColumn } from "../../base/sparse.ts";

/** `count` attempts in a row were handed back, the first of which began at `sinceMs`. */
export type HandBackStreak = { readonly slot: number; readonly count: number; readonly sinceMs: number; readonly hasReason: boolean };

/** By live row. `attempt` is the last one that was handed back, or 0. */
type Columns = Readonly<
  Record<"sequence" | "sinceMs", Float64Array> & Record<"attempt" | "count" | "tookMs", Uint16Array> & Record<"hasReason", Uint8Array>
>;

export class HandBacks {
  private readonly live: LiveTable;
  private columns: Columns | undefined;
  private highest = 0;

  constructor(live: LiveTable) {
    this.live = live;
  }

  note(slot: number, nowMs: number, hasReason: boolean): void {
    const { live } = this;
    const columns = (this.columns ??= this.allocate());
    const [attempt, startedAtMs] = [live.attempt[slot] as number, live.startedAtMs[slot] as number];
    // An attempt that lasted long did some work, and was handed back because its worker stopped.
    const isBrief = nowMs - startedAtMs <= healthLimits.handBackMaxMs;
    const continues = columns.sequence[slot] === live.sequence[slot] && columns.attempt[slot] === attempt - 1 && attempt > 1;
    columns.sequence[slot] = live.sequence[slot] as number;
    columns.attempt[slot] = isBrief ? attempt : 0;
    columns.count[slot] = continues ? (columns.count[slot] as number) + 1 : 1;
    if (!continues) columns.sinceMs[slot] = startedAtMs;
    columns.tookMs[slot] = Math.min(Math.max(0, nowMs - startedAtMs), healthLimits.handBackMaxMs);
    columns.hasReason[slot] = Number(hasReason);
    this.highest = Math.max(this.highest, slot);
  }

  /** The attempts that were handed back in a row, right before this one, by default the run's current one. */
  before(slot: number, attempt = this.live.attempt[slot] as number): Pick<HandBackStreak, "count" | "sinceMs"> | undefined {
    const { live, columns } = this;
    const previous = attempt - 1;
    if (previous === 0 || columns?.attempt[slot] !== previous || columns.sequence[slot] !== live.sequence[slot]) return undefined;
    return { count: columns.count[slot] as number, sinceMs: columns.sinceMs[slot] as number };
  }

  /** The runs whose next attempt hasn't begun, or hasn't yet outlasted the last one. */
  *streaks(nowMs: number): Generator<HandBackStreak> {
    const { live, columns, highest } = this;
    if (columns === undefined) return;
    let used = 0;
    for (let slot = 1; slot <= highest; slot++) {
      if (columns.attempt[slot] === 0) continue;
      const later = (live.attempt[slot] as number) - (columns.attempt[slot] as number);
      const isTrying = later === 1 && live.state[slot] === liveState.running;
      if (columns.sequence[slot] !== live.sequence[slot] || !(isTrying || (later === 0 && live.awaitsAttempt(slot)))) {
        columns.attempt[slot] = 0;
        continue;
      }
      used = slot;
      if (isTrying && nowMs - (live.startedAtMs[slot] as number) > (columns.tookMs[slot] as number) + healthLimits.handBackGraceMs)
        continue;
      yield {
        slot,
        count: columns.count[slot] as number,
        sinceMs: columns.sinceMs[slot] as number,
        hasReason: columns.hasReason[slot] === 1,
      };
    }
    this.highest = used;
  }

  private allocate(): Columns {
    const rows = this.live.attempt.length;
    const wide = (): Float64Array => sparseColumn<Float64Array>(Float64Array, rows);
    const narrow = (): Uint16Array => sparseColumn<Uint16Array>(Uint16Array, rows);
    const hasReason = sparseColumn<Uint8Array>(Uint8Array, rows);
    return { sequence: wide(), sinceMs: wide(), attempt: narrow(), count: narrow(), tookMs: narrow(), hasReason };
  }
}
