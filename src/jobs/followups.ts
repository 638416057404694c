// View types for dead letters, alerts, secrets and calendars.

import type { LateMessage } from "./alerts/table.ts";
import type { CalendarFields, CalendarRow } from "./schedules/calendars.ts";
import type { JobSpec } from "../definition/spec.ts";
import type { ByJob } from "./views/filters.ts";
import type { CancelEffects } from "../definition/actions.ts";
import type { RedriveChoice } from "./commandtypes.ts";
import type { WordedRefusal } from "./refusals.ts";

/** A dead letter must match every filter that is set. The `error` filter is a substring search. */
export type DeadLetterQuery = ByJob & {
  /** An error of the wanted group. */
  readonly errorLike?: string | undefined;
  /** The pattern of a group by type. */
  readonly errorPattern?: string | undefined;
  readonly jobType?: string | undefined;
  readonly queue?: string | undefined;
  readonly isPaused?: boolean | undefined;
  readonly isChild?: boolean | undefined;
  readonly namespace?: string | undefined;
  readonly error?: string | undefined;
  readonly prefix?: string | undefined;
  /** Selects nothing, but adds each dead letter's `refusal` of this redrive. */
  readonly preview?: RedriveChoice | undefined;
};

/** A job whose newest execution failed permanently or has an unknown outcome, and hasn't been redriven or dismissed. */
export type DeadLetterView = {
  readonly jobId: string;
  /** This is empty if we can't tell whether the job ran, which can happen after a restore. */
  readonly executionId: string;
  readonly jobType: string;
  readonly namespace: string;
  readonly queue?: string;
  readonly status: "failed" | "unknown";
  readonly error: string;
  readonly attempts: number;
  /** How many steps the run had stored, if any. */
  readonly steps?: number;
  readonly failedStep?: string;
  readonly isWorkflow?: true;
  readonly forceReason?: string | undefined;
  /** The next six come from families/redrives.ts. */
  readonly undoneReason?: string | undefined;
  readonly finalFailure?: string | undefined;
  readonly lostChildren?: readonly string[] | undefined;
  readonly redriveWarning?: string | undefined;
  readonly asideWarning?: string | undefined;
  readonly restartWarning?: string | undefined;
  /** The first few of the descendants that its failure holds. */
  readonly heldDescendants?: readonly string[] | undefined;
  readonly hasOnCancel?: boolean | undefined;
  readonly onFailure?: { readonly status: string; readonly endedAtMs?: number | undefined } | undefined;
  readonly cancelEffects?: CancelEffects | undefined;
  readonly refusal?: WordedRefusal | null;
  readonly isPayloadChanged?: boolean;
  readonly isPaused?: boolean;
  readonly scheduledAtMs: number;
  readonly endedAtMs: number;
  /** The number of consecutive failures, and when the first of those failed runs ended. */
  readonly failures: number;
  readonly sinceMs: number;
  /** Undefined while its job is unfinished. */
  readonly expiresAtMs?: number | undefined;
  /** In a list by time: continues it after this one. */
  readonly cursor?: string;
};

/** Dead letters whose errors are alike. `error` is one of them, and `jobs` is a sample. */
export type FailureView = {
  readonly error: string;
  readonly count: number;
  readonly newestAtMs: number;
  readonly jobs: readonly string[];
  /** Set if they are grouped by type. */
  readonly kind?: { readonly jobType: string; readonly pattern: string; readonly oldestAtMs: number };
};

/** The most frequent errors. `matching` and `paused` also count the dead letters with other errors. */
export type FailureSummary = { readonly failures: readonly FailureView[]; readonly matching: number; readonly paused: number };

export type AlertView = {
  readonly jobId: string;
  readonly spec: JobSpec;
  /** The number of events waiting for the next message. */
  readonly pending: number;
  readonly nextAtMs?: number | undefined;
  readonly toldAtMs?: number | undefined;
  readonly mutedUntilMs?: number | undefined;
  /** Why the alert's messages aren't being delivered. */
  readonly error?: string | undefined;
  /** The events that can't be delivered because of `error`. The count includes the events in `pending`. */
  readonly undelivered?: { readonly count: number; readonly sinceMs: number; readonly nextAttemptAtMs: number } | undefined;
  readonly late?: LateMessage | undefined;
  readonly dropped?: number | undefined;
};

export type SecretView = {
  readonly namespace: string;
  readonly name: string;
  readonly revision: number;
  readonly atMs: number;
  readonly by: string;
  /** The ciphertext. It never leaves the node. */
  readonly sealed: string;
};

export type { CalendarFields };
/** When calendars are listed, `dates` holds only the next few dates. `days` is always the total number of dates. */
export type CalendarView = CalendarRow & {
  readonly days: number;
  /** True while due times are still being recomputed for the jobs that use this calendar. */
  readonly isRefreshing: boolean;
  /** The first few jobs whose due times are all excluded by the calendar. `stoppedCount` is the total number found. */
  readonly stopped: readonly { readonly jobId: string }[];
  readonly stoppedCount: number;
};
