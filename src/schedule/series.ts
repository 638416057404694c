// Relates the due times of a series to its events (H61). A due time belongs to the first event at or after it that has no record. It is
// that event's own time less `before`, or the moment when the job was set or resumed, if that is later.

import { delayOf } from "../definition/jitter.ts";
import { runsAhead, type EventSpan, type ScheduleSpec } from "../definition/spec.ts";
import { AheadOfEvents } from "./before.ts";
import { LATEST_MS } from "./interval.ts";
import { rangeOf, type DueRange } from "./ranges.ts";
import { eventsOf, scheduleOfJob, timezoneOf, type DueTimes } from "./schedule.ts";
import { countBelow } from "./sorted.ts";

/** New zone data moves local times by less. */
export const ZONE_SHIFT_MAX_MS = 6 * 3_600_000;

export type Events = DueRange & { readonly fromMs: number };

export class Series implements DueTimes {
  /** Those without a record. */
  readonly events: DueTimes;
  private readonly ahead: AheadOfEvents;
  private readonly delayMs: number;
  /** The due time in the job's row, the only one that can be later than its event's own. */
  private readonly firstMs: number;

  constructor(spec: ScheduleSpec, idHash: number, recorded: readonly EventSpan[], firstMs = 0) {
    const { before = { days: 0, ms: 0 }, jitterMs = 0 } = spec.kind === "any" ? spec : {};
    this.events = unrecorded(eventsOf(spec), recorded);
    this.ahead = new AheadOfEvents(this.events, before, timezoneOf(spec));
    this.delayMs = jitterMs === 0 ? 0 : delayOf(idHash, jitterMs);
    this.firstMs = firstMs;
  }

  nextAfter(afterMs: number): number | undefined {
    const eventMs = this.ahead.eventDueAfter(afterMs - this.delayMs);
    return eventMs === undefined ? undefined : this.dueOf(eventMs);
  }

  dueOf(eventMs: number): number {
    return this.ahead.dueOf(eventMs) + this.delayMs;
  }

  /** The first due time of a job that may run from `fromMs` on, or 0. */
  firstFrom(fromMs: number): number {
    const eventMs = this.events.nextAfter(fromMs - this.delayMs - 1);
    return eventMs === undefined ? 0 : Math.max(fromMs, this.dueOf(eventMs));
  }

  /** A due time from older zone data, or from before a calendar changed, may have no event any more. It keeps the one that it had. */
  eventOf(dueMs: number): number {
    const ownMs = dueMs - this.delayMs;
    const eventMs = dueMs === this.firstMs ? this.events.nextAfter(ownMs - 1) : this.ahead.eventDueAfter(ownMs - 1);
    return eventMs === undefined || this.dueOf(eventMs) > dueMs + ZONE_SHIFT_MAX_MS ? this.ahead.eventOf(ownMs) : eventMs;
  }

  /** The due time after `dueMs`, or 0. It leaves a millisecond for the record of the other events that are due by then. */
  following(dueMs: number): number {
    return this.nextAfter(Math.max(dueMs + 1, this.dueOf(this.eventOf(dueMs)))) ?? 0;
  }

  /** The events after `afterMs` that come before the due time `nextDueMs`. If that is 0, all of them. */
  between(afterMs: number, nextDueMs: number, stepsMax: number): Events | undefined {
    const fromMs = this.events.nextAfter(afterMs);
    const endMs = nextDueMs === 0 ? LATEST_MS : this.eventOf(nextDueMs);
    if (fromMs === undefined || fromMs >= endMs) return undefined;
    return { fromMs, ...rangeOf(this.events, fromMs, fromMs + 1, endMs - 1, stepsMax) };
  }
}

export type PreviewedRun = { readonly dueMs: number; readonly eventMs?: number };

/** The runs after `afterMs`, with their events if there is a `before`. A job that `isNew` then runs at once for an event that is near. */
export function* previewRuns(given: ScheduleSpec, idHash: number | undefined, afterMs: number, isNew: boolean): Generator<PreviewedRun> {
  const spec = given.kind === "any" && idHash === undefined ? { ...given, jitterMs: undefined } : given;
  if (!runsAhead(spec)) {
    const times = scheduleOfJob(spec, idHash ?? 0);
    for (let dueMs = times.nextAfter(afterMs); dueMs !== undefined; dueMs = times.nextAfter(dueMs)) yield { dueMs };
    return;
  }
  const firstMs = isNew ? new Series(spec, idHash ?? 0, []).firstFrom(afterMs + 1) : 0;
  const series = new Series(spec, idHash ?? 0, [], firstMs);
  for (let dueMs = firstMs || (series.nextAfter(afterMs) ?? 0); dueMs !== 0; dueMs = series.following(dueMs)) {
    yield { dueMs, eventMs: series.eventOf(dueMs) };
  }
}

function unrecorded(events: DueTimes, recorded: readonly EventSpan[]): DueTimes {
  if (recorded.length === 0) return events;
  const starts: number[] = [];
  const ends: number[] = [];
  for (const [fromMs, toMs] of recorded.toSorted(([a], [b]) => a - b)) {
    if (toMs <= (ends.at(-1) ?? Number.NEGATIVE_INFINITY)) continue;
    starts.push(fromMs);
    ends.push(toMs);
  }
  const nextAfter = (afterMs: number): number | undefined => {
    for (let eventMs = events.nextAfter(afterMs); eventMs !== undefined;) {
      const at = countBelow(ends, eventMs);
      if (eventMs < (starts[at] ?? Number.POSITIVE_INFINITY)) return eventMs;
      eventMs = events.nextAfter(ends[at] as number);
    }
    return undefined;
  };
  return { nextAfter };
}
