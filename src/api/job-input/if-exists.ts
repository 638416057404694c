// Handles the `if_exists`, `at_latest` and `declare_type` parameters, for single jobs and batches. A single job is sent to the core as a
// batch that contains only that job.

import { PawlError } from "../../base/errors.ts";
import { parseDuration } from "../../base/time.ts";
import type { JobSpec } from "../../definition/spec.ts";
import type { CreateMode } from "../../jobs/bulk.ts";
import type { ExistingJob } from "../../jobs/reply.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { jobSpecOf, type Known } from "../parse.ts";
import { checkEventsLeft } from "./schedule.ts";
import type { CreateQuery, NewJobBody } from "../schemas.ts";
import { receiptText } from "../../jobs/results.ts";
import { CLOCK_HEADER, parseClockHeader } from "../../base/clock-header.ts";

export function modeOf({
  if_exists: ifExists,
  at_latest: atLatest,
  declare_type: declaresType = false,
  hold,
  restart,
  keep_signals: keepsSignals,
}: CreateQuery): CreateMode | undefined {
  if (atLatest !== undefined && ifExists !== "replace") throw invalid("at_latest", "needs if_exists=replace");
  if (restart === true && ifExists !== "replace") throw invalid("restart", "needs if_exists=replace");
  if (declaresType && ifExists === undefined) throw invalid("declare_type", "needs if_exists");
  if (hold === true && ifExists === undefined) throw invalid("hold", "needs if_exists");
  const atLatestMs = atLatest === undefined ? undefined : Math.round(parseDuration(atLatest, "at_latest"));
  if (atLatestMs !== undefined && atLatestMs < 0) throw invalid("at_latest", "can't be negative");
  const restarting = restartOf(restart, keepsSignals);
  return ifExists && { ifExists, atLatestMs, declaresType, ...(hold === true && { hold }), ...restarting };
}

/** Signals are sent to a job's key, so a restart passes them on unless it is told not to (H40). */
export function restartOf(restart = false, keepsSignals = restart): { readonly restart?: true; readonly keepsSignals?: true } {
  if (keepsSignals && !restart) throw invalid("keep_signals", "needs restart");
  return { ...(restart && { restart }), ...(keepsSignals && { keepsSignals }) };
}

/**
 * Builds a job's spec like `jobSpecOf`, with two differences if `mode` is set. A job that has no schedule is due immediately. And with
 * `declare_type`, the job may have a type that no worker has offered yet.
 */
export function specInMode(body: NewJobBody, mode: CreateMode | undefined, known: Known, nowMs: number, jobId: string): JobSpec {
  // Declaring a built-in type would bypass the validation of its payload.
  const types = mode?.declaresType && !BUILT_IN_TYPES.has(body.job_type) ? declaring(known, body.job_type) : known;
  const spec = jobSpecOf(body, types, nowMs, jobId, mode && { kind: "at", atMs: Math.trunc(nowMs) });
  if (mode?.ifExists !== "replace") checkEventsLeft(spec.schedule, nowMs);
  if (mode?.atLatestMs !== undefined && spec.schedule.kind !== "at") throw invalid("at_latest", "applies only to a one-off job");
  return spec;
}

/** Tells whether a job names an instant. Two delays can end in the same millisecond by chance, and the second must still run (H28m). */
export type FixedTimes = (body: Pick<NewJobBody, "schedule_time" | "schedule">, line?: number) => boolean;

export function fixedTimes(mode: CreateMode | undefined, header: (name: string) => string | undefined): FixedTimes {
  const reading = parseClockHeader(header(CLOCK_HEADER));
  const isDelay = (line: number): boolean => reading !== undefined && (reading.lines === undefined || reading.lines[line] === "1");
  return ({ schedule_time: time, schedule }, line = 0) =>
    mode?.ifExists === "replace" && (schedule?.at !== undefined || (typeof time === "string" && !isDelay(line)));
}

/** Accepts these types too, as `declare_type` does. */
export function declaringAll(known: Known, jobTypes: readonly string[]): Known {
  const declared = jobTypes.filter((type) => !BUILT_IN_TYPES.has(type)).flatMap((type) => declaring(known, type).jobTypes());
  return { jobTypes: () => [...known.jobTypes(), ...declared], validatePayload: (...checked) => known.validatePayload(...checked) };
}

function declaring(known: Known, jobType: string): Known {
  if (/\p{C}/u.test(jobType)) throw invalid("job_type", "can't contain control characters");
  return { jobTypes: () => [jobType], validatePayload: (...checked) => known.validatePayload(...checked) };
}

/** Submits a copy of the batch, because the core takes ownership of the bytes. */
export type AcceptedJob = { readonly status: ExistingJob["status"]; readonly job_id: string; readonly receipt?: string };

export function presentAccepted(jobId: string, { ifExists }: CreateMode, existing: ExistingJob | undefined, index: number): AcceptedJob {
  const { status = "submitted", afterMs = 0, ordinal = 0, branch } = existing ?? {};
  return ifExists === "keep" || status === "kept"
    ? { status, job_id: jobId }
    : { status, job_id: jobId, receipt: receiptText({ afterMs, ordinal, index, branch }) };
}

function invalid(field: string, why: string): PawlError {
  return new PawlError("invalid", `${field}: ${why}`, { field });
}
