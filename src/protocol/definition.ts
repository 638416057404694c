// Extracts the definition from a job that the API returned, so that the job can be recreated in this cluster or another.
// (D1) No definition is returned if recreating the job would repeat a run. This applies to finished jobs, and to one-off jobs that have
//      started.

import { isObject } from "../base/values.ts";
import { usualQueue } from "../definition/spec.ts";
import type { NewFields } from "../definition/table.ts";

type Submission = NewFields & { job_type: string; job_id?: string; depends_on?: readonly { job_id: string }[] };

// oxfmt-ignore
/** Fields that report a job's state or origin. All other fields are part of its definition. */
export const stateFields = [
  "status", "detail", "next_run", "last_run", "start_time", "end_time", "retries", "execution_id", "error", "running", "revision", "recent",
  "managed_by", "schedule_text", "schedule_warning", "waiting_for", "upstreams", "awaited_run",
  "details", "cursor", "display_name", "belongs_to", "ancestors", "cancel_effects",
  "executions_made", "skips", "warning", "copies", "copy_of", "traceparent", "actions", "trigger_repeats", "counted_as", "removed",
  "reschedule_warning", "kept_until", "last_event", "state",
] as const;

const states: ReadonlySet<string> = new Set(stateFields);
const activeStatuses: ReadonlySet<unknown> = new Set(["scheduled", "waiting", "paused", "queued", "running"]);

/** Whether this is a one-off job that is running, or is between two attempts. */
export function hasBegunOnce(job: Readonly<Record<string, unknown>>): boolean {
  const { status, detail, start_time: startedAt = null, schedule = null, depends_on: upstreams, alert } = job;
  // With `before`, the status stays "scheduled" during the run.
  if (isObject(schedule)) return "at" in schedule && !!job["running"] && job["next_run"] === null && (startedAt ?? job["error"]) !== null;
  const isOneOff = upstreams === undefined && alert === undefined;
  return isOneOff && (status === "running" || (status === "queued" && (detail !== undefined || startedAt !== null)));
}

/** Returns undefined if the job must not be recreated (D1). */
export function definitionOf(job: Readonly<Record<string, unknown>>): Submission | undefined {
  const { status = "scheduled", namespace, queue } = job;
  // Skip the copies of an every-node job, because the cluster creates them automatically.
  if (job["copy_of"] !== undefined) return undefined;
  if (!activeStatuses.has(status) || hasBegunOnce(job)) return undefined;
  const unused = unusedFields(job);
  // Omit the default queue, which a new job gets anyway.
  const isDefaultQueue = queue === (typeof namespace === "string" ? (usualQueue(namespace) ?? "default") : "default");
  const kept = Object.entries(job).filter(([name]) => !states.has(name) && !unused.includes(name) && !(isDefaultQueue && name === "queue"));
  return { ...Object.fromEntries(kept), ...(status === "paused" ? { paused: true } : {}) } as Submission;
}

/** Lists the fields that the API returns but that don't apply to this kind of job. Only members of 0.8.0 return `large_values`. */
export function unusedFields({ schedule = null, depends_on: upstreams, alert }: Readonly<Record<string, unknown>>): readonly string[] {
  if (upstreams !== undefined || alert !== undefined) return ["schedule_time", "schedule", "misfire", "large_values"];
  return [schedule === null ? "schedule" : "schedule_time", "large_values"];
}
