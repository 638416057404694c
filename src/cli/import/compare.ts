// Compares an imported job with the existing one field by field, with all defaults filled in.

import { isDeepStrictEqual } from "node:util";
import { isObject } from "../../base/values.ts";
import { placed, scoped } from "../../api/access/new-jobs.ts";
import { submissionOf } from "../../api/job-input/round-trip.ts";
import { parseText } from "../../api/json.ts";
import { checkedJobBody, jobSpecOf } from "../../api/parse.ts";
import { presentJob } from "../../api/present.ts";
import { newJob } from "../../api/schemas.ts";
import { bodyCheck } from "../../api/validation.ts";
import { definitionOf } from "../../protocol/definition.ts";
import type { Job, NewJob } from "../../client/index.ts";
import { allFields, groupNames, type FieldValues } from "../../definition/table.ts";
import { everything, type Rights } from "../../jobs/access.ts";

/** Mutually exclusive schedule kinds: setting one replaces the others. */
const kindNames: ReadonlySet<string> = new Set(["cron", "every", "rrule", "at", "any_of", "at_boot"]);
const checkJob = bodyCheck(newJob, "the job", submissionOf);

/** Parses and validates a job offline, filling in the server's defaults. `rights` determines the default namespace. */
export function normalizeJob(text: string, nowMs: number, rights: Rights = everything): NewJob {
  const value = parseText(text, "the job");
  // The cast is safe, because jobTypes is called only after job_type has been validated.
  const known = { jobTypes: () => [(value as NewJob).job_type], validatePayload: () => undefined };
  const given = placed(checkedJobBody(value, checkJob, known, nowMs), { rights });
  const parsed = jobSpecOf(given, known, nowMs);
  const spec = scoped(parsed, parsed.namespace, { rights });
  const view = { jobId: given.job_id ?? "", spec, status: "scheduled", uid: 0, createdAtMs: 0, revision: 0, runningCount: 0 } as const;
  const whole = JSON.parse(JSON.stringify({ ...emptyFields(given), ...definitionOf(presentJob(view)) })) as NewJob;
  if (given.job_id === undefined) delete whole.job_id;
  // Include `paused` only if the file sets it, so that an import doesn't resume a job that was paused by hand.
  return given.paused === undefined ? whole : { ...whole, paused: given.paused };
}

/** Returns the optional fields that are explicitly set to an empty value, which the server leaves out of its responses. */
function emptyFields(body: FieldValues): FieldValues {
  const fields = allFields.filter(({ name, optional, omitted }) => optional && body[name] === omitted);
  return Object.fromEntries(fields.map(({ name, omitted }) => [name, omitted]));
}

/** Returns the names of the fields that differ, including those that only the existing job has. */
export function differences(wanted: NewJob, existing: Job): (keyof NewJob)[] {
  const current: Readonly<Record<string, unknown>> = {
    ...emptyFields(wanted),
    ...existing,
    paused: existing.status === "paused",
    schedule_time: existing.schedule === null ? existing.schedule_time : undefined,
  };
  const own: FieldValues = definitionOf({ ...existing, status: "scheduled", running: 0 }) ?? {};
  const dropped = allFields.filter(({ name, optional }) => optional && name in own && !(name in wanted)).map(({ name }) => name);
  const names = [...Object.keys(wanted), ...dropped] as (keyof NewJob)[];
  return names.filter((name) => !isDeepStrictEqual(wanted[name], current[name]));
}

/** Builds an update value that replaces the field exactly. The server merges objects, so removed parts are set to null. */
export function replacementFor(name: keyof NewJob, wanted: NewJob, existing: Job): unknown {
  const isMerged = name === "schedule" || name === "alert" || (groupNames as readonly string[]).includes(name);
  return isMerged ? withNulls(wanted[name], (existing as FieldValues)[name]) : (wanted[name] ?? null);
}

function withNulls(wanted: unknown, current: unknown): unknown {
  if (!isObject(wanted) || !isObject(current)) return wanted ?? null;
  const names = Object.keys({ ...current, ...wanted }).filter((name) => name in wanted || !kindNames.has(name));
  // Recurse only into an alert's `match`, the one nested object that the server merges.
  return Object.fromEntries(names.map((name) => [name, withNulls(wanted[name], name === "match" ? current[name] : undefined)]));
}
