// Owns: how long an alert's message is retried. An alert with the default retry policy keeps that policy's delays, but for a day instead
// of three attempts. This is derived, never stored, so it also holds for alerts that older versions created.

import { limits } from "../limits.ts";
import { decodeAbout, type News } from "./about.ts";
import { origins } from "./history.ts";
import type { ClassSpec, RetrySpec } from "../definition/spec.ts";
import type { Alerts } from "./tables/alerts.ts";
import { coldKeys, type ColdRows } from "./tables/cold.ts";
import { jobFlags, type JobTable } from "./tables/jobtable.ts";
import type { LiveTable } from "./tables/livetable.ts";
import { isUsualRetry } from "../definition/stored.ts";

/** The part of the state that is read here. state.ts imports this file. */
type State = {
  readonly version: number;
  readonly clockMs: number;
  readonly jobs: JobTable;
  readonly live: LiveTable;
  readonly alerts: Alerts;
  readonly cold: ColdRows;
  classOf(job: number): { readonly spec: ClassSpec };
};

const SCHEDULED = origins.indexOf("scheduled");
const TRIGGER = origins.indexOf("trigger");

/** The news that an execution carries, unless it is only a test. */
export function messageOf({ cold }: State, sequence: number): News | undefined {
  const stored = cold.get(coldKeys.about(sequence));
  const news = stored && decodeAbout(stored).news;
  return news?.events[0]?.event === "test" ? undefined : news;
}

/** Whether a live execution of an alert carries events. Only a redrive can be either a message or a test. */
export function isMessage(state: State, slot: number): boolean {
  const origin = state.live.originOf(slot);
  return origin === SCHEDULED || (origin !== TRIGGER && messageOf(state, state.live.sequence[slot] as number) !== undefined);
}

/** A message of an alert that has changed since isn't patient: its events are better off in a new message. */
function isPatient(state: State, slot: number): boolean {
  const { live, jobs } = state;
  const job = live.job[slot] as number;
  if (!state.alerts.rows.has(job) || live.version[slot] !== jobs.revision[job] || jobs.has(job, jobFlags.paused)) return false;
  const { retry, delivery } = state.classOf(job).spec;
  if (delivery === "at_most_once" || !isUsualRetry(retry) || (jobs.liveCount[job] as number) > limits.alertMessagesMax) return false;
  return state.clockMs - (live.queuedAtMs[slot] as number) < limits.alertPatienceMs && isMessage(state, slot);
}

/** The policies of a live execution whose job has the policies `spec`. */
export function withPatience(state: State, slot: number, spec: ClassSpec): ClassSpec {
  if (state.version < 3 || !isPatient(state, slot)) return spec;
  // A receiver that accepts the connection and never answers would otherwise hold up all later events for an hour.
  const isCut = spec.jobType === "http" && spec.timeoutMs === limits.timeoutDefaultMs;
  const retry = { ...spec.retry, maxAttempts: limits.attemptsMax };
  return { ...spec, retry, timeoutMs: isCut ? limits.alertRequestTimeoutMs : spec.timeoutMs };
}

/**
 * In state version 2, apply ends a message after its third failure. The leader prevents that by logging the failure as an attempt that was
 * given back, which every member retries without counting it. Returns the policy for such an attempt, and undefined for any other.
 */
export function retryBeyondLast(state: State, slot: number): RetrySpec | undefined {
  if (state.version !== 2 || !isPatient(state, slot)) return undefined;
  const { retry } = state.classOf(state.live.job[slot] as number).spec;
  const tries = (state.live.attempt[slot] as number) - (state.live.losses[slot] as number);
  return tries < retry.maxAttempts ? undefined : { ...retry, maxAttempts: limits.requeuesMax };
}
