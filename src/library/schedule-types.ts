// The public types of `setSchedules`.

import type { ScheduleOptions } from "./schedule-options.ts";
import type { JobDefinition, JobKey, JobSettings, PayloadOf } from "./types.ts";

/** One recurring job of a set. */
export type Schedule<Job extends JobDefinition = JobDefinition> = JobSettings &
  ScheduleOptions & {
    /** The definition to run. */
    readonly job: Job;
    /** Names the job within its type, as in `set`. Defaults to the set's name, so you need it only to schedule one type twice. */
    readonly key?: JobKey;
  } & (undefined extends PayloadOf<Job> ? Partial<SchedulePayload<Job>> : SchedulePayload<Job>);

type SchedulePayload<Job extends JobDefinition> = {
  /** What each run gets. */
  readonly payload: PayloadOf<Job>;
};

/** Options for `setSchedules`. */
export type SetSchedulesOptions = {
  /** A number that grows with each deployment and rollback. If the set's is higher, nothing changes. Defaults to 0. */
  readonly version?: number | undefined;
};

/** What `setSchedules` did. */
export type ScheduleChanges = {
  /** "outdated" means that the set has a higher version, and was left as it is. */
  readonly status: "changed" | "unchanged" | "outdated";
  /** The set's version now. */
  readonly version: number;
  /** The ids of the jobs that are new. */
  readonly created: readonly string[];
  /** The ids of the jobs that were changed, or taken over from `set` or `enqueue`. */
  readonly updated: readonly string[];
  /** The ids of the jobs whose schedules have ended. */
  readonly removed: readonly string[];
};
