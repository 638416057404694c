// Decides when the leader may propose its next log entry. Whatever its size, an entry costs every node a disk sync and several thread
// wake-ups.
// - Entries are at least a few milliseconds apart. The gap grows under heavy load, unless the previous entry was full.
// - There is no delay if someone is waiting for the entry and the log is idle. Anything that arrives while that entry is in flight is
//   batched into the next entry.
// - A caller that has just received a response often sends its next change right away. Results are held back briefly, so that they can
//   share an entry with that change. While an entry from such a caller is in flight, the next entry is also held back, for a limited time.
// - During a backlog, the results of longer runs wait for a small share of their duration. Their slots lose less by that than by an entry
//   for each result, which keeps every member's threads busy.
// - Enqueued jobs don't follow an entry in flight unless that is full, and no entry follows a small one with such jobs. They would lose
//   their start in their own entry, and take it from the next jobs too (H29).
// - No result is held back just after a caller has begun to wait for one.

import { limits } from "../../limits.ts";

const NEVER = Number.NEGATIVE_INFINITY;

type EntryFacts = {
  readonly items: number;
  readonly isFull: boolean;
  readonly changeBytes: number;
  readonly hasChildResults?: boolean;
  readonly planned?: { readonly count: number } | undefined;
};

export class EntryPace {
  lastAtMs = NEVER;
  inFlightMax: number = limits.entriesInFlightUsual;
  lastHadChanges = false;
  /** Until then, a caller is probably waiting for the next result. */
  resultAwaitedUntilMs = NEVER;
  lastWasFull = false;
  private lastWasAwaited = false;
  private itemsPerSecond = 0;
  private callerExpectedUntilMs = NEVER;
  /** Whether the last entry's changes arrived while we were still expecting a recent caller to send its next change. */
  private callerCameBack = false;
  private resultsNeededAtMs = NEVER;

  proposed(nowMs: number, entry: EntryFacts, isAwaited: boolean, hasEnqueues = false): void {
    const { items, isFull, changeBytes, planned, hasChildResults } = entry;
    const gapMs = Math.max(1, nowMs - this.lastAtMs);
    const weight = Math.min(1, gapMs / 1000);
    this.itemsPerSecond = this.itemsPerSecond * (1 - weight) + ((items * 1000) / gapMs) * weight;
    this.lastAtMs = nowMs;
    if (hasChildResults === true || (planned?.count ?? 0) > 0) this.resultsNeededAtMs = nowMs;
    this.lastWasFull = isFull;
    this.lastWasAwaited = isAwaited;
    this.lastHadChanges = changeBytes > 0;
    // Only a small entry may hold back the next one, because a bulk load needs several entries in flight.
    const isSmall = !isFull && changeBytes <= limits.bulkSmallMaxBytes;
    const usual = isFull ? limits.entriesInFlightMax : limits.entriesInFlightUsual;
    this.inFlightMax = hasEnqueues && isSmall ? 1 : usual;
    this.callerCameBack = this.lastHadChanges && isSmall && nowMs <= this.callerExpectedUntilMs;
    if (this.lastHadChanges) this.callerExpectedUntilMs = nowMs + limits.commitRideMaxMs;
  }

  applied(nowMs: number, { changeBytes }: EntryFacts): void {
    if (changeBytes > 0) this.callerExpectedUntilMs = nowMs + limits.callerReturnMs;
  }

  resultAwaited(nowMs: number): void {
    this.resultAwaitedUntilMs = nowMs + limits.resultAwaitedMs;
  }

  /** Returns the earliest time at which the next entry may be proposed, assuming that no one is waiting for it. */
  nextMs(isNothingDue: boolean): number {
    return Math.max(this.lastAtMs + this.gapMs(), isNothingDue && this.callerCameBack ? this.callerExpectedUntilMs : NEVER);
  }

  /** Whether jobs keep coming and start in their own entries, so that no slot, key, parent or caller seems to wait for a result. */
  resultsMayWait(nowMs: number): boolean {
    return this.callerCameBack && nowMs >= this.resultAwaitedUntilMs && nowMs - this.resultsNeededAtMs >= limits.rereadMs;
  }

  /** The earliest time for an entry that only refills slots, whose runs took at least `runMs`. */
  refillMs(runMs: number): number {
    return this.lastWasFull || runMs === Infinity
      ? NEVER
      : this.lastAtMs + Math.min(limits.refillPaceMaxMs, runMs * limits.refillPaceShare);
  }

  /**
   * The time by which the leader will probably propose another entry. Followers can learn the new commit index from that entry, which saves
   * a separate message. If no entry is expected soon, this time is in the past.
   */
  get expectedByMs(): number {
    if (this.callerCameBack) return this.callerExpectedUntilMs;
    if (this.lastWasAwaited) return NEVER;
    const gapMs = this.gapMs();
    const isBusy = gapMs >= limits.entryPaceBusyMs && gapMs <= limits.commitRideMaxMs;
    return isBusy ? this.lastAtMs + gapMs + limits.commitRideSlackMs : NEVER;
  }

  private gapMs(): number {
    if (this.lastWasFull) return limits.entryPaceMinMs;
    const busy = this.itemsPerSecond / limits.entryBusyItemsPerSecond;
    const evenMs = busy * limits.entryPaceBusyMs;
    if (busy <= 1) return Math.max(limits.entryPaceMinMs, Math.min(2 * evenMs, limits.entryPaceLightMs), evenMs);
    const times = Math.max(1, this.itemsPerSecond / limits.entryFastItemsPerSecond);
    return Math.min(limits.entryPaceMaxMs, times * limits.entryPaceBusyMs);
  }
}
