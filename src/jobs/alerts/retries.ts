// Decides how long alert messages are retried. The default retry policy normally stops after three attempts, but an alert with that policy
// keeps retrying for a day, with the usual delays. This longer limit isn't stored in the alert, so it also applies to alerts created by
// older versions.

import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { decodeAbout, type News } from "../about.ts";
import { origins } from "../history.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import type { Alerts } from "./table.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { jobFlags, type JobTable } from "../tables/jobtable.ts";
import type { LiveTable } from "../tables/livetable.ts";
import { isDefaultRetry } from "../../definition/stored.ts";

/** The subset of State used here, redeclared because state.ts imports this file. */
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

/** Returns the alert events that an execution carries, or undefined for a test message. */
export function messageOf({ cold }: State, sequence: number): News | undefined {
  const stored = cold.get(coldKeys.about(sequence));
  const news = stored && decodeAbout(stored).news;
  return news?.events[0]?.event === "test" ? undefined : news;
}

/** Whether an alert's live execution is a real message rather than a test. A redrive counts as real if it has stored events. */
export function isMessage(state: State, slot: number): boolean {
  const origin = state.live.originOf(slot);
  return origin === SCHEDULED || (origin !== TRIGGER && messageOf(state, state.live.sequence[slot] as number) !== undefined);
}

/** Whether a message gets extended retries. Editing the alert stops them, so that the events go out in a new message. */
function hasLongRetry(state: State, slot: number): boolean {
  const { live, jobs } = state;
  const job = live.job[slot] as number;
  if (!state.alerts.rows.has(job) || live.version[slot] !== jobs.revision[job] || jobs.has(job, jobFlags.paused)) return false;
  const { retry, delivery } = state.classOf(job).spec;
  if (delivery === "at_most_once" || !isDefaultRetry(retry) || (jobs.liveCount[job] as number) > limits.alertMessagesMax) return false;
  return state.clockMs - live.queuedAtMs(slot) < limits.alertPatienceMs && isMessage(state, slot);
}

/** Returns the job's policies, with extended retries if this execution is an alert message that qualifies. */
export function withPatience(state: State, slot: number, spec: ClassSpec): ClassSpec {
  if (!supports(state, "alertRedelivery") || !hasLongRetry(state, slot)) return spec;
  // Shorten the default timeout. Otherwise, a receiver that accepts the connection but never answers would block events for an hour.
  const capsTimeout = spec.jobType === "http" && spec.timeoutMs === limits.timeoutDefaultMs;
  const retry = { ...spec.retry, maxAttempts: limits.attemptsMax };
  return { ...spec, retry, timeoutMs: capsTimeout ? limits.alertRequestTimeoutMs : spec.timeoutMs };
}
