// Validates the items of `pawl apply`, and converts them to and from their stored form. This file never reads the clock, so a definition
// means the same thing whenever it is applied.

import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDuration } from "../../base/time.ts";
import type { ApplyItem, FieldChange } from "../../protocol/apply.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { specFrom, specText } from "../../definition/stored.ts";
import type { FieldValues } from "../../definition/table.ts";
import type { ItemKind } from "../../jobs/managed/types.ts";
import type { CalendarFields } from "../../jobs/schedules/calendars.ts";
import type { NamespaceQuota, QueueSettings } from "../../jobs/tables/groups.ts";
import type { Requester } from "../access/authentication.ts";
import { placed, scoped } from "../access/new-jobs.ts";
import { parseCalendarBody } from "../routes/calendars.ts";
import { presentFollowing } from "../job-input/dependencies.ts";
import { submissionOf } from "../job-input/round-trip.ts";
import { checkedJobBody, jobSpecOf, type Known } from "../parse.ts";
import { withoutPhrase } from "../job-input/schedule.ts";
import { presentMergeable } from "../present.ts";
import { mergeQueueSettings } from "../routes/queues.ts";
import { isJobId, isNamespace, isPlainName, isQueueName, namespaceChange, newCalendar, newJob, queueChange } from "../schemas.ts";
import { bodyCheck } from "../validation.ts";
import { quotaOf } from "../routes/namespaces.ts";
import { refuseKeep, showKeep } from "../job-input/keep.ts";
import { splitScheduleSet } from "../../definition/managers.ts";
import { isDeepStrictEqual } from "node:util";
import { limits } from "../../limits.ts";
import { isObject } from "../../base/values.ts";

export type WantedItem = {
  readonly text: string;
  readonly spec?: JobSpec | undefined;
  /** Undefined if the definition omits `paused`, so that applying it doesn't resume a manually paused job. */
  readonly paused?: boolean | undefined;
};

const noRewrite = (): undefined => undefined;
const checkedJob = bodyCheck(newJob, "the job", submissionOf);
const checkedQueue = bodyCheck(queueChange, "the queue", noRewrite);
const checkedCalendar = bodyCheck(newCalendar, "the calendar", noRewrite);
const checkedNamespace = bodyCheck(namespaceChange, "the namespace", noRewrite);

/** Used as "now" when parsing, so a schedule that has already ended is still accepted. */
const LONG_AGO_MS = Date.UTC(2000, 0, 1);
const RELATIVE = /^\s*(?:[+-]?P|[+-]\d|\d+\s*[a-z]+\s*$|(?:now|in|today|tonight|tomorrow|next)\b)/i;

export function checkName({ kind, name }: ApplyItem): void {
  const isName = { job: isJobId, namespace: isNamespace, queue: isQueueName, calendar: isPlainName }[kind];
  const isValid = isName(name) && !/[@~]/.test(name);
  if (isValid) return;
  const form = { job: "1 to 128 letters, digits, . _ : or -", namespace: "1 to 63 lowercase letters, digits or inner -" }[kind as "job"];
  const field = kind === "job" ? "job_id" : kind;
  throw new PawlError("invalid", `${field}: expected ${form ?? "1 to 63 letters, digits, . _ or -"}`, { field });
}

export function parseItem({ kind, name, definition }: ApplyItem, known: Known, caller: Requester, set = ""): WantedItem {
  if (kind === "job") return wantedJob(name, definition, known, caller, set);
  if (kind === "queue") return { text: JSON.stringify(mergeQueueSettings(undefined, checkedQueue(definition))) };
  if (kind === "calendar") return { text: JSON.stringify(parseCalendarBody(checkedCalendar(definition))) };
  const quota = quotaOf(checkedNamespace(definition ?? {}));
  if (quota !== undefined) return { text: JSON.stringify(quota) };
  const why = "give a number, or leave the entry out: a namespace exists as soon as a job names it";
  throw new PawlError("invalid", `jobs_max: ${why}`, { field: "jobs_max" });
}

function wantedJob(jobId: string, definition: unknown, known: Known, caller: Requester, set: string): WantedItem {
  const { traceparent: _, ...body } = placed(checkedJobBody(definition, checkedJob, known, LONG_AGO_MS), caller);
  if ((body.job_id ?? jobId) !== jobId) throw new PawlError("invalid", "job_id: differs from the item's name", { field: "job_id" });
  if (splitScheduleSet(set) === undefined) refuseKeep(body.keep, "a job from `pawl apply`");
  if (RELATIVE.test(body.schedule_time ?? "")) throw relativeTimeError("schedule_time");
  // Parse without a clock, so relative phrases like "in 2 hours" are rejected.
  const timeless = body.schedule?.when === undefined ? body : { ...body, schedule: withoutPhrase(body.schedule, {}) };
  const parsed = jobSpecOf(timeless, known, LONG_AGO_MS, jobId);
  const spec = scoped(parsed, parsed.namespace, caller);
  return { text: specText(spec), spec, paused: body.paused };
}

function relativeTimeError(field: string): PawlError {
  const why = "a relative time would change with every apply; use a date and time, like 2027-01-31T09:00:00Z";
  return new PawlError("unprocessable", `${field}: ${why}`, { field });
}

export function parseSpec(text: string): JobSpec {
  return specFrom(utf8Bytes(text));
}

/** Sorts the upstream jobs, so reordering them isn't seen as a change. */
function whenFields({ schedule }: JobSpec): FieldValues {
  if (schedule.kind !== "after") return {};
  return { depends_on: presentFollowing(schedule).depends_on?.toSorted((a, b) => (a.job_id < b.job_id ? -1 : 1)) };
}

/** Returns all of the job's fields except `paused` and `traceparent`, with defaults filled in. */
export function jobFields(spec: JobSpec): FieldValues {
  // Mutate rather than copy, because a plan may call this twice for each of 100,000 jobs.
  const fields: Record<string, unknown> = presentMergeable(spec);
  fields["schedule"] ??= undefined;
  fields["schedule_time"] ??= undefined;
  if (spec.traceparent !== undefined) delete fields["traceparent"];
  fields["job_type"] = spec.class.jobType;
  fields["payload"] = spec.payload ?? undefined;
  return Object.assign(fields, whenFields(spec));
}

export function settingFields(kind: ItemKind, text: string): FieldValues {
  if (kind === "namespace") {
    const { jobs, stepRuns, stepBytes, keep } = JSON.parse(text) as NamespaceQuota;
    return { jobs_max: jobs, step_runs: stepRuns, step_bytes: stepBytes, keep: showKeep(keep) };
  }
  if (kind === "calendar") {
    const { dates, weekend } = JSON.parse(text) as CalendarFields;
    return { weekend, dates: Object.fromEntries(dates.map(({ date, name }) => [date, name ?? "day off"])) };
  }
  const { weight, maxConcurrent, rate, fair } = JSON.parse(text) as QueueSettings;
  const limit = rate && { count: rate.count, per: formatDuration(rate.perMs), burst: rate.burst };
  return { weight, max_concurrent: maxConcurrent, rate_limit: limit, fair };
}

// Compares two definitions field by field, and uses the last applied definition to detect manual changes (drift).

/** Pass undefined for `applied` to skip drift detection. */
export function fieldChanges(current: FieldValues, wanted: FieldValues, applied: FieldValues | undefined): FieldChange[] {
  const changes: FieldChange[] = [];
  const walk = (field: string, from: unknown, to: unknown, last: unknown): void => {
    const [before, after] = [from ?? {}, to ?? {}];
    if (isObject(before) && isObject(after)) {
      const found = changes.length;
      const into = (name: string): void => {
        walk(field === "" ? name : `${field}.${name}`, partOf(before, name), partOf(after, name), partOf(last, name));
      };
      for (const name in after) if (before[name] !== after[name]) into(name);
      for (const name in before) if (before[name] !== undefined && !Object.hasOwn(after, name)) into(name);
      // An empty object still differs from a missing one.
      if (changes.length > found || (isObject(from) && isObject(to))) return;
    } else if (isDeepStrictEqual(from, to)) return;
    const isDrift = applied !== undefined && !isDeepStrictEqual(from, last);
    changes.push({ field, ...excerpts(from, to), ...(isDrift && { drift: true }) });
  };
  walk("", current, wanted, applied);
  return changes;
}

function partOf(value: unknown, name: string): unknown {
  return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** Long values become excerpts that start shortly before the first difference. */
function excerpts(from: unknown, to: unknown): Pick<FieldChange, "from" | "to"> {
  const max = limits.applyValueMaxChars;
  const [before = "", after = ""] = [from, to].map((value) => (typeof value === "string" ? value : JSON.stringify(value)));
  if (before.length <= max && after.length <= max) return { from, to };
  let same = 0;
  while (same < before.length && before[same] === after[same]) same++;
  const start = Math.max(0, same - max / 4);
  const excerpt = (text: string): string =>
    `${start > 0 ? "..." : ""}${text.slice(start, start + max).toWellFormed()}${text.length > start + max ? "..." : ""}`;
  return { from: from === undefined ? from : excerpt(before), to: to === undefined ? to : excerpt(after) };
}
