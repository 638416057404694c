// API types for schedules.

import type * as answers from "../api/answers.ts";
import type * as schemas from "../api/schemas.ts";
import type { Shape, WithHints } from "../protocol/derive.ts";

export type Dst = NonNullable<ScheduleRule["dst"]>;

/** Set either `cron` or `every`. */
export type ScheduleRule = schemas.RuleBody;

/** Set exactly one of `cron`, `every`, `at`, `any_of`, `at_boot` and `when`. */
export type Schedule = WithHints<schemas.ScheduleBody, ScheduleHints>;

type ScheduleHints = {
  /** Plain English, like "weekdays at 9:30". Request only: responses contain the equivalent structured schedule. */
  when?: unknown;
  /** If set, the `every` interval is measured from the end of each run. */
  after_end?: unknown;
  /** Runs on each node once per boot. Implies `every_node`. */
  at_boot?: unknown;
  /** Up to 8 rules. If several rules match the same time, the job runs only once at that time. */
  any_of?: unknown;
  /** The job doesn't run before `start_at` or after `end_at`. */
  start_at?: unknown;
  /** Delays runs by up to this duration. Each job gets its own delay, which is the same for all of its runs. */
  jitter?: unknown;
  /** The job ends after this many scheduled executions. */
  max_executions?: unknown;
  /** A run that falls on one of the calendar's days off is skipped, or moved to the next or previous working day. */
  calendar?: unknown;
};

/** The schedule's next DST change. `minutes` is the shift, negative if clocks go back. `next` is the first run from then on. */
export type ClockChange = Shape<typeof answers.clockChange>;
