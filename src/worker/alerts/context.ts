// An alert's events plus the details gathered at send time: the jobs' names, where the failed runs ran, their last output, and whether the
// message is late. The details aren't replicated, so they can differ between delivery attempts.

import type { ParentView } from "../../definition/actions.ts";
import type { News, StoredNewsEvent } from "../../jobs/about.ts";
import { limits } from "../../limits.ts";

export type FailedRun = {
  readonly executionId: string;
  readonly nodeId?: string | undefined;
  /** The sanitized last lines of output (output-tail.ts). Empty if the run wrote nothing; absent if unavailable or turned off. */
  readonly output?: string | undefined;
  /** Why there is no output, phrased to complete the sentence "The output ...". */
  readonly outputError?: string | undefined;
};

/** A job that an event is about, or a child that its error mentions. */
export type ReportedJob = {
  readonly jobId: string;
  readonly jobType: string;
  readonly name: string;
  readonly parent?: ParentView | undefined;
  /** What tells it from the other lines of its crontab. */
  readonly command?: string | undefined;
  readonly isDeadLetter: boolean;
};

/** The details that a member adds to an alert's events. */
export type AlertFindings = {
  readonly runs?: readonly FailedRun[] | undefined;
  /** Lacks the jobs that couldn't be read in time. They go by their ids. */
  readonly jobs?: readonly ReportedJob[] | undefined;
  /** Has no trailing slash. */
  readonly dashboardUrl?: string | undefined;
  /** The time zone for displayed times. Defaults to UTC. */
  readonly timeZone?: string | undefined;
};

/** `ageMs` is the time since the alert's first event. */
export type Late = { readonly ageMs: number; readonly attempt: number };

export type Briefing = News & AlertFindings & { readonly late?: Late | undefined };

/** Fetches the details for an alert's execution within about `withinMs`. Resolves to undefined if there are none. */
export type Investigate = (executionId: string, withinMs: number) => Promise<AlertFindings | undefined>;

export type FailedEvent = StoredNewsEvent & { readonly jobId: string; readonly executionId: string };

/** Whether the event is about a run whose output is worth including. */
export function isRunProblem({ event }: StoredNewsEvent): boolean {
  return event === "failed" || event === "warned";
}

/** Picks the runs to describe in detail. It takes one run per job, up to a limit, and prefers failures to warnings. */
export function detailedEvents({ events }: News): readonly FailedEvent[] {
  const failed = events
    .filter((each): each is FailedEvent => {
      return isRunProblem(each) && each.jobId !== undefined && each.executionId !== undefined;
    })
    .sort((a, b) => Number(a.event === "warned") - Number(b.event === "warned"));
  return failed.filter(({ jobId }, at) => failed.findIndex((each) => each.jobId === jobId) === at).slice(0, limits.alertRunsMax);
}

export function reportedJob({ jobs }: AlertFindings, jobId: string | undefined): ReportedJob | undefined {
  return jobs?.find((job) => job.jobId === jobId);
}

export const NOT_FETCHED = "couldn't be fetched";

export function withoutFindings(news: News): AlertFindings {
  return { runs: detailedEvents(news).map(({ executionId }) => ({ executionId, outputError: NOT_FETCHED })) };
}

type SendTiming = { readonly nowMs: number; readonly dueAtMs: number; readonly everyMs: number; readonly attempt: number };

/**
 * Returns how late a message is, or undefined if its only delay was the alert's interval. Lateness is measured from the oldest event,
 * because even a promptly sent message can carry old events. That happens after a redrive, or when the message takes over the events of an
 * undelivered message.
 */
export function latenessOf({ events }: News, { nowMs, dueAtMs, everyMs, attempt }: SendTiming): Late | undefined {
  const firstAtMs = Math.min(dueAtMs, ...events.map(({ atMs }) => atMs));
  const expectedAtMs = Math.min(dueAtMs, firstAtMs + Math.max(everyMs, limits.alertQuietMaxMs));
  return nowMs - expectedAtMs < limits.alertLateMs ? undefined : { ageMs: nowMs - firstAtMs, attempt };
}
