// Owns: the shapes of what callers send and get, as JSON Schema: the one source for checking input, for the types of the
// handlers and for the OpenAPI document. Rules that need more than one field are in parse.ts.
// (A9) Every object that a caller sends is closed: a field that nothing would read is refused by name, not ignored.

import Type from "typebox";
import type { Static, TOptional, TProperties, TSchema, TUnsafe } from "typebox";
import { NAMESPACE, QUEUE_NAME } from "../definition/fields.ts";
import { QUEUE } from "../definition/queues.ts";
import { alertEvents, countingEnds } from "../definition/spec.ts";
import { bulkActions } from "../jobs/operations/table.ts";
import { limits } from "../limits.ts";
import { holidayPolicies, weekdayNames } from "../schedule/holidays.ts";
import { changeableShapes, duration, LABEL_KEY_CHARS, labelsUpTo, newShapes, shapeOf } from "./job-input/field-schemas.ts";
import { BACKUP_JOB, SYSTEM_NAMESPACE } from "../definition/backup-job.ts";
import { jobSorts, runSorts } from "../jobs/views/filters.ts";
import { consistency, unlisted } from "../protocol/schema-parts.ts";
import { HOOK_ID_SUFFIX } from "../base/abilities.ts";
import { waitKinds } from "../definition/actions.ts";
import { countedStatuses } from "../jobs/places.ts";
import { ifExistsModes } from "../jobs/bulk.ts";

const JOB_ID_CHARS = "[A-Za-z0-9._:-]{1,128}";
const JOB_ID = `^(?!\\.{1,2}$)${JOB_ID_CHARS}$`;

/** Fields of the job model that this version does not have: refused as such (422), so that nobody believes they work. */
export const laterFields: ReadonlySet<string> = new Set();
/** Fields that others have, or earlier releases had, for what is done in another way here. */
export const otherWays: Readonly<Record<string, string>> = {
  notify: "jobs don't have their own notifications; create an alert that matches them with `pawl alert add --on failed`",
  large_values: "no longer exists, because every job has the larger limits; remove it",
  overrun_types: "no longer exists, because Pawl waits for every handler after a timeout; remove it",
};

const closed = { additionalProperties: false } as const;

function input<T extends TProperties>(properties: T) {
  return Type.Object(properties, closed);
}

function optional<T extends TSchema>(schema: T) {
  return Type.Optional(schema);
}

const instant = Type.String({ maxLength: 64, description: "an RFC 3339 timestamp, like 2026-11-21T09:30:00Z" });

export const jobId = Type.String({ pattern: JOB_ID, description: "1 to 128 letters, digits, . _ : or - (hash any other text)" });
/** Where a job is named that exists: its id may be that of a copy for one node, like logrotate@web1, a hook or the backup job. */
const ANY_JOB_CHARS = `(?:${JOB_ID_CHARS}(?:@[A-Za-z0-9._-]{0,63}|${HOOK_ID_SUFFIX})?|${BACKUP_JOB})`;
const ANY_JOB = `^(?!\\.{1,2}$)${ANY_JOB_CHARS}$`;
const anyJobId = Type.String({ pattern: ANY_JOB, description: "1 to 128 letters, digits, . _ : or - (plus @NODE for a copy)" });
export const isJobId = (value: string): boolean => new RegExp(ANY_JOB).test(value);

const jobType = Type.String({ minLength: 1, maxLength: 64 });

const dst = input({
  gap: optional(Type.Enum(["run_at_gap_end", "skip"])),
  overlap: optional(Type.Enum(["first", "second", "both"])),
});

const ANCHOR = "Where an interval starts: a timestamp, or with a timezone the first local time, like 2026-01-05T09:00";
const ruleFields = {
  cron: optional(Type.String({ maxLength: limits.cronMaxChars })),
  timezone: optional(Type.String({ maxLength: 64, description: "An IANA name. Default: UTC. With one, intervals must be whole days" })),
  dst: optional(dst),
  every: optional(duration),
  anchor: optional(Type.String({ maxLength: 64, description: ANCHOR })),
};
const rule = Type.Object(ruleFields, { ...closed, description: "Either cron or every" });
export type RuleBody = Static<typeof rule>;

const SEVERAL = `Combines up to ${limits.schedulesPerJobMax} schedules. A time that several of them share runs once`;
const JITTER = "Delays every run by the same amount, up to this duration. The amount is derived from the job id";
const RUNS = "The job finishes after this many scheduled executions. Missed, skipped and manually triggered ones don't count";
const calendarUse = Type.Object(
  {
    name: Type.String({ pattern: QUEUE_NAME, description: "1 to 63 letters, digits, . _ or -" }),
    on_holiday: optional(Type.Enum([...holidayPolicies], { description: "Skip the run (default), or move it to the nearest working day" })),
  },
  { ...closed, description: "Nothing is due on the calendar's days off" },
);
const PHRASE = 'The schedule in English, like "weekdays at 9:30" or "in 2 hours". It is stored and returned as cron, every, at or any_of';
const rrule = Type.Unsafe<string | readonly string[]>({
  type: ["string", "array"], items: { type: "string" }, maxLength: limits.rruleMaxChars, maxItems: 2 * limits.rruleDatesMax + 2,
  description: "The DTSTART, RRULE, EXDATE and RDATE lines of RFC 5545, as a list or one text. It is returned as a list, in local time",
});
const AS_OF = "With rrule or before: when the job was set, if that was earlier. The runs that were due since then still count";
const scheduleFields = {
  ...ruleFields,
  when: optional(Type.String({ maxLength: limits.phraseMaxChars, description: PHRASE })),
  after_end: optional(Type.Boolean({ description: "With every: the interval counts from the end of each run" })),
  rrule: optional(rrule),
  before: optional(Type.String({ maxLength: 64, description: "Runs the job this long ahead of each event. Days are calendar days" })),
  any_of: optional(Type.Unsafe<readonly RuleBody[]>(Type.Array(rule, { minItems: 1, description: SEVERAL }))),
  start_at: optional(Type.String({ maxLength: 64, description: "A timestamp, or a local time with a timezone. Nothing is due before it" })),
  end_at: optional(Type.String({ maxLength: 64, description: "Like start_at. Nothing is due after it, and the job then finishes" })),
  jitter: optional(Type.String({ maxLength: 64, description: JITTER })),
  max_executions: optional(Type.Integer({ minimum: 1, maximum: limits.runsMax, description: RUNS })),
  calendar: optional(calendarUse),
};

export const schedule = Type.Object(
  {
    ...scheduleFields, at: optional(instant), at_boot: optional(Type.Boolean({ description: "Once for each boot of each node" })),
    as_of: optional(Type.String({ maxLength: 64, description: AS_OF })),
  },
  { ...closed, description: "Exactly one of cron, every, rrule, at, any_of, at_boot and when" },
);
export type ScheduleBody = Static<typeof schedule>;

export const isPlainName = (value: string): boolean => new RegExp(QUEUE_NAME).test(value);
export const isQueueName = (value: string): boolean => new RegExp(QUEUE).test(value);
const queueName = shapeOf("queue");
const concurrent = shapeOf("max_concurrent");
const labels = shapeOf("labels");

export const isNamespace = (value: string): boolean => new RegExp(NAMESPACE).test(value);
const namespace = shapeOf("namespace");

export const dependsOn = Type.Array(
  input({ job_id: anyJobId, on: optional(Type.Enum([...countingEnds])) }),
  { minItems: 1, maxItems: limits.upstreamsMax, description: "The jobs that it runs after, instead of on a schedule" },
);
export type DependsOnBody = Static<typeof dependsOn>;

const JOB_PATTERN = { pattern: "^[A-Za-z0-9._:*@~-]{1,192}$", description: "a job id in which * matches anything, like etl-*" };
const eventsOf = Type.Array(Type.Enum([...alertEvents]), { minItems: 1, maxItems: alertEvents.length, description: "What to report" });
export const alert = Type.Object(
  {
    on: eventsOf,
    after: optional(Type.String({ maxLength: 64, description: "How late a run can be before it is overdue, like PT30M" })),
    match: optional(input({
      namespace: optional(namespace), job_id: optional(Type.String(JOB_PATTERN)), labels: optional(labels),
      job_type: optional(Type.String({ minLength: 1, maxLength: 80, description: "Jobs of this type, and their hooks" })),
      skip_children: optional(Type.Boolean({ description: "Leaves out children, because their workflow is told how they end" })),
    })),
    at_most_every: optional(Type.String({ maxLength: 64, description: "Events within this time share one message. Default: PT5M" })),
  },
  { ...closed, description: "Makes the job an alert, which reports on other jobs instead of running on a schedule" },
);
export type AlertBody = Static<typeof alert>;

const definition = {
  schedule_time: optional(instant),
  schedule: optional(schedule),
  depends_on: optional(dependsOn),
  alert: optional(alert),
  // These two are named only because the payload follows them in the OpenAPI document.
  keep_result: newShapes.keep_result,
  priority: newShapes.priority,
  payload: optional(Type.Unknown()),
};

export const newJob = input({ job_id: optional(jobId), job_type: jobType, ...definition, ...newShapes });
export type NewJobBody = Static<typeof newJob>;

/** Fields of a change: an object may name some of its fields, and null takes back what was set. Labels are the caller's own, and whole. */
type Changing<T> = T extends readonly unknown[] ? T : T extends object ? { [Name in keyof T]?: Changing<T[Name]> | null } : T;

type ChangingAll<T extends TProperties> = { [Name in keyof T]: TOptional<TUnsafe<Changing<Static<T[Name]>> | null>> };

function changingAll<T extends TProperties>(properties: T): ChangingAll<T> {
  return Object.fromEntries(Object.entries(properties).map(([name, schema]) => [name, optional(changing(schema))])) as ChangingAll<T>;
}

function changing(schema: TSchema): TSchema {
  const { type, enum: words, properties, required: _, ...rest } = schema as {
    type?: string; enum?: readonly string[]; properties?: TProperties; required?: unknown;
  };
  return Type.Unsafe({
    ...rest,
    ...(type === undefined ? {} : { type: [type, "null"] }),
    ...(words === undefined ? {} : { enum: [...words, null] }),
    ...(properties === undefined ? {} : { properties: changingAll(properties) }),
  });
}

const REVISION_MAX = 0xffffffff;
const inputs = shapeOf("inputs");
const { labels: _, inputs: __, ...changeable } = { ...definition, ...changeableShapes };
export const jobChange = input({
  job_id: optional(anyJobId),
  revision: optional(Type.Integer({ minimum: 1, maximum: REVISION_MAX, description: "Only if the job still has this revision" })),
  job_type: optional(jobType),
  ...changingAll(changeable),
  labels: optional(Type.Unsafe<Static<typeof labels> | null>({ ...labels, type: ["object", "null"] })),
  inputs: optional(Type.Unsafe<Static<typeof inputs> | null>({ ...inputs, type: ["object", "null"] })),
});
export type JobChangeBody = Static<typeof jobChange>;

const BURST = "Extra starts allowed after an idle period. Default: 0";
const rate = input({
  count: optional(Type.Integer({ minimum: 1, maximum: limits.liveExecutionsMax, description: "Starts allowed per period" })),
  per: optional(Type.String({ maxLength: 64, description: "The period. Default: PT1M" })),
  burst: optional(Type.Integer({ minimum: 0, maximum: limits.liveExecutionsMax, description: BURST })),
});
const quota = (maximum: number, description: string) =>
  optional(Type.Union([Type.Integer({ minimum: 0, maximum }), Type.Null()], { description }));
export const namespaceChange = input({
  jobs_max: quota(limits.jobsGrownMax, "The limit on unfinished jobs"),
  step_runs: quota(Number.MAX_SAFE_INTEGER, "The limit on unfinished runs with steps, including sleeping ones"),
  step_bytes: quota(Number.MAX_SAFE_INTEGER, "The limit on the bytes of step values, including those of dead letters"),
  ...changingAll({ keep: newShapes.keep }),
});
export type NamespaceChangeBody = Static<typeof namespaceChange>;
export const queueChange = input(changingAll({
  weight: optional(Type.Integer({ minimum: 1, maximum: 100, description: "Its share of starts while other queues are waiting too" })),
  max_concurrent: optional(concurrent),
  rate_limit: optional(rate),
  fair: optional(Type.Boolean({ description: "Whether concurrency keys take turns within each priority" })),
}));
export const queueChangeQuery = input({
  namespace: optional(Type.String({ pattern: NAMESPACE, description: "Act as this namespace, which owns the queue, not as an operator" })),
});
export type QueueChangeBody = Static<typeof queueChange>;
export const halting = input({
  reason: optional(Type.String({ maxLength: limits.descriptionMaxChars, description: "The reason, shown to other users" })),
});

export const preview = input({
  schedules: Type.Array(
    input({
      ...scheduleFields,
      after: optional(instant),
      count: optional(Type.Integer({ minimum: 1, maximum: limits.previewCountMax })),
      job_id: optional(Type.String({ pattern: ANY_JOB, description: "a job id, which determines each H and the jitter" })),
    }),
    { minItems: 1, maxItems: limits.previewSchedulesMax },
  ),
});
export type PreviewBody = Static<typeof preview>;
export type PreviewItem = PreviewBody["schedules"][number];

/** More lines than any list has. */
const LINES_MAX = 1_000_000_000_000;
const restart = optional(Type.Boolean({ description: "Cancels a one-off job's runs first. A workflow that has begun needs this" }));
const keepSignals = optional(Type.Boolean({ description: "With `restart`, false drops the unread signals and the known signal ids" }));
const hold = optional(Type.Boolean({ description: "Start no attempt until the next request for this job that doesn't have hold" }));
const creating = {
  if_exists: optional(Type.Enum([...ifExistsModes], { description: "What to do if the id is taken. A job without a time is due now" })),
  at_latest: optional(Type.String({ maxLength: 32, description: "How long replacements may postpone a one-off job, like 1m" })),
  restart,
  keep_signals: keepSignals,
  declare_type: optional(Type.Boolean({ description: "With if_exists, accept a job type that no worker has offered yet" })),
  hold,
};
export const createQuery = input(creating);
export type CreateQuery = Static<typeof createQuery>;
export const bulkQuery = input({
  ...creating,
  cursor: optional(Type.Integer({ minimum: 0, maximum: LINES_MAX, description: "How many lines of the list come before this body" })),
  results: optional(Type.Enum(["all", "errors"])),
  dry_run: optional(Type.Boolean({ description: "Validate the lines and report the refused ones, without submitting anything" })),
});
export type BulkQuery = Static<typeof bulkQuery>;

export const MEMBER_ID = "^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$";
const HOST_PORT = "(?:\\[[0-9A-Fa-f:.]{2,45}\\]|[A-Za-z0-9.-]{1,253}):[0-9]{1,5}";
export const isMemberId = (value: string): boolean => new RegExp(MEMBER_ID).test(value);

const memberId = Type.String({ pattern: MEMBER_ID, description: "1 to 63 letters, digits, . _ or -" });

export const newMember = input({
  id: memberId,
  peer: Type.String({ pattern: `^${HOST_PORT}$`, description: "host:port for the other nodes" }),
  api: Type.String({ pattern: `^(?:https?://)?${HOST_PORT}/?$`, description: "URL, or host:port, for clients" }),
  role: optional(Type.Enum(["voter", "learner"])),
});

export const growth = input({
  jobs: Type.Integer({ minimum: 1, maximum: limits.jobsGrownMax, description: "The cluster's new job limit" }),
});
export const transfer = input({ to: optional(memberId) });
const force = optional(Type.Boolean({ description: "Proceed even if the cluster would tolerate fewer failures" }));
export const demoteQuery = input({ force });
export const removeQuery = input({
  force: optional(Type.Boolean({
    description: "Proceed even if the cluster would tolerate fewer failures, or lose bodies. It still waits for a copy in progress",
  })),
  revoke: optional(Type.Boolean({ description: "Permanently revoke its current certificates" })),
  grace: optional(Type.String({ maxLength: 64, description: "How long to wait for its runs, which it then stops. At most an hour" })),
});

const executionStatusWords = ["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"] as const;
const executionStatus = Type.Enum([...executionStatusWords, "warned", "retrying", "sleeping", "cancelling"], {
  description: "warned: completed with a warning. retrying and sleeping are part of queued, and cancelling of running",
});
const jobStatus = Type.Enum(["scheduled", "waiting", "paused", ...executionStatusWords, "retrying", "sleeping", "cancelling"]);
const lastStatus = Type.Enum(["completed", "failed", "cancelled", "unknown", "missed", "skipped"], {
  description: "How an unfinished job's last run ended. For finished jobs, use status",
});
const RECENT = `Include this many recent executions of each job. Limits a page to ${limits.recentPageMax} jobs`;
const IDS = `Up to ${limits.listedIdsMax} job ids, separated by commas. Unknown ids are ignored`;
const LABEL = "A label, like team=a. Without =, any value matches";
const LABELS = "Several labels that must all match, like team=a,env=prod. In a value, put a backslash before a comma or a backslash";
export { consistency };

export const readQuery = input({ consistency });
const page = {
  consistency,
  limit: optional(Type.Integer({ minimum: 1, maximum: limits.pageMax })),
  cursor: optional(Type.String({ minLength: 1, maxLength: limits.cursorMaxChars })),
};
const SEARCH = "words in the id, description, owner, a label, the URL or the command (any order, case or accents; no control characters)";
const searchText = { minLength: 1, maxLength: limits.searchMaxChars, pattern: "^[^\\x00-\\x1f]*$" };
const search = optional(Type.String({ ...searchText, description: SEARCH }));
const MATCH = "Like search, and instead of it, but also in the type, the key as it was written, the namespace and the error";
const match = optional(Type.String({ ...searchText, description: MATCH }));
/** A filter may name the backup job's namespace and queue, which no change can. */
const orSystem = (name: "queue" | "namespace", pattern: string): TUnsafe<string> =>
  Type.Unsafe<string>({ ...shapeOf(name), pattern: `${pattern}|^${SYSTEM_NAMESPACE}$` });
const ACTIONS = "Include the actions that the job offers in its current state";
const details = optional(Type.Boolean({ description: `Include \`details\`. Limits a page to ${limits.payloadPageMax} jobs` }));
const receipt = optional(Type.String({ maxLength: 64, description: "From if_exists=replace: selects the run that `details` describe" }));
export const jobQuery = input({ consistency, details, receipt, actions: optional(Type.Boolean({ description: ACTIONS })) });
export const wakeJobQuery = input({ status: optional(Type.Enum([...waitKinds], { description: "End only this kind of wait" })) });
const COUNT = `(${countedStatuses.join("|")})`;
const COUNTED_AS = "The jobs behind counts of /job-types, separated by commas";
const SORT = "`time` is when a job finished, or else was created. A minus reverses the order. Jobs without a next run come last";
export const jobsQuery = input({
  ...page,
  status: optional(jobStatus),
  counted_as: optional(Type.String({ pattern: `^${COUNT}(,${COUNT}){0,${countedStatuses.length}}$`, description: COUNTED_AS })),
  last_status: optional(lastStatus),
  job_type: optional(jobType),
  queue: optional(orSystem("queue", QUEUE)),
  namespace: optional(orSystem("namespace", NAMESPACE)),
  job_ids: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}(,${ANY_JOB_CHARS}){0,${limits.listedIdsMax - 1}}$`, description: IDS })),
  prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "a job id prefix" })),
  label: optional(Type.String({ pattern: `^${LABEL_KEY_CHARS}(=.{0,${limits.labelValueMaxChars}})?$`, description: LABEL })),
  labels: optional(Type.String({ minLength: 1, maxLength: 4_096, description: LABELS })),
  owner: optional(Type.Unsafe<string>({ ...shapeOf("owner"), minLength: 1, description: "The exact owner" })),
  search,
  match,
  start_time: optional(Type.String({ maxLength: 128, description: "A timestamp to start from, or from/to, where either can be empty" })),
  recent: optional(Type.Integer({ minimum: 1, maximum: limits.recentMax, description: RECENT })),
  payload: optional(Type.Boolean({ description: `Include payloads. Limits a page to ${limits.payloadPageMax} jobs` })),
  actions: optional(Type.Boolean({ description: `${ACTIONS}. Limits a page to ${limits.pageDefault} jobs` })),
  details,
  sort: optional(Type.Enum([...jobSorts], { description: SORT })),
});
const byJob = {
  namespace: jobsQuery.properties.namespace, label: jobsQuery.properties.label, labels: jobsQuery.properties.labels, search, match,
};
const span = { from: optional(instant), to: optional(instant) };
const byDuration = optional(Type.Enum([...runSorts], { description: "Only finished executions, by their last attempt. A minus reverses" }));
const ofExecutions = { ...page, status: optional(executionStatus), job_type: optional(jobType), ...span, sort: byDuration };
export const jobExecutionsQuery = input(ofExecutions);
/** `node_id`: what runs there now. `ran_on`: also what ended there. */
export const executionsQuery = input({
  ...ofExecutions, job_id: optional(anyJobId), node_id: optional(memberId), ran_on: optional(memberId), ...byJob,
});
export const occurrencesQuery = input({ consistency, limit: optional(Type.Integer({ minimum: 1, maximum: 100 })), ...span });
const AT = "A timestamp, or a local time like 09:00 (today) or 2026-12-20T09:00. Without seconds, it covers the whole minute";
const ZONE = "The time zone of `at` and of the response. Default: the job's";
export const whyQuery = input({
  consistency,
  at: optional(Type.String({ minLength: 1, maxLength: 64, description: AT })),
  timezone: optional(Type.String({ minLength: 1, maxLength: 64, description: ZONE })),
});
export const deleteQuery = input({
  running: optional(Type.Enum(["leave", "cancel"])),
  dependants: optional(Type.Enum(["cancel"], { description: "Also delete the jobs that run after it" })),
  finished: optional(Type.Enum(["leave"], { description: "Leave a completed job alone, with 404. A job that has begun keeps its id" })),
  final: optional(Type.Boolean({ description: "Keep its id taken, and also cancel it if it has failed, with a workflow's onCancel" })),
  hold,
});
export const eventsQuery = input({ after: optional(Type.String({ maxLength: 64, description: "The id of the last event received" })) });
export const activityQuery = input({ ...span, step_minutes: optional(Type.Integer({ minimum: 1, maximum: 1_440 })) });
export const forecastQuery = input({ ...span, queue: optional(queueName) });
const namesText = optional(Type.String({ maxLength: 4_096, description: "Comma-separated names, up to 4,096 characters" }));
export const demandQuery = input({
  tags: namesText, types: namesText, ahead: optional(duration),
});
export const queuesQuery = input(page);
export const secretsQuery = input({ ...page, namespace: optional(namespace) });
export const secretQuery = input({ consistency, namespace: optional(namespace) });
export const newSecret = input({
  namespace: optional(namespace),
  value: Type.String({ description: `${limits.secretMinBytes} to ${limits.secretMaxBytes} bytes` }),
});
const holiday = input({
  date: Type.String({ pattern: "^[12][0-9]{3}-[0-9]{2}-[0-9]{2}$", description: "Like 2026-12-25" }),
  name: optional(Type.String({ maxLength: limits.holidayNameMaxChars })),
});
export const newCalendar = input({
  dates: optional(Type.Array(holiday, { maxItems: limits.calendarDaysMax, description: "Days off" })),
  weekend: optional(Type.Array(Type.Enum([...weekdayNames]), { maxItems: 7, description: "Days of the week that are days off" })),
});
export type NewCalendarBody = Static<typeof newCalendar>;
export const verifying = input({ fencing_token: Type.String({ pattern: "^[0-9]{1,19}$", description: "the attempt's fencing token" }) });
const FENCING_TOKEN = "the attempt's fencing token (or send the Pawl-Fencing-Token header)";
const reportedToken = optional(Type.String({ pattern: "^[0-9]{1,19}$", description: FENCING_TOKEN }));
export const saving = input({ checkpoint: Type.Unknown({ description: "Any JSON value to resume from" }), fencing_token: reportedToken });
export const beating = input({ fencing_token: reportedToken });
export const noQuery = input({});
export const triggering = input({ inputs: optional(inputs), restart, keep_signals: keepSignals });
export const wakeQuery = input({
  wait: optional(Type.String({ minLength: 1, maxLength: limits.stepNameMaxBytes, description: "Which wait of a workflow to end" })),
});

const ERROR = "Part of the error message (case-insensitive)";
const ofDeadLetters = {
  ...byJob,
  job_type: optional(jobType),
  queue: jobsQuery.properties.queue,
  paused: optional(Type.Boolean({ description: "Only those whose job is paused, or only the others" })),
  child: optional(Type.Boolean({ description: "Only children whose parent was told of the failure, or only the others" })),
  error: optional(Type.String({ minLength: 1, maxLength: 256, description: ERROR })),
  error_like: optional(Type.String({ minLength: 1, description: "A whole error. Selects its group in /dead-letters/errors" })),
  error_pattern: optional(Type.String({ description: "The pattern of a group in /dead-letters/errors?by=type" })),
  prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "a job id prefix" })),
};
const byFailure = optional(Type.Enum(["time", "-time"], { description: "By the time of the failure. A minus puts the newest first" }));
const previewedRedrive = {
  preview: optional(Type.Enum(["by_id", "in_bulk"], { description: "Adds the `refusal` that such a redrive would get" })),
  preview_steps: optional(Type.Enum(["resume", "fresh"], { description: "That redrive's `steps`" })),
  preview_retry: optional(Type.String({ minLength: 1, description: "Its `retry`, with one name per line" })),
  preview_force: optional(Type.Boolean({ description: "Its `force`" })),
};
export const deadLettersQuery = input({ ...page, ...ofDeadLetters, sort: byFailure, ...previewedRedrive });
const BY_TYPE = "Group by job type first, and also mask URLs, addresses and times";
export const errorsQuery = input({ consistency, ...ofDeadLetters, by: optional(Type.Enum(["type"], { description: BY_TYPE })) });
export const jobTypesQuery = input({ consistency, namespace: byJob.namespace, job_type: optional(jobType), queue: ofDeadLetters.queue });
export type DeadLettersQuery = Static<typeof errorsQuery>;
const executionId = Type.String({ minLength: 1, maxLength: 64, description: "The failed execution. Refused if a newer one has failed" });
const STEPS = "Whether a redrive keeps the failed run's steps and their keys. By default it continues the failed run";
const steps = optional(Type.Enum(["resume", "fresh"], { description: STEPS }));
const retrySteps = optional(Type.Array(Type.String({ minLength: 1, maxLength: limits.stepNameMaxBytes }), {
  minItems: 1, maxItems: limits.stepsMax, description: "Resumes, and runs these steps again although their failures are stored",
}));
const forceRedrive = optional(Type.Boolean({ description: "Redrives a workflow although it may have been undone" }));
const redriveChoice = { steps, retry: retrySteps, force: forceRedrive };
export const redrive = input({ execution_id: optional(executionId), ...redriveChoice });
export const executionRedrive = input(redriveChoice);
export const redrives = input({
  jobs: Type.Array(input({ job_id: anyJobId, execution_id: optional(executionId) }), { minItems: 1, maxItems: limits.redrivesMax }),
  ...redriveChoice,
});
export type RedrivesBody = Static<typeof redrives>;
export const asideQuery = input({
  reason: optional(Type.String({ maxLength: limits.descriptionMaxChars, description: "The reason, stored with the execution" })),
  execution_id: optional(executionId),
});
export const muting = input({
  for: Type.Union([Type.String({ maxLength: 64 }), Type.Null()], { description: "How long, like PT1H; null unmutes" }),
});
export const logsQuery = input({
  consistency, follow: optional(Type.Boolean({ description: "Stream the output as server-sent events named output and end" })),
});
/** Of a page that reads its address itself. */
export const anyQuery = Type.Object({});
export const newCode = input({ valid_minutes: optional(Type.Integer({ minimum: 1, maximum: 1_440 })) });

/** The libraries of 0.8.0 send this with every bulk cancel. No filter selects an alert anyway. */
const sentByOlderLibraries = { alerts: optional(Type.Boolean({ enum: [false], ...unlisted })) };
const ROOM = "Jobs per second. Default: as fast as other work allows";
export const newOperation = input({
  action: Type.Enum([...bulkActions], {
    description: "redrive and put_aside select dead letters. wake ends backoffs, or the waits of the status sleeping or scheduled",
  }),
  select: input({
    namespace: optional(namespace),
    labels: optional(labelsUpTo(limits.operationLabelsMax)),
    prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "a job id prefix" })),
    search,
    match,
    last_status: jobsQuery.properties.last_status,
    owner: jobsQuery.properties.owner,
    start_time: jobsQuery.properties.start_time,
    status: optional(jobStatus),
    counted_as: optional(Type.Enum([...countedStatuses], { description: "The jobs behind a count of /job-types" })),
    error: ofDeadLetters.error,
    queue: optional(queueName),
    job_type: optional(jobType),
    paused: optional(Type.Boolean({ description: "true selects only paused jobs, which trigger, wake and redrive otherwise leave out" })),
    recurring: optional(Type.Boolean({ description: "For cancel: false leaves out recurring jobs" })),
    deleted: optional(Type.Boolean({ description: "For cancel: true also stops the attempts that deleted jobs have left running" })),
    ...(sentByOlderLibraries as object),
  }),
  all: optional(Type.Boolean({ description: "Required if `select` is empty" })),
  rate: optional(Type.Integer({ minimum: 1, maximum: limits.operationRateMax, description: ROOM })),
  dry_run: optional(Type.Boolean({ description: "Count the jobs without changing them" })),
  running: optional(Type.Enum(["leave", "cancel"], { description: "For cancel: what happens to running executions" })),
  dependants: optional(Type.Enum(["cancel"], { description: "For cancel: also cancel the jobs that run after them" })),
  final: optional(Type.Boolean({ description: "For cancel: keep the ids taken, and also cancel failed jobs, with a workflow's onCancel" })),
  steps,
  force: forceRedrive,
  reason: optional(Type.String({ maxLength: limits.descriptionMaxChars, description: "For put_aside: stored with each execution" })),
});
export const backfill = input({
  from: instant,
  to: optional(Type.String({ maxLength: 64, description: "Default: now. Can't be in the future" })),
  only: optional(Type.Enum(["missing", "all"], { description: "missing (default): times with no completed or live execution" })),
  max_concurrent: optional(Type.Integer({ minimum: 1, maximum: limits.backfillTimesMax, description: "How many at once. Default: 1" })),
  dry_run: optional(Type.Boolean({ description: "Count the runs without starting them" })),
});
export type BackfillBody = Static<typeof backfill>;
export type NewOperationBody = Static<typeof newOperation>;

export type JobsQuery = Static<typeof jobsQuery>;
export type ExecutionsQuery = Static<typeof executionsQuery>;
