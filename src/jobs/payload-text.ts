// A single new job travels to the leader as JSON. Its payload goes as a text inside that, so that nobody on the way parses it.

import { BACKUP_JOB } from "../definition/backup-job.ts";
import { BUILT_IN_TYPES } from "../definition/job-types.ts";
import { payloadJson } from "../definition/stored.ts";
import type { Change } from "./views.ts";

/** A built-in type keeps its payload, since the state version that it needs depends on it. */
export function withPayloadText(change: Change): Change {
  if (change.kind !== "create" || typeof change.spec.payload !== "object" || BUILT_IN_TYPES.has(change.spec.class.jobType)) return change;
  if (change.jobId === BACKUP_JOB) return change;
  return { ...change, spec: { ...change.spec, payload: null }, payloadJson: payloadJson(change.spec.payload) };
}
