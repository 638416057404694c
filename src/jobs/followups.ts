// Owns: the shapes in which is told what follows executions, and what is kept beside jobs: dead letters, alerts, secrets. Part of views.ts.

import type { LateMessage } from "./tables/alerts.ts";
import type { CalendarFields, CalendarRow } from "./tables/calendars.ts";
import type { JobSpec } from "../definition/spec.ts";

/** All that is named has to fit. `error`: a part of its text. */
export type DeadLetterQuery = {
  readonly namespace?: string | undefined;
  readonly error?: string | undefined;
  readonly prefix?: string | undefined;
};

/** A job whose newest execution failed for good, or nobody knows how it ended, and that nobody has decided about. */
export type DeadLetterView = {
  readonly jobId: string;
  /** "" where the cluster was restored and nobody knows whether it ran. */
  readonly executionId: string;
  readonly jobType: string;
  readonly namespace: string;
  readonly status: "failed" | "unknown";
  readonly error: string;
  readonly attempts: number;
  readonly scheduledAtMs: number;
  readonly endedAtMs: number;
  /** How many executions failed one after the other, and when the first of them ended. */
  readonly failures: number;
  readonly sinceMs: number;
};

/** Dead letters with one error; numbers in texts do not tell errors apart. `jobs`: some of them. */
export type FailureView = { readonly error: string; readonly count: number; readonly newestAtMs: number; readonly jobs: readonly string[] };

export type AlertView = {
  readonly jobId: string;
  readonly spec: JobSpec;
  /** Events that it will tell next. */
  readonly pending: number;
  readonly nextAtMs?: number | undefined;
  readonly toldAtMs?: number | undefined;
  readonly mutedUntilMs?: number | undefined;
  /** Why its messages don't get through. */
  readonly error?: string | undefined;
  /** The events that the error holds up, pending ones included. */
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
  /** Never leaves a node. */
  readonly sealed: string;
};

export type { CalendarFields };
/** In a list with the next of its dates alone, else with all of them; `days` says how many there are. */
export type CalendarView = CalendarRow & {
  readonly days: number;
  /** Whether the due times of its jobs are still computed anew. */
  readonly isRefreshing: boolean;
  /** Jobs that it leaves without due times: the first of them, and how many are known. */
  readonly stopped: readonly { readonly jobId: string }[];
  readonly stoppedCount: number;
};
