// Owns: the answer to "why did it not run?", as a client gets it.

import type { Execution, ReadOptions } from "./types.ts";

export type Why = {
  job_id: string;
  /** The time that was asked for, an instant in UTC, and the zone whose clocks `text` goes by. */
  at: string;
  timezone: string;
  code: WhyCode;
  /** The cause, in a sentence or two. */
  text: string;
  /** What to type, and what that does. */
  next_step: string;
  /** The due time that it is about, and what is recorded of it. */
  due_at: string | null;
  execution: Execution | null;
  /** As the job has it now. */
  waiting_for?: Execution["waiting_for"];
  /** What keeps every run of the job from starting now. Older servers leave it out. */
  blocked_by?: { reason: "paused" | "placement"; text: string; next_step: string }[];
};

export type WhyCode =
  | "ran"
  | "running"
  | "cancelled"
  | "skipped"
  | "missed"
  | "unknown"
  | "waiting"
  | "will_run"
  | "not_made"
  | "ended"
  | "deleted"
  | "paused"
  | "clock_change"
  | "outside_window"
  | "holiday"
  | "not_due"
  | "aged_out";

export type WhyOptions = ReadOptions & {
  /** An instant, or what the clocks of the zone show: "09:00" is today's. Absent: why does it not run now? */
  readonly at?: string | undefined;
  /** The job's own when absent. */
  readonly timezone?: string | undefined;
};
