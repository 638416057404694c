// Owns: the statuses that jobs and executions are shown with. Part of views.ts.

/** "waiting": it has no due times of its own, and nothing has made it due. */
export type JobViewStatus = "scheduled" | "waiting" | "paused" | "completed" | "cancelled";
export type ExecutionViewStatus =
  | "queued"
  | "running"
  | "retrying"
  | "cancelling"
  | "completed"
  | "failed"
  | "cancelled"
  | "missed"
  | "skipped"
  | "unknown";

// oxfmt-ignore
/** Of the copy of a job for one node: how its last run ended, or what keeps it from running. The worst come first. */
export const copyStatuses = [
  "failed", "unknown", "missed", "no_copy", "down", "draining", "cancelled", "skipped", "paused", "running", "scheduled", "completed",
] as const;
export type CopyStatus = (typeof copyStatuses)[number];
