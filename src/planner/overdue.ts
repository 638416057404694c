// Periodically scans for overdue runs, which may be waiting or still running, and notifies the alerts that subscribe to them. Each run
// becomes overdue at one particular moment, and each notice covers only the time since that alert's previous notice. So every run is
// reported exactly once, even if the leader changes (H1).

import type { StoredNewsEvent } from "../jobs/about.ts";
import type { Command } from "../jobs/command.ts";
import { specOf } from "../jobs/definition.ts";
import { definitionOf } from "../jobs/tables/definitionrows.ts";
import { jobFlags } from "../jobs/tables/jobtable.ts";
import { liveState } from "../jobs/tables/livetable.ts";
import { matches, type AlertRow } from "../jobs/alerts/table.ts";
import type { State } from "../jobs/state.ts";
import { executionWaitsFor, jobWaitsFor } from "../jobs/views/waiting.ts";
import { executionId } from "../base/token.ts";
import { limits } from "../limits.ts";
import { awaitsResume } from "../jobs/apply/admission.ts";
import { skipsNext } from "./schedules/series.ts";

/** How many table rows and job definitions to read between yields. Each batch takes well under a millisecond. */
const ROWS_PER_PART = 262_144;
const JOBS_PER_PART = 32;

/** An overdue run. `slot` is its live execution, or 0 if it has none yet. */
type OverdueRun = { readonly job: number; readonly slot: number; readonly dueAtMs: number };

/** Yields one notice per subscribed alert, covering the runs that became overdue up to `nowMs`. */
export function* overdueNotices(state: State, nowMs: number): Generator<Command | undefined, void> {
  for (const [job, alert] of [...state.alerts.rows]) {
    const { on, overdueMs } = alert.spec;
    if (!on.includes("overdue") || overdueMs === undefined || nowMs <= alert.overdueSeenMs) continue;
    const [fromMs, untilMs] = [alert.overdueSeenMs, nowMs];
    const late: OverdueRun[] = [];
    yield* lateExecutions(state, fromMs - overdueMs, untilMs - overdueMs, late);
    yield* lateJobs(state, fromMs - overdueMs, untilMs - overdueMs, late);
    const events: StoredNewsEvent[] = [];
    let more = 0;
    for (let at = 0; at < late.length; at++) {
      if (at % JOBS_PER_PART === 0) yield;
      const event = eventOf(state, late[at] as OverdueRun, alert, nowMs);
      if (event !== undefined && events.push(event) > limits.alertEventsMax) more++;
    }
    yield { kind: "notice", alert: job, fromMs, untilMs, events: events.slice(0, limits.alertEventsMax), more };
  }
}

/** Collects the live executions that were due in (fromMs, toMs]. */
function* lateExecutions({ live }: State, fromMs: number, toMs: number, late: OverdueRun[]): Generator<undefined, void> {
  for (let slot = 1; slot < live.rows.rowCount(); yield) {
    const end = Math.min(slot + ROWS_PER_PART, live.rows.rowCount());
    for (; slot < end; slot++) {
      const dueAtMs = dueAtMsOf(live, slot);
      if (dueAtMs <= fromMs || dueAtMs > toMs || live.state[slot] === liveState.none) continue;
      late.push({ job: live.job[slot] as number, slot, dueAtMs });
    }
  }
}

/** Returns the time from which a run's lateness is measured. A sleeping run is late only once its wake-up time has passed. */
function dueAtMsOf(live: State["live"], slot: number): number {
  return (live.state[slot] === liveState.sleeping ? live.timerAtMs[slot] : live.scheduledAtMs[slot]) as number;
}

function* lateJobs({ jobs }: State, fromMs: number, toMs: number, late: OverdueRun[]): Generator<undefined, void> {
  for (let job = 1; job < jobs.rows.rowCount(); yield) {
    const end = Math.min(job + ROWS_PER_PART, jobs.rows.rowCount());
    for (; job < end; job++) {
      const dueAtMs = jobs.dueAtMs[job] as number;
      if (dueAtMs > fromMs && dueAtMs <= toMs && jobs.enabled(job)) late.push({ job, slot: 0, dueAtMs });
    }
  }
}

/** Builds the alert event for an overdue run. Undefined if the run changed since the scan or doesn't match the alert's filter. */
function eventOf(state: State, { job, slot, dueAtMs }: OverdueRun, { spec }: AlertRow, nowMs: number): StoredNewsEvent | undefined {
  const { jobs, live } = state;
  const isUnchanged = slot === 0 ? jobs.dueAtMs[job] === dueAtMs : live.job[slot] === job && dueAtMsOf(live, slot) === dueAtMs;
  if (!isUnchanged || !jobs.pool.has(job) || jobs.has(job, jobFlags.deleted) || state.alerts.rows.has(job)) return undefined;
  if (slot === 0 ? skipsNext(state, job) : awaitsResume(state, slot)) return undefined;
  const definition = definitionOf(state, job);
  const { jobId } = definition;
  const subject = { jobId, spec: specOf(definition), isChild: state.ties.has(job, "parent") };
  if (!matches(spec.match, subject)) return undefined;
  const { owner } = subject.spec;
  const waits = slot === 0 ? jobWaitsFor(state, job) : executionWaitsFor(state, slot);
  const text = waits?.text ?? (slot !== 0 && state.occupies(slot) ? "still running" : "hasn't started");
  const id = slot === 0 ? {} : { executionId: executionId(state.idSpace, live.sequence[slot] as number) };
  return { event: "overdue", atMs: nowMs, jobId, ...id, scheduledAtMs: dueAtMs, text, ...(owner && { owner }) };
}
