// Owns: the statuses that jobs and executions are shown with. Part of views.ts.

/** "waiting": it has no due times of its own, and nothing has made it due. */
export type JobViewStatus = "scheduled" | "waiting" | "paused" | "completed" | "cancelled";
export type ExecutionViewStatus =
  | "queued" | "running" | "retrying" | "cancelling"
  | "completed" | "failed" | "cancelled" | "missed" | "skipped" | "unknown";
