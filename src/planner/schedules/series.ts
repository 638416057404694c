// What the leader works out when a series is changed: which events have a record, and which runs the change cancels (H61).

import { isTimed, type EventSpan, type ScheduleSpec, type WhenSpec } from "../../definition/spec.ts";
import { settingsOf } from "../../jobs/definition.ts";
import { eventOfRun, isSeriesJob, recordedEvents } from "../../jobs/schedules/events.ts";
import { origins } from "../../jobs/history.ts";
import { PlanCursor, PlanWriter } from "../../jobs/items.ts";
import { readChanges } from "../../jobs/past.ts";
import type { State } from "../../jobs/state.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { eventsOf } from "../../schedule/schedule.ts";
import { Series } from "../../schedule/series.ts";
import { searches } from "../../schedule/steps.ts";
import { withDays } from "./calendars.ts";

const SCHEDULED = origins.indexOf("scheduled");

/** Reads the job's definition. */
export function seriesOf(state: State, job: number): Series {
  const { jobs } = state;
  const definition = definitionOf(state, job);
  const schedule = withDays(state, settingsOf(definition).schedule as ScheduleSpec);
  searches.steps += definition.specJson.length >> 4;
  return new Series(schedule, jobs.idHash[job] as number, recordedEvents(state, job), jobs.dueAtMs[job]);
}

/** When a series got its definition, or 0 for another job. With `as_of`, it can have earlier due times, which nobody could serve. */
export function arrivedAtMs(state: State, job: number): number {
  if (!isSeriesJob(state, job)) return 0;
  const definition = definitionOf(state, job);
  const atMs = readChanges(definition, state.jobs.revision[job] as number)?.turns.at(-1)?.atMs ?? definition.createdAtMs;
  // The clock may have been set back since.
  return atMs <= state.clockMs ? atMs : 0;
}

/** Whether the job's next run is set to be skipped. */
export function skipsNext(state: State, job: number): boolean {
  const dueMs = state.jobs.dueAtMs[job] as number;
  if (!state.skips.has(job)) return false;
  return state.skips.ofNext(job, isSeriesJob(state, job) ? seriesOf(state, job).eventOf(dueMs) : dueMs) !== undefined;
}

/** By due time, the events of the items that record the job's passed times ahead of a change (H1f). */
function settledEvents(settled: Uint8Array | undefined): Map<number, EventSpan> {
  const [item, events] = [new PlanCursor(settled ?? new Uint8Array(0)), new Map<number, EventSpan>()];
  while (item.next()) if (item.events !== undefined) events.set(item.atMs, item.events);
  return events;
}

/** The last due time that these items record. With `as_of`, a new schedule can have due times between that and now. */
export function lastSettledMs(settled: Uint8Array): number {
  let lastMs = 0;
  for (const item = new PlanCursor(settled); item.next();) lastMs = Math.max(lastMs, item.atMs, item.toMs);
  return lastMs;
}

/** The events that will have a record by the time that a change to the job is applied. */
export function eventsAtChange(state: State, job: number, settled: Uint8Array | undefined): readonly EventSpan[] {
  return [...recordedEvents(state, job), ...settledEvents(settled).values()];
}

/** The items that go ahead of a change to a series. They name its revision, and the runs that the change cancels. */
export function withdrawals(state: State, job: number, wanted: WhenSpec, settled: Uint8Array | undefined): Uint8Array | undefined {
  const { jobs } = state;
  if (!isSeriesJob(state, job) || jobs.has(job, jobFlags.deleted)) return undefined;
  const writer = new PlanWriter();
  for (const atMs of [0, ...removedRuns(state, job, wanted, settled)]) {
    writer.withdraw(job, jobs.generation[job] as number, jobs.revision[job] as number, atMs);
  }
  return writer.take();
}

/** The due times of the occurrences that `wanted` removes from a rule. Some of their runs are created only with the change. */
function removedRuns(state: State, job: number, wanted: WhenSpec, settled: Uint8Array | undefined): number[] {
  const { jobs, live } = state;
  if (!isTimed(wanted) || (jobs.liveCount[job] === 0 && settled === undefined)) return [];
  const { schedule } = settingsOf(definitionOf(state, job));
  if (schedule.kind !== "any" || !schedule.of.some(({ kind }) => kind === "rrule" || kind === "once")) return [];
  const runs = new Map(Array.from(settledEvents(settled), ([atMs, [eventMs]]) => [atMs, eventMs]));
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    const eventMs = live.originOf(slot) === SCHEDULED ? eventOfRun(state, slot) : undefined;
    if (eventMs !== undefined) runs.set(live.scheduledAtMs[slot] as number, eventMs);
  }
  const events = eventsOf(withDays(state, wanted));
  return [...runs].filter(([, eventMs]) => events.nextAfter(eventMs - 1) !== eventMs).map(([atMs]) => atMs);
}
