// Due times that lie ahead of a schedule's own times, its events. Days are calendar days, so the local time stays across a DST change.

import { DAY_MS } from "../base/duration.ts";
import type { Before } from "../definition/spec.ts";
import type { DueTimes } from "./next.ts";
import { instantOfLocal, localOf } from "./zone.ts";

export class AheadOfEvents implements DueTimes {
  readonly events: DueTimes;
  private readonly before: Before;
  private readonly timezone: string;

  constructor(events: DueTimes, before: Before, timezone: string) {
    this.events = events;
    this.before = before;
    this.timezone = timezone;
  }

  nextAfter(afterMs: number): number | undefined {
    const eventMs = this.eventDueAfter(afterMs);
    return eventMs === undefined ? undefined : this.dueOf(eventMs);
  }

  dueOf(eventMs: number): number {
    return this.moved(eventMs, -this.before.days) - this.before.ms;
  }

  /** When an event with this due time takes place. */
  eventOf(dueMs: number): number {
    return this.moved(dueMs + this.before.ms, this.before.days);
  }

  /** The first event that is due after `afterMs`. */
  eventDueAfter(afterMs: number): number | undefined {
    let eventMs = this.events.nextAfter(this.eventOf(afterMs) - 1);
    while (eventMs !== undefined && this.dueOf(eventMs) <= afterMs) eventMs = this.events.nextAfter(eventMs);
    return eventMs;
  }

  private moved(atMs: number, days: number): number {
    return days === 0 ? atMs : instantOfLocal(localOf(atMs, this.timezone) + days * DAY_MS, this.timezone);
  }
}
