// Alerts and their pending events, kept in memory because they are checked on every failure. Changed rows are written once per log entry.
// (N1) A message keeps a few events in full and only counts the rest, so a flood of events takes constant space.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { countEvents, type News, type StoredNewsEvent, type Undelivered } from "../about.ts";
import type { AlertEvent, AlertSpec, JobMatch, JobSpec } from "../../definition/spec.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { splitCopyId } from "../../definition/copies.ts";
import { hookedJobId, splitAbilityType } from "../../base/abilities.ts";

export type AlertRow = {
  readonly spec: AlertSpec;
  readonly events: readonly StoredNewsEvent[];
  readonly more: number;
  /** When the first pending event arrived, or 0 if there is none. */
  readonly sinceMs: number;
  readonly toldAtMs: number;
  readonly mutedUntilMs: number;
  /** All deadlines up to this time have been checked for overdue jobs. */
  readonly overdueSeenMs: number;
  // The remaining fields were added in state version 3.
  /** Describes the events that were requeued because their message failed. They will be resent at `resendAtMs`. */
  readonly undelivered?: Undelivered | undefined;
  readonly resendAtMs?: number | undefined;
  readonly late?: LateMessage | undefined;
  /** Events dropped so far because the alert was muted or paused. */
  readonly dropped?: number | undefined;
  /** This field was added in state version 4. */
  readonly counted?: News["counted"];
};

type Now = { readonly clockMs: number; readonly version: number };

/** A message that arrived late: its delivery time, how long its oldest event had waited, and the last delivery error. */
export type LateMessage = { readonly atMs: number; readonly waitedMs: number; readonly error?: string | undefined };

const nothingWaits = { events: [], more: 0, counted: undefined, sinceMs: 0, undelivered: undefined, resendAtMs: undefined } as const;

/** The job that an alert's filter is matched against. */
export type Subject = {
  readonly jobId: string;
  readonly spec: Pick<JobSpec, "namespace" | "labels" | "class">;
  /** A workflow will be told how it ends. */
  readonly isChild: boolean;
};

export class Alerts {
  /** Counts undeliverable messages since this process started. Not replicated. */
  lost = 0;
  /** The number of late messages and the number of deliberately dropped events. Neither is replicated. */
  late = 0;
  dropped = 0;
  /** Keyed by the alert's job number. */
  readonly rows = new Map<number, AlertRow>();
  private readonly cold: ColdRows;
  private readonly changed = new Set<number>();

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  hears(event: AlertEvent): boolean {
    for (const { spec } of this.rows.values()) if (spec.on.includes(event)) return true;
    return false;
  }

  /** Creates or updates an alert. An update keeps the pending events. */
  define(job: number, spec: AlertSpec, nowMs: number): void {
    const before = this.rows.get(job);
    const fresh = { events: [], more: 0, sinceMs: 0, toldAtMs: 0, mutedUntilMs: 0, overdueSeenMs: nowMs };
    this.set(job, { ...(before ?? fresh), spec });
  }

  set(job: number, alert: AlertRow): void {
    this.rows.set(job, alert);
    this.changed.add(job);
  }

  remove(job: number): void {
    if (!this.rows.delete(job)) return;
    this.changed.delete(job);
    this.cold.del(coldKeys.alert(job));
  }

  /** Queues an event for the next message (N1). */
  add(job: number, event: StoredNewsEvent, { clockMs: nowMs, version }: Now): void {
    const alert = this.rows.get(job) as AlertRow;
    const sinceMs = alert.sinceMs === 0 ? nowMs : alert.sinceMs;
    if (supports(version, "countedAlertEvents")) return this.set(job, { ...alert, sinceMs, ...withEvent(alert, event) });
    const hasRoom = alert.events.length < limits.alertEventsMax;
    this.set(job, hasRoom ? { ...alert, sinceMs, events: [...alert.events, event] } : { ...alert, sinceMs, more: alert.more + 1 });
  }

  take(job: number, nowMs: number): News | undefined {
    const alert = this.rows.get(job);
    if (alert === undefined || alert.events.length === 0) return undefined;
    this.set(job, { ...alert, ...nothingWaits, toldAtMs: nowMs });
    const { events, more, counted, undelivered } = alert;
    return { events, more, ...(counted && { counted }), ...(undelivered && { undelivered }) };
  }

  /** Requeues the events of an undelivered message, oldest first (N1). */
  putBack(job: number, news: News, error: string, { clockMs: nowMs, version }: Now, resendAtMs: number): void {
    const alert = this.rows.get(job) as AlertRow;
    const events = [...news.events, ...alert.events].sort((a, b) => a.atMs - b.atMs).slice(0, limits.alertEventsMax);
    const more = countEvents(news) + countEvents(alert) - events.length;
    const undelivered = { count: countEvents(news) + (alert.undelivered?.count ?? 0), error };
    const listing = supports(version, "countedAlertEvents") ? mergeEvents(news, alert) : { events, more };
    this.set(job, { ...alert, ...listing, sinceMs: alert.sinceMs || nowMs, undelivered, resendAtMs });
  }

  drop(job: number, count: number): void {
    const alert = this.rows.get(job);
    if (alert === undefined || count === 0) return;
    this.dropped += count;
    this.set(job, { ...alert, dropped: (alert.dropped ?? 0) + count });
  }

  /** Discards the pending events and returns how many there were. */
  clear(job: number): number {
    const alert = this.rows.get(job);
    if (alert === undefined) return 0;
    this.set(job, { ...alert, ...nothingWaits });
    return countEvents(alert);
  }

  /** Clamps timestamps after the clock was set back to `toMs`. */
  setBack(toMs: number): void {
    const clamp = (atMs: number): number => Math.min(atMs, toMs);
    for (const [job, alert] of this.rows) {
      const { sinceMs, toldAtMs, overdueSeenMs, resendAtMs, late } = alert;
      const later = { resendAtMs: resendAtMs && clamp(resendAtMs), late: late && { ...late, atMs: clamp(late.atMs) } };
      this.set(job, { ...alert, sinceMs: clamp(sinceMs), toldAtMs: clamp(toldAtMs), overdueSeenMs: clamp(overdueSeenMs), ...later });
    }
  }

  /** Persists the alerts that this log entry changed, and returns their job numbers. */
  keep(): readonly number[] {
    if (this.changed.size === 0) return [];
    const changed = [...this.changed].sort((a, b) => a - b);
    this.changed.clear();
    for (const job of changed) this.cold.put(coldKeys.alert(job), encodeAlert(this.rows.get(job) as AlertRow));
    return changed;
  }

  restore(job: number, value: Uint8Array): void {
    this.rows.set(job, JSON.parse(utf8Text(value)) as AlertRow);
  }
}

/** Writes optional fields last, in a fixed order. Their order in memory varies, but replicas must write identical bytes. */
function encodeAlert({ undelivered, resendAtMs, late, dropped, counted, ...always }: AlertRow): Uint8Array {
  return utf8Bytes(JSON.stringify({ ...always, undelivered, resendAtMs, late, dropped, counted }));
}

export function matches({ namespace, jobId, labels = {}, jobType, skipsChildren }: JobMatch, subject: Subject): boolean {
  if (skipsChildren && subject.isChild) return false;
  // As with a pattern, a job's hooks match too. Whoever watches orders must hear of a failed refund.
  const ownType = subject.spec.class.jobType;
  if (jobType !== undefined && jobType !== ownType && jobType !== splitAbilityType(ownType)?.jobType) return false;
  if (namespace !== undefined && namespace !== subject.spec.namespace) return false;
  const ownerId = hookedJobId(subject.jobId) ?? subject.jobId;
  const { parentId = ownerId } = splitCopyId(ownerId) ?? {};
  if (jobId !== undefined && !matchesGlob(jobId, subject.jobId) && !matchesGlob(jobId, parentId)) return false;
  return Object.entries(labels).every(([name, value]) => Object.hasOwn(subject.spec.labels, name) && subject.spec.labels[name] === value);
}

/** A * matches zero or more characters. */
function matchesGlob(pattern: string, text: string): boolean {
  const [first = "", ...rest] = pattern.split("*");
  const last = rest.pop();
  if (last === undefined) return pattern === text;
  if (!text.startsWith(first)) return false;
  let at = first.length;
  for (const part of rest) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return text.length - last.length >= at && text.endsWith(last);
}

// Chooses which events an alert lists when there are too many (since state version 4). Repeats are evicted first, so a job that fails every
// second can't crowd out other failures or its own recovery.
// An unresolved problem is never hidden. Normally the problem is the last event listed for its subject (see subjectOf). If it isn't,
// unlistedCount() is above zero, which shows that something is missing from the list.

export type Listing = Pick<News, "events" | "more" | "counted">;

/** What an event is about. A recovery has the same subject as the problem that it resolves. */
export function subjectOf({ event, jobId, text }: StoredNewsEvent): string {
  return jobId === undefined ? `cluster/${text}` : `${event === "recovered" ? "failed" : event}/${jobId}`;
}

/** Counts the omitted events that are neither repeats nor recoveries. Each may be a problem that the list doesn't show. */
export function unlistedCount({ more, counted }: Listing): number {
  return more - (counted?.repeats ?? 0) - (counted?.recoveries ?? 0);
}

export function withEvent({ events: before, more, counted }: Listing, event: StoredNewsEvent): Listing {
  const events = [...before, event];
  if (events.length <= limits.alertEventsMax) return { events, more, counted };
  const { repeats = 0, recoveries = 0 } = counted ?? {};
  const outdated = lastSuperseded(events, true) ?? lastSuperseded(events, false);
  if (outdated !== undefined) {
    return { events: events.toSpliced(outdated, 1), more: more + 1, counted: { repeats: repeats + 1, recoveries } };
  }
  return { events: before, more: more + 1, counted: event.event === "recovered" ? { repeats, recoveries: recoveries + 1 } : counted };
}

/** Merges two event lists, oldest first. */
export function mergeEvents(older: Listing, newer: Listing): Listing {
  const sum = (field: "repeats" | "recoveries"): number => (older.counted?.[field] ?? 0) + (newer.counted?.[field] ?? 0);
  const counted = (older.counted ?? newer.counted) && { repeats: sum("repeats"), recoveries: sum("recoveries") };
  const events = [...older.events, ...newer.events].sort((a, b) => a.atMs - b.atMs);
  return events.reduce(withEvent, { events: [], more: older.more + newer.more, counted });
}

/** Finds the last event that has the same subject as a later event. With `isRepeat`, both must also be of the same kind. */
function lastSuperseded(events: readonly StoredNewsEvent[], isRepeat: boolean): number | undefined {
  for (let at = events.length - 2; at >= 0; at--) {
    const first = events[at] as StoredNewsEvent;
    for (let next = at + 1; next < events.length; next++) {
      const later = events[next] as StoredNewsEvent;
      // Compare job ids first, because this is a hot path during a flood of events.
      if (later.jobId === first.jobId && (!isRepeat || later.event === first.event) && subjectOf(later) === subjectOf(first)) return at;
    }
  }
  return undefined;
}
