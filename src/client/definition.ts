// Owns: the definition in a job as the server shows it: what makes the same job again, here or in another cluster.
// (D1) What has ended, or was to run once and has begun, has none: made again it would run a second time.

import { usualQueue } from "../definition/spec.ts";
import type { NewJob } from "./types.ts";

// oxfmt-ignore
/** Fields that tell how a job fares. The others define it. */
export const stateFields = [
  "status", "detail", "next_run", "last_run", "start_time", "end_time", "retries", "execution_id", "error", "running", "revision", "recent",
  "managed_by", "schedule_text", "schedule_warning", "waiting_for", "upstreams", "awaited_run",
  "executions_made", "skips", "warning", "copies", "copy_of",
] as const;

const states: ReadonlySet<string> = new Set(stateFields);
const alive: ReadonlySet<unknown> = new Set(["scheduled", "waiting", "paused", "queued"]);

/** Undefined for a job that has none (D1). */
export function definitionOf(job: Readonly<Record<string, unknown>>): NewJob | undefined {
  const { status = "scheduled", schedule = null, namespace, queue } = job;
  // The cluster makes the copies of a job that runs on every node.
  if (job["copy_of"] !== undefined) return undefined;
  const isRecurring = schedule !== null;
  if (!alive.has(status) && !(isRecurring && status === "running")) return undefined;
  const unused = unusedFields(job);
  // The queue that it is in anyway is no part of it: an older cluster takes the job too.
  const isUsual = queue === (typeof namespace === "string" ? (usualQueue(namespace) ?? "default") : "default");
  const kept = Object.entries(job).filter(([name]) => !states.has(name) && !unused.includes(name) && !(isUsual && name === "queue"));
  return { ...Object.fromEntries(kept), ...(status === "paused" ? { paused: true } : {}) } as NewJob;
}

/** What an answer tells beside that which makes the job due. */
export function unusedFields({ schedule = null, depends_on: upstreams, alert }: Readonly<Record<string, unknown>>): readonly string[] {
  if (upstreams !== undefined || alert !== undefined) return ["schedule_time", "schedule", "misfire"];
  return schedule === null ? ["schedule"] : ["schedule_time"];
}
