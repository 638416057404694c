// Turns an item of an apply into its stored form, with the checks of the route that would create it, and stored forms back into fields.
// A definition must mean the same whenever it is applied, so nothing here reads the clock.

import { utf8Bytes } from "../../base/bytes.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDuration, formatInstant } from "../../base/time.ts";
import type { ApplyItem } from "../../client/apply.ts";
import type { JobSpec } from "../../definition/spec.ts";
import { specFrom, specText } from "../../definition/stored.ts";
import type { FieldValues } from "../../definition/table.ts";
import type { ItemKind } from "../../jobs/managed.ts";
import type { CalendarFields } from "../../jobs/tables/calendars.ts";
import type { QueueSettings } from "../../jobs/tables/groups.ts";
import type { Requester } from "../access/authentication.ts";
import { placed, scoped } from "../access/new-jobs.ts";
import { fieldsOf } from "../routes/calendars.ts";
import { presentFollowing } from "../job-input/dependencies.ts";
import { submissionOf } from "../job-input/round-trip.ts";
import { checkedJobBody, jobSpecOf, type Known } from "../parse.ts";
import { withoutPhrase } from "../job-input/phrases.ts";
import { presentMergeable } from "../present.ts";
import { changedSettings } from "../routes/queues.ts";
import { isJobId, isNamespace, isQueueName, namespaceChange, newCalendar, newJob, queueChange } from "../schemas.ts";
import { bodyCheck } from "../validation.ts";

export type WantedItem = {
  readonly text: string;
  readonly spec?: JobSpec | undefined;
  /** Undefined unless the definition says so: a job that was paused by hand then stays paused. */
  readonly paused?: boolean | undefined;
};

const asItIs = (): undefined => undefined;
const checkedJob = bodyCheck(newJob, "the job", submissionOf);
const checkedQueue = bodyCheck(queueChange, "the queue", asItIs);
const checkedCalendar = bodyCheck(newCalendar, "the calendar", asItIs);
const checkedNamespace = bodyCheck(namespaceChange, "the namespace", asItIs);

/** Long past, so a schedule that has ended by now can still be read. */
const LONG_AGO_MS = Date.UTC(2000, 0, 1);
const RELATIVE = /^\s*(?:[+-]?P|[+-]\d|\d+\s*[a-z]+\s*$|(?:now|in|today|tonight|tomorrow|next)\b)/i;

export function checkName({ kind, name }: ApplyItem): void {
  const fits = kind === "job" ? isJobId(name) && !name.includes("@") : kind === "namespace" ? isNamespace(name) : isQueueName(name);
  if (fits) return;
  const form = { job: "1 to 128 letters, digits, . _ : or -", namespace: "1 to 63 lowercase letters, digits or inner -" }[kind as "job"];
  const field = kind === "job" ? "job_id" : kind;
  throw new PawlError("invalid", `${field}: expected ${form ?? "1 to 63 letters, digits, . _ or -"}`, { field });
}

export function wantedOf({ kind, name, definition }: ApplyItem, known: Known, caller: Requester): WantedItem {
  if (kind === "job") return wantedJob(name, definition, known, caller);
  if (kind === "queue") return { text: JSON.stringify(changedSettings(undefined, checkedQueue(definition))) };
  if (kind === "calendar") return { text: JSON.stringify(fieldsOf(checkedCalendar(definition))) };
  const jobs = (definition as FieldValues | null)?.["jobs_max"] === undefined ? null : checkedNamespace(definition).jobs_max;
  if (jobs !== null) return { text: JSON.stringify({ jobs }) };
  const why = "give a number, or leave the entry out: a namespace exists as soon as a job names it";
  throw new PawlError("invalid", `jobs_max: ${why}`, { field: "jobs_max" });
}

function wantedJob(jobId: string, definition: unknown, known: Known, caller: Requester): WantedItem {
  const body = placed(checkedJobBody(definition, checkedJob, known, LONG_AGO_MS), caller);
  if ((body.job_id ?? jobId) !== jobId) throw new PawlError("invalid", "job_id: differs from the item's name", { field: "job_id" });
  if (RELATIVE.test(body.schedule_time ?? "")) throw relative("schedule_time");
  // Read without a clock, words like "in 2 hours" are refused.
  const timeless = body.schedule?.when === undefined ? body : { ...body, schedule: withoutPhrase(body.schedule, {}) };
  const asked = jobSpecOf(timeless, known, LONG_AGO_MS, jobId);
  const spec = scoped(asked, asked.namespace, caller);
  return { text: specText(spec), spec, paused: body.paused };
}

function relative(field: string): PawlError {
  const why = "a relative time would change with every apply; use a date and time, like 2027-01-31T09:00:00Z";
  return new PawlError("unprocessable", `${field}: ${why}`, { field });
}

export function specIn(text: string): JobSpec {
  return specFrom(utf8Bytes(text));
}

/** What makes a job due, in the API's words. The order of upstream jobs means nothing. */
function whenFields({ schedule }: JobSpec): FieldValues {
  if (schedule.kind === "at") return { schedule_time: formatInstant(schedule.atMs) };
  if (schedule.kind !== "after") return {};
  return { depends_on: presentFollowing(schedule).depends_on?.toSorted((a, b) => (a.job_id < b.job_id ? -1 : 1)) };
}

/** Every field of the table, with its default if need be, but not whether the job is paused. */
export function jobFields(spec: JobSpec): FieldValues {
  // Not copied: a plan does this twice for each of 100,000 jobs.
  const fields: Record<string, unknown> = presentMergeable(spec);
  fields["schedule"] ??= undefined;
  fields["job_type"] = spec.class.jobType;
  fields["payload"] = spec.payload ?? undefined;
  return Object.assign(fields, whenFields(spec));
}

export function settingFields(kind: ItemKind, text: string): FieldValues {
  if (kind === "namespace") return { jobs_max: (JSON.parse(text) as { readonly jobs: number }).jobs };
  if (kind === "calendar") {
    const { dates, weekend } = JSON.parse(text) as CalendarFields;
    return { weekend, dates: Object.fromEntries(dates.map(({ date, name }) => [date, name ?? "day off"])) };
  }
  const { weight, maxConcurrent, rate } = JSON.parse(text) as QueueSettings;
  const limit = rate && { count: rate.count, per: formatDuration(rate.perMs), burst: rate.burst };
  return { weight, max_concurrent: maxConcurrent, rate_limit: limit };
}
