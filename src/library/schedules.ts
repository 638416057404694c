// Implements `setSchedules`: builds each job as `set` would, and sends the whole list in one request.

import { derivedId } from "../base/derived-ids.ts";
import { advice, isObject } from "../base/values.ts";
import { scheduleSetCalls } from "../client/apply.ts";
import type { ScheduleSetBody } from "../protocol/apply.ts";
import { checkNames, invalid } from "./errors.ts";
import { checkDefinition, jobFields, SETTINGS } from "./fields.ts";
import { keyText } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import { storedPayload } from "./payload.ts";
import { isRecurring, SCHEDULE_OPTIONS, type WireFields } from "./schedule-fields.ts";
import type { Schedule, ScheduleChanges, SetSchedulesOptions } from "./schedule-types.ts";
import type { OrderedCalls } from "./ordering.ts";
import { queueIn } from "./queue-names.ts";

const FIELDS = ["job", "payload", "key", ...SCHEDULE_OPTIONS.filter((name) => name !== "at"), ...SETTINGS];

export function setSchedules(
  link: ClusterLink,
  ordered: OrderedCalls,
  name: string,
  schedules: readonly Schedule[],
  options: SetSchedulesOptions,
): Promise<ScheduleChanges> {
  const preparing = prepareSchedules(link, name, schedules, options);
  // No job's id has a space.
  return ordered.add("other", Promise.resolve(`set ${String(name)}`), preparing, (body) => sendSchedules(link, body));
}

async function prepareSchedules(
  link: ClusterLink,
  name: string,
  schedules: readonly Schedule[],
  options: SetSchedulesOptions,
): Promise<ScheduleSetBody> {
  checkNames(options, ["version"]);
  const { version = 0 } = options;
  if (typeof name !== "string") throw invalid("name", 'expected the name of the set, like "system"');
  if (!isWholeNumber(version)) throw invalid("version", "expected a whole number, such as the time of the deployment");
  if (!Array.isArray(schedules)) throw invalid("schedules", "expected a list, like [{ job, cron }]");
  const jobs = await Promise.all(schedules.map((schedule: Schedule, at) => prepareSchedule(link, name, schedule, `schedules.${at}`)));
  const twice = jobs.findIndex(({ job_id: id }, at) => jobs.findIndex((other) => other["job_id"] === id) < at);
  if (twice >= 0) throw invalid(`schedules.${twice}.key`, "an earlier schedule has this type and key; give each a key of its own");
  return { name, namespace: await link.namespace(), version, jobs };
}

function isWholeNumber(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

async function prepareSchedule(link: ClusterLink, name: string, schedule: Schedule, field: string): Promise<WireFields> {
  if (!isObject(schedule)) throw invalid(field, "expected an object like { job, cron }");
  checkNames(schedule, FIELDS, field);
  const { job, payload: given, ...options } = schedule;
  checkDefinition(job, `${field}.job`);
  if (!isRecurring(options)) throw invalid(field, "needs `cron` or `every`, or else `rrule`, `when` or `anyOf`");
  const key = keyText("key" in options ? options.key : name);
  const fields = jobFields(link, job, { ...options, key });
  const payload = await storedPayload(job, given, `${field}.payload`);
  const namespace = await link.namespace();
  return { ...fields, queue: queueIn(namespace, fields["queue"]), payload, job_id: await derivedId(namespace, job.type, key) };
}

async function sendSchedules(link: ClusterLink, body: ScheduleSetBody): Promise<ScheduleChanges> {
  const changes = await scheduleSetCalls((call) => link.json(call)).set(body);
  if (changes.status === "outdated") {
    const problem = `the schedules "${body.name}" weren't changed, because their version is ${changes.version}, above ${body.version}`;
    link.options.warn(
      `${problem}. After a rollback, run ${advice`schedule reset ${body.name} --namespace ${body.namespace ?? "default"}`}, and restart`,
    );
  }
  return changes;
}
