// Remembers which events of a series have a record, so that no edit runs one again (H61). With `before`, those events can lie in the
// future, where the job's last scheduled time doesn't cover them. The leader names the events in its plan.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { parseExecutionId } from "../../base/token.ts";
import { delayOf } from "../../definition/jitter.ts";
import type { EventSpan } from "../../definition/spec.ts";
import type { SharedSchedule } from "../../definition/stored.ts";
import { limits } from "../../limits.ts";
import { decodeAbout } from "../about.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { ExecutionView } from "../views.ts";

/** The reason in the record of events that were due together with an earlier one. */
export const CROWDED = "crowded";

/** Whether the job's schedule is in its definition, and its runs belong to events. */
export function isSeriesJob(state: Pick<State, "jobs" | "schedules">, job: number): boolean {
  return seriesKindOf(state, job) !== undefined;
}

function seriesKindOf({ jobs, schedules }: Pick<State, "jobs" | "schedules">, job: number): SharedSchedule["series"] {
  const ref = jobs.schedule[job] as number;
  // A finished row uses that column for something else.
  return ref === 0 || jobs.pool.isParked(job) ? undefined : schedules.value(ref).series;
}

/** Whether the job has a single time, with or without `before`. */
export function isOneOffJob(state: State, job: number): boolean {
  return state.jobs.has(job, jobFlags.oneShot) || seriesKindOf(state, job) === "once";
}

/** A job keeps its events when it gets a schedule of another kind. */
export function mayHaveEvents(state: State, job: number): boolean {
  return isSeriesJob(state, job) || state.ties.has(job, "hasEvents");
}

export function recordedEvents(state: State, job: number): readonly EventSpan[] {
  const stored = mayHaveEvents(state, job) ? state.cold.get(coldKeys.events(job)) : undefined;
  return stored === undefined ? [] : (JSON.parse(utf8Text(stored)) as EventSpan[]);
}

export function isRecorded(events: readonly EventSpan[] | undefined, atMs: number): boolean {
  return events?.some(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs) === true;
}

/** How much its jitter delays each run. */
export function delayOfSeries({ jobs, schedules }: State, job: number): number {
  const shared = schedules.value(jobs.schedule[job] as number);
  return shared.kind === "any" && shared.jitterMs !== undefined ? delayOf(jobs.idHash[job] as number, shared.jitterMs) : 0;
}

/** Adds the events of the record for `dueMs`, and forgets those that no later due time can belong to. */
export function recordEvents(state: State, job: number, dueMs: number, span: EventSpan): void {
  const passedMs = dueMs - delayOfSeries(state, job);
  if (span[1] <= passedMs) return;
  const spans = [...recordedEvents(state, job), span].filter(([, toMs]) => toMs > passedMs).sort(([a], [b]) => a - b);
  if (spans.length > limits.recordedEventsMax) {
    const [first, second] = spans.splice(0, 2) as [EventSpan, EventSpan];
    spans.unshift([first[0], Math.max(first[1], second[1])]);
  }
  state.cold.put(coldKeys.events(job), utf8Bytes(JSON.stringify(spans)));
}

/** The event of a run that was withdrawn before any attempt may still get a run, if an edit brings it back. */
export function unrecordEvent(state: State, slot: number): void {
  const [job, eventMs] = [state.live.job[slot] as number, eventOfRun(state, slot)];
  const others = recordedEvents(state, job).filter(([fromMs, toMs]) => fromMs !== eventMs || toMs !== eventMs);
  if (others.length === 0) forgetEvents(state, job);
  else carryEvents(state, job, others);
}

export function eventOfRun(state: State, slot: number): number | undefined {
  return eventOfSequence(state, state.live.sequence[slot] as number);
}

function eventOfSequence({ cold }: State, sequence: number | undefined): number | undefined {
  const about = sequence === undefined ? undefined : cold.get(coldKeys.about(sequence));
  return about && decodeAbout(about).eventMs;
}

export function withEvent(state: State, run: ExecutionView): ExecutionView {
  const eventMs = eventOfSequence(state, parseExecutionId(state.idSpace, run.executionId));
  return eventMs === undefined ? run : { ...run, eventMs };
}

/** Gives a job the events that it had before it finished, or before its schedule changed. */
export function carryEvents(state: State, job: number, events: readonly EventSpan[]): void {
  if (events.length === 0) return;
  const isSeries = isSeriesJob(state, job);
  // A one-off job with a past time would run at once.
  const isNeeded = isSeries || state.jobs.has(job, jobFlags.oneShot) || events.some(([, toMs]) => toMs > state.clockMs);
  if (isNeeded) state.cold.put(coldKeys.events(job), utf8Bytes(JSON.stringify(events)));
  else state.cold.del(coldKeys.events(job));
  const hasEvents = isNeeded && !isSeries;
  if (hasEvents !== state.ties.has(job, "hasEvents")) state.ties.change(job, { hasEvents: hasEvents || undefined });
}

export function forgetEvents(state: State, job: number): void {
  if (recordedEvents(state, job).length > 0) state.cold.del(coldKeys.events(job));
  if (state.ties.has(job, "hasEvents")) state.ties.change(job, { hasEvents: undefined });
}
