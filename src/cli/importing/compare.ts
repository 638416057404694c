// Owns: whether a job that somebody brings is the one that exists: both as definitions with every default filled in, field by field.

import { isDeepStrictEqual } from "node:util";
import { submissionOf } from "../../api/givenback.ts";
import { parseText } from "../../api/json.ts";
import { jobSpecOf } from "../../api/parse.ts";
import { presentJob } from "../../api/present.ts";
import { newJob } from "../../api/schemas.ts";
import { bodyCheck } from "../../api/validation.ts";
import { definitionOf } from "../../client/definition.ts";
import type { Job, NewJob } from "../../client/index.ts";
import { allFields } from "../../definition/table.ts";
import type { FieldValues } from "../../definition/table.ts";

const checked = bodyCheck(newJob, "the job", submissionOf);

/** The whole definition that the server would make of this text. Throws what it would refuse, but for what only a cluster knows. */
export function wholeJob(text: string, nowMs: number): NewJob {
  const given = checked(parseText(text, "the job"));
  const known = { jobTypes: () => [given.job_type], validatePayload: () => undefined };
  const spec = jobSpecOf(given, known, nowMs);
  const view = { jobId: given.job_id ?? "", spec, status: "scheduled", uid: 0, createdAtMs: 0, revision: 0, runningCount: 0 } as const;
  const whole = JSON.parse(JSON.stringify({ ...emptied(given), ...definitionOf(presentJob(view)) })) as NewJob;
  if (given.job_id === undefined) delete whole.job_id;
  // A job that was paused by hand stays so unless the file says otherwise.
  return given.paused === undefined ? whole : { ...whole, paused: given.paused };
}

/** Optional fields that are named with an empty value. Answers leave these out. */
function emptied(body: FieldValues): FieldValues {
  const fields = allFields.filter(({ name, optional, omitted }) => optional && body[name] === omitted);
  return Object.fromEntries(fields.map(({ name, omitted }) => [name, omitted]));
}

/** The names of the fields in which the job that exists is another one. */
export function differences(wanted: NewJob, existing: Job): (keyof NewJob)[] {
  const present: Readonly<Record<string, unknown>> = {
    ...emptied(wanted),
    ...existing,
    paused: existing.status === "paused",
    schedule_time: existing.schedule === null ? existing.schedule_time : undefined,
  };
  const names = Object.keys(wanted) as (keyof NewJob)[];
  return names.filter((name) => !isDeepStrictEqual(wanted[name], present[name]));
}
