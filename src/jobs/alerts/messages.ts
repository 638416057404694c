// Tracks what happens to an alert's events when their message succeeds or fails. This was added in state version 3.
// (M1) An event is in exactly one state: waiting in its alert, being sent in one message, delivered, or counted as dropped. So when a
//      message fails, its events go back to the alert. They don't stay in the dead letter.

import { utf8Text, type ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { countEvents, type News, type StoredNewsEvent } from "../about.ts";
import { endings } from "../history.ts";
import { messageOf } from "./retries.ts";
import type { State } from "../state.ts";
import type { AlertRow } from "./table.ts";
import { coldKeys } from "../tables/cold.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import type { Trouble } from "../tables/settings.ts";
import { setAnew } from "../unsure.ts";

const COMPLETED = endings.indexOf("completed");

export function lastErrorOf({ cold }: State, sequence: number): string | undefined {
  const note = cold.get(coldKeys.note(sequence));
  return note && utf8Text(note);
}

/** When an alert's execution ends, records the delivery or requeues the events. Reads the outcome from `state.record`. */
export function noteMessage(state: State, job: number): void {
  if (!supports(state, "alertRedelivery") || !state.alerts.rows.has(job)) return;
  const { sequence, ending, note } = state.record;
  const news = messageOf(state, sequence);
  if (news === undefined) return;
  const earlier = lastErrorOf(state, sequence) ?? news.undelivered?.error;
  if (ending === COMPLETED) return noteDelivered(state, job, news, earlier);
  putBack(state, job, news, isFailure(ending) ? note : (earlier ?? state.alerts.rows.get(job)?.undelivered?.error ?? note));
}

function noteDelivered({ alerts, record, clockMs }: State, job: number, news: News, error: string | undefined): void {
  if (error === undefined && clockMs - record.scheduledAtMs < limits.alertLateMs) return;
  const alert = alerts.rows.get(job) as AlertRow;
  const sinceMs = news.events[0]?.atMs ?? clockMs;
  const waitedMs = Math.max(0, clockMs - sinceMs);
  alerts.late++;
  // This message may be late only because it queued behind an earlier late message. If so, keep the earlier message's longer delay.
  if (alert.late !== undefined && alert.late.atMs >= sinceMs && alert.late.waitedMs >= waitedMs) return;
  alerts.set(job, { ...alert, late: { atMs: clockMs, waitedMs, error } });
}

/** Requeues the events of an alert that was due but didn't run. `how` is the status and reason from its history record. */
export function noteUnsent(state: State, job: number, news: News | undefined, how: string): void {
  if (supports(state, "alertRedelivery") && news !== undefined)
    putBack(state, job, news, news.undelivered?.error ?? `the message ended as ${how}`);
}

/** Puts events back in the queue. The delay grows with their age, so an alert that keeps failing backs off. */
export function putBack(state: State, job: number, news: News, error: string): void {
  const { alerts, jobs, clockMs } = state;
  if (jobs.has(job, jobFlags.paused)) return alerts.drop(job, countEvents(news));
  const { toldAtMs, spec } = alerts.rows.get(job) as AlertRow;
  const waitMs = Math.min(clockMs - (news.events[0]?.atMs ?? clockMs), limits.alertResendMaxMs);
  alerts.putBack(job, news, error, state, Math.max(clockMs + waitMs, toldAtMs + spec.everyMs));
}

/** Whether a failed message's events were requeued (M1). `sequence` is 0 if the run was marked unknown after a restore. */
export function wasPutBack(state: State, job: number, sequence: number): boolean {
  return supports(state, "alertRedelivery") && state.alerts.rows.has(job) && (sequence === 0 || messageOf(state, sequence) !== undefined);
}

/** Takes all of an alert's pending events without waiting for its due time. */
export function takeNow(state: State, job: number): News | undefined {
  state.jobs.dueAtMs[job] = 0;
  state.armJob(job);
  state.jobs.rows.touch(job);
  return state.alerts.take(job, state.clockMs);
}

// Schedules alert messages: the first event is sent after a short quiet period, and later events are batched.

/** Applies the leader's report of overdue runs, but only if the report starts at the time where the previous report ended (H1). */
export function applyNotice(state: State, body: ByteReader): void {
  const job = body.u32();
  const fromMs = body.f64();
  const untilMs = body.f64();
  const more = body.u32();
  const events = JSON.parse(body.string()) as StoredNewsEvent[];
  const alert = state.alerts.rows.get(job);
  if (alert === undefined || alert.overdueSeenMs !== fromMs) return;
  state.alerts.set(job, { ...alert, overdueSeenMs: untilMs });
  notifyAlert(state, job, events, more);
}

/** Adds events to an alert that subscribes to them. If the alert is muted or paused, the events are dropped. */
export function notifyAlert(state: State, job: number, events: readonly StoredNewsEvent[], more = 0): void {
  if (!isAlertActive(state, job)) return countDropped(state, job, events.length + more);
  for (const event of events) state.alerts.add(job, event, state);
  const now = state.alerts.rows.get(job) as AlertRow;
  if (more > 0) state.alerts.set(job, { ...now, more: now.more + more });
}

export function countDropped(state: State, job: number, count: number): void {
  if (supports(state, "alertRedelivery")) state.alerts.drop(job, count);
}

/** Notifies alerts when cluster problems appear or clear. `before` and `now` are the old and new problem lists, as JSON. */
export function notifyTroubles(state: State, before: string, now: string): void {
  const { alerts, clockMs } = state;
  const [old, present] = [before, now].map((text) => (text === "" ? [] : (JSON.parse(text) as Trouble[]))) as [Trouble[], Trouble[]];
  const isIn = (list: readonly Trouble[], { name }: Trouble): boolean => list.some((each) => each.name === name);
  const started = present.filter((each) => !isIn(old, each)).map((trouble) => ({ event: "cluster", trouble }) as const);
  const resolved = old.filter((each) => !isIn(present, each)).map((trouble) => ({ event: "recovered", trouble }) as const);
  for (const [job, { spec }] of alerts.rows) {
    if (!spec.on.includes("cluster")) continue;
    const textOf = ({ text, own }: Trouble): string => (own?.namespace === state.spaceOf(job).name ? own.text : text);
    notifyAlert(
      state,
      job,
      [...started, ...resolved].map(({ event, trouble }) => ({ event, atMs: clockMs, text: textOf(trouble) })),
    );
  }
}

function isAlertActive({ alerts, jobs, clockMs }: State, job: number): boolean {
  return clockMs >= (alerts.rows.get(job)?.mutedUntilMs ?? 0) && !jobs.has(job, jobFlags.paused);
}

/** Schedules the alerts that have new events. Called at the end of each log entry. */
export function scheduleAlerts(state: State): void {
  const { jobs, alerts, clockMs } = state;
  for (const job of alerts.keep()) {
    const alert = alerts.rows.get(job) as AlertRow;
    const dueMs = jobs.dueAtMs[job] as number;
    // Never postpone an alert that is already due.
    if (alert.sinceMs === 0 || jobs.has(job, jobFlags.paused) || (dueMs !== 0 && dueMs <= clockMs)) continue;
    jobs.dueAtMs[job] = Math.max(dueAt(alert, clockMs), (jobs.lastAtMs[job] as number) + 1);
    setAnew(state, job);
    state.armJob(job);
    jobs.rows.touch(job);
  }
}

function dueAt({ spec, sinceMs, toldAtMs, resendAtMs }: AlertRow, nowMs: number): number {
  const quietMs = Math.min(nowMs + limits.alertQuietMs, sinceMs + limits.alertQuietMaxMs);
  return Math.max(quietMs, resendAtMs ?? toldAtMs + spec.everyMs);
}
