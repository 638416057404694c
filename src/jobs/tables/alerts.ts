// Owns: alerts: which events each of them tells, and what it has to tell next. In memory, since each failure asks for them; each is a
// cold row besides, written once for an entry that changed it. Which events there are is apply/outcomes.ts's, when they are told
// apply/alerting.ts's.
// (N1) Of what an alert tells together a few events are kept whole, the others are counted: a storm costs a number.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import { countOf, type News, type StoredNewsEvent, type Undelivered } from "../about.ts";
import type { AlertEvent, AlertSpec, JobMatch, JobSpec } from "../../definition/spec.ts";
import { merged, withEvent } from "./alertevents.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { splitCopyId } from "../../definition/copies.ts";

export type AlertRow = {
  readonly spec: AlertSpec;
  readonly events: readonly StoredNewsEvent[];
  readonly more: number;
  /** When the first of these came; 0 while there is none. */
  readonly sinceMs: number;
  readonly toldAtMs: number;
  readonly mutedUntilMs: number;
  /** Executions that should have completed up to then were looked at. */
  readonly overdueSeenMs: number;
  // The rest is absent before state version 3.
  /** Those of the waiting events that came back from a message, and when they are sent again. */
  readonly undelivered?: Undelivered | undefined;
  readonly resendAtMs?: number | undefined;
  readonly late?: LateMessage | undefined;
  /** Events dropped so far because the alert was muted or paused. */
  readonly dropped?: number | undefined;
  /** From state version 4 on. */
  readonly counted?: News["counted"];
};

type Now = { readonly clockMs: number; readonly version: number };

/** When it got through, how long its oldest event had waited by then, and the last error before that. */
export type LateMessage = { readonly atMs: number; readonly waitedMs: number; readonly error?: string | undefined };

const nothingWaits = { events: [], more: 0, counted: undefined, sinceMs: 0, undelivered: undefined, resendAtMs: undefined } as const;

/** Whose events are matched. */
export type Subject = { readonly jobId: string; readonly spec: Pick<JobSpec, "namespace" | "labels"> };

export class Alerts {
  /** Messages that could not be delivered, in entries that this process applied. Not state. */
  lost = 0;
  /** Likewise: messages that were delivered late, and events that were dropped on purpose. */
  late = 0;
  dropped = 0;
  /** By the number of the alert's job. */
  readonly rows = new Map<number, AlertRow>();
  private readonly cold: ColdRows;
  private readonly changed = new Set<number>();

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  /** Whether somebody is told of such events at all. */
  hears(event: AlertEvent): boolean {
    for (const { spec } of this.rows.values()) if (spec.on.includes(event)) return true;
    return false;
  }

  /** What came for the present message is kept when the alert itself is changed. */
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

  /** One more event to tell (N1). */
  add(job: number, event: StoredNewsEvent, { clockMs: nowMs, version }: Now): void {
    const alert = this.rows.get(job) as AlertRow;
    const sinceMs = alert.sinceMs === 0 ? nowMs : alert.sinceMs;
    if (version >= 4) return this.set(job, { ...alert, sinceMs, ...withEvent(alert, event) });
    const isWhole = alert.events.length < limits.alertEventsMax;
    this.set(job, isWhole ? { ...alert, sinceMs, events: [...alert.events, event] } : { ...alert, sinceMs, more: alert.more + 1 });
  }

  /** What there is to tell; undefined for nothing. */
  take(job: number, nowMs: number): News | undefined {
    const alert = this.rows.get(job);
    if (alert === undefined || alert.events.length === 0) return undefined;
    this.set(job, { ...alert, ...nothingWaits, toldAtMs: nowMs });
    const { events, more, counted, undelivered } = alert;
    return { events, more, ...(counted && { counted }), ...(undelivered && { undelivered }) };
  }

  /** The events of a message that wasn't delivered wait again, oldest first (N1). */
  putBack(job: number, news: News, error: string, { clockMs: nowMs, version }: Now, resendAtMs: number): void {
    const alert = this.rows.get(job) as AlertRow;
    const events = [...news.events, ...alert.events].sort((a, b) => a.atMs - b.atMs).slice(0, limits.alertEventsMax);
    const more = countOf(news) + countOf(alert) - events.length;
    const undelivered = { count: countOf(news) + (alert.undelivered?.count ?? 0), error };
    const listing = version >= 4 ? merged(news, alert) : { events, more };
    this.set(job, { ...alert, ...listing, sinceMs: alert.sinceMs || nowMs, undelivered, resendAtMs });
  }

  /** Counts events that nobody will be told. */
  drop(job: number, count: number): void {
    const alert = this.rows.get(job);
    if (alert === undefined || count === 0) return;
    this.dropped += count;
    this.set(job, { ...alert, dropped: (alert.dropped ?? 0) + count });
  }

  /** What came is not told. Returns the number of those events. */
  clear(job: number): number {
    const alert = this.rows.get(job);
    if (alert === undefined) return 0;
    this.set(job, { ...alert, ...nothingWaits });
    return countOf(alert);
  }

  /** The clock was ahead of this time, and goes on from it. */
  setBack(toMs: number): void {
    const least = (atMs: number): number => Math.min(atMs, toMs);
    for (const [job, alert] of this.rows) {
      const { sinceMs, toldAtMs, overdueSeenMs, resendAtMs, late } = alert;
      const later = { resendAtMs: resendAtMs && least(resendAtMs), late: late && { ...late, atMs: least(late.atMs) } };
      this.set(job, { ...alert, sinceMs: least(sinceMs), toldAtMs: least(toldAtMs), overdueSeenMs: least(overdueSeenMs), ...later });
    }
  }

  /** Stores what an entry changed, and returns whose alerts these are. */
  keep(): readonly number[] {
    if (this.changed.size === 0) return [];
    const changed = [...this.changed].sort((a, b) => a - b);
    this.changed.clear();
    for (const job of changed) this.cold.put(coldKeys.alert(job), encodeAlert(this.rows.get(job) as AlertRow));
    return changed;
  }

  /** Load: a row as it was stored. */
  restore(job: number, value: Uint8Array): void {
    this.rows.set(job, JSON.parse(utf8Text(value)) as AlertRow);
  }
}

/** Optional fields go last and in a fixed order: their order in memory depends on when the row was loaded, and replicas compare bytes. */
function encodeAlert({ undelivered, resendAtMs, late, dropped, counted, ...always }: AlertRow): Uint8Array {
  return utf8Bytes(JSON.stringify({ ...always, undelivered, resendAtMs, late, dropped, counted }));
}

/** Whether all that is named fits. */
export function matches({ namespace, jobId, labels = {} }: JobMatch, subject: Subject): boolean {
  if (namespace !== undefined && namespace !== subject.spec.namespace) return false;
  const { parentId = subject.jobId } = splitCopyId(subject.jobId) ?? {};
  if (jobId !== undefined && !fitsPattern(jobId, subject.jobId) && !fitsPattern(jobId, parentId)) return false;
  return Object.entries(labels).every(([name, value]) => Object.hasOwn(subject.spec.labels, name) && subject.spec.labels[name] === value);
}

/** * stands for any text, also none. */
function fitsPattern(pattern: string, text: string): boolean {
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
