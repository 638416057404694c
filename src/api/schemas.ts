// Owns: the shapes of what callers send and get, as JSON Schema: the one source for checking input, for the types of the
// handlers and for the OpenAPI document. Rules that need more than one field are in parse.ts.
// (A9) Every object that a caller sends is closed: a field that nothing would read is refused by name, not ignored.

import Type from "typebox";
import type { Static, TOptional, TProperties, TSchema, TUnsafe } from "typebox";
import { NAMESPACE, QUEUE_NAME } from "../definition/fields.ts";
import { alertEvents, countingEnds } from "../definition/spec.ts";
import { bulkActions } from "../jobs/tables/operations.ts";
import { limits } from "../limits.ts";
import { holidayPolicies, weekdayNames } from "../schedule/holidays.ts";
import { changeableShapes, duration, LABEL_KEY_CHARS, labelsUpTo, newShapes, shapeOf } from "./fieldshapes.ts";

const JOB_ID_CHARS = "[A-Za-z0-9._:-]{1,128}";
const JOB_ID = `^(?!\\.{1,2}$)${JOB_ID_CHARS}$`;

/** Fields of the job model that this version does not have: refused as such (422), so that nobody believes they work. */
export const laterFields: ReadonlySet<string> = new Set();
/** Fields that others have for what is done in another way here. */
export const otherWays: Readonly<Record<string, string>> = {
  notify: "a job does not say itself whom to tell; make an alert, which tells of all jobs that it matches: `pawl alert add --on failed`",
};

const closed = { additionalProperties: false } as const;

function input<T extends TProperties>(properties: T) {
  return Type.Object(properties, closed);
}

function optional<T extends TSchema>(schema: T) {
  return Type.Optional(schema);
}

const instant = Type.String({ maxLength: 64, description: "RFC 3339 instant, like 2026-11-21T09:30:00Z" });

export const jobId = Type.String({ pattern: JOB_ID, description: "1 to 128 of letters, digits, . _ : -" });
/** Where a job is named that exists: its id may be that of a copy for one node, like logrotate@web1. */
const ANY_JOB_CHARS = `${JOB_ID_CHARS}(?:@[A-Za-z0-9._-]{0,63})?`;
const ANY_JOB = `^(?!\\.{1,2}$)${ANY_JOB_CHARS}$`;
const anyJobId = Type.String({ pattern: ANY_JOB, description: "1 to 128 of letters, digits, . _ : -; for a copy, also @ and its node" });
export const isJobId = (value: string): boolean => new RegExp(ANY_JOB).test(value);

const jobType = Type.String({ minLength: 1, maxLength: 64 });

const dst = input({
  gap: optional(Type.Enum(["run_at_gap_end", "skip"])),
  overlap: optional(Type.Enum(["first", "second", "both"])),
});

const ANCHOR = "From when an interval is counted: an instant, or with a timezone the first local time, like 2026-01-05T09:00";
const ruleFields = {
  cron: optional(Type.String({ maxLength: limits.cronMaxChars })),
  timezone: optional(Type.String({ maxLength: 64, description: "IANA name; UTC when absent. Intervals with one are whole days" })),
  dst: optional(dst),
  every: optional(duration),
  anchor: optional(Type.String({ maxLength: 64, description: ANCHOR })),
};
const rule = Type.Object(ruleFields, { ...closed, description: "Either cron or every" });
export type RuleBody = Static<typeof rule>;

const SEVERAL = `Up to ${limits.schedulesPerJobMax} schedules together; an instant that several of them name is one due time`;
const JITTER = "The job is always due the same time later, up to this; which, is decided by its id";
const RUNS = "So many executions the schedule makes, then the job ends; what was missed or skipped, or started by hand, is not counted";
const calendarUse = Type.Object(
  {
    name: Type.String({ pattern: QUEUE_NAME, description: "1 to 63 of letters, digits, . _ -" }),
    on_holiday: optional(Type.Enum([...holidayPolicies], { description: "Else on the nearest working day; `skip` when absent" })),
  },
  { ...closed, description: "On its days off nothing is due" },
);
const PHRASE = 'The schedule in English, like "weekdays at 9:30" or "in 2 hours". It is stored and returned as cron, every, at or any_of';
const scheduleFields = {
  ...ruleFields,
  when: optional(Type.String({ maxLength: limits.phraseMaxChars, description: PHRASE })),
  after_end: optional(Type.Boolean({ description: "With every: the interval counts from the end of each run" })),
  any_of: optional(Type.Unsafe<readonly RuleBody[]>(Type.Array(rule, { minItems: 1, description: SEVERAL }))),
  start_at: optional(Type.String({ maxLength: 64, description: "An instant, or with a timezone a local time; nothing is due before it" })),
  end_at: optional(Type.String({ maxLength: 64, description: "The same; nothing is due after it, and then the job ends" })),
  jitter: optional(Type.String({ maxLength: 64, description: JITTER })),
  max_executions: optional(Type.Integer({ minimum: 1, maximum: limits.runsMax, description: RUNS })),
  calendar: optional(calendarUse),
};

export const schedule = Type.Object(
  { ...scheduleFields, at: optional(instant), at_boot: optional(Type.Boolean({ description: "Once for each boot of each node" })) },
  { ...closed, description: "Exactly one of cron, every, at, any_of, at_boot and when" },
);
export type ScheduleBody = Static<typeof schedule>;

export const isQueueName = (value: string): boolean => new RegExp(QUEUE_NAME).test(value);
const queueName = shapeOf("queue");
const concurrent = shapeOf("max_concurrent");
const labels = shapeOf("labels");

export const isNamespace = (value: string): boolean => new RegExp(NAMESPACE).test(value);
const namespace = shapeOf("namespace");

export const dependsOn = Type.Array(
  input({ job_id: anyJobId, on: optional(Type.Enum([...countingEnds])) }),
  { minItems: 1, maxItems: limits.upstreamsMax, description: "Jobs that it runs after, in place of a schedule" },
);
export type DependsOnBody = Static<typeof dependsOn>;

const JOB_PATTERN = { pattern: "^[A-Za-z0-9._:*@-]{1,192}$", description: "a job id in which * stands for any text, like etl-*" };
const eventsOf = Type.Array(Type.Enum([...alertEvents]), { minItems: 1, maxItems: alertEvents.length, description: "Of what it tells" });
export const alert = Type.Object(
  {
    on: eventsOf,
    after: optional(Type.String({ maxLength: 64, description: "How long after its due time a job is overdue, like PT30M" })),
    match: optional(input({ namespace: optional(namespace), job_id: optional(Type.String(JOB_PATTERN)), labels: optional(labels) })),
    at_most_every: optional(Type.String({ maxLength: 64, description: "What happens within this time is told together; PT5M" })),
  },
  { ...closed, description: "Makes the job tell of others, in place of a schedule" },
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
  revision: optional(Type.Integer({ minimum: 1, maximum: REVISION_MAX, description: "Only if the job still has this one" })),
  job_type: optional(jobType),
  ...changingAll(changeable),
  labels: optional(Type.Unsafe<Static<typeof labels> | null>({ ...labels, type: ["object", "null"] })),
  inputs: optional(Type.Unsafe<Static<typeof inputs> | null>({ ...inputs, type: ["object", "null"] })),
});
export type JobChangeBody = Static<typeof jobChange>;

const BURST = "How many more after a pause; 0 when absent";
const rate = input({
  count: optional(Type.Integer({ minimum: 1, maximum: limits.liveExecutionsMax, description: "How many may start" })),
  per: optional(Type.String({ maxLength: 64, description: "in this time, like PT1M; the default" })),
  burst: optional(Type.Integer({ minimum: 0, maximum: limits.liveExecutionsMax, description: BURST })),
});
export const namespaceChange = input({
  jobs_max: Type.Union([Type.Integer({ minimum: 0, maximum: limits.jobsGrownMax }), Type.Null()], {
    description: "Jobs that have not ended",
  }),
});
export const queueChange = input(changingAll({
  weight: optional(Type.Integer({ minimum: 1, maximum: 100, description: "Its share of the starts while other queues have some too" })),
  max_concurrent: optional(concurrent),
  rate_limit: optional(rate),
}));
export type QueueChangeBody = Static<typeof queueChange>;
export const halting = input({
  reason: optional(Type.String({ maxLength: limits.descriptionMaxChars, description: "For those who ask why" })),
});

export const preview = input({
  schedules: Type.Array(
    input({
      ...scheduleFields,
      after: optional(instant),
      count: optional(Type.Integer({ minimum: 1, maximum: limits.previewCountMax })),
      job_id: optional(Type.String({ pattern: ANY_JOB, description: "a job id, which decides each H and the jitter" })),
    }),
    { minItems: 1, maxItems: limits.previewSchedulesMax },
  ),
});
export type PreviewBody = Static<typeof preview>;
export type PreviewItem = PreviewBody["schedules"][number];

/** More lines than any list has. */
const LINES_MAX = 1_000_000_000_000;
export const bulkQuery = input({
  cursor: optional(Type.Integer({ minimum: 0, maximum: LINES_MAX, description: "Lines of the list that lie before the body" })),
  results: optional(Type.Enum(["all", "errors"])),
  dry_run: optional(Type.Boolean({ description: "Only checks the lines: nothing is submitted, and the refused ones are told" })),
});
export type BulkQuery = Static<typeof bulkQuery>;

export const MEMBER_ID = "^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$";
const HOST_PORT = "(?:\\[[0-9A-Fa-f:.]{2,45}\\]|[A-Za-z0-9.-]{1,253}):[0-9]{1,5}";
export const isMemberId = (value: string): boolean => new RegExp(MEMBER_ID).test(value);

const memberId = Type.String({ pattern: MEMBER_ID, description: "1 to 63 of letters, digits, . _ -" });

export const newMember = input({
  id: memberId,
  peer: Type.String({ pattern: `^${HOST_PORT}$`, description: "host:port for the other nodes" }),
  api: Type.String({ pattern: `^(?:https?://)?${HOST_PORT}/?$`, description: "URL, or host:port, for clients" }),
  role: optional(Type.Enum(["voter", "learner"])),
});

export const growth = input({
  jobs: Type.Integer({ minimum: 1, maximum: limits.jobsGrownMax, description: "How many jobs the cluster may have from now on" }),
});
export const transfer = input({ to: optional(memberId) });
const force = optional(Type.Boolean({ description: "Also when the cluster bears fewer losses without it" }));
export const demoteQuery = input({ force });
export const removeQuery = input({
  force, revoke: optional(Type.Boolean({ description: "Refuse the certificates that it has, for good" })),
});

const executionStatusWords = ["queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"] as const;
const executionStatus = Type.Enum([...executionStatusWords, "warned"], { description: "warned: those that completed with a warning" });
const jobStatus = Type.Enum(["scheduled", "waiting", "paused", ...executionStatusWords]);
const lastStatus = Type.Enum(["completed", "failed", "cancelled", "unknown", "missed", "skipped"], {
  description: "How the newest run of a job ended that has not ended itself; what became of one that has is its status",
});
const RECENT = `With so many of their newest executions, at most ${limits.recentPageMax} jobs on a page`;
const IDS = `Ids of jobs with commas between them, at most ${limits.listedIdsMax}: only those of them that there are`;
const LABEL = "A label, like team=a; without = whatever it says";
export const consistency = optional(Type.Enum(["linearizable", "stale"]));

export const readQuery = input({ consistency });
const page = {
  consistency,
  limit: optional(Type.Integer({ minimum: 1, maximum: limits.pageMax })),
  cursor: optional(Type.String({ minLength: 1, maxLength: limits.cursorMaxChars })),
};
const SEARCH = "a part of the id, description, owner, a label, the URL or the command, without control characters; case is ignored";
const searchText = { minLength: 1, maxLength: limits.searchMaxChars, pattern: "^[^\\x00-\\x1f]*$" };
const search = optional(Type.String({ ...searchText, description: SEARCH }));
export const jobsQuery = input({
  ...page,
  status: optional(jobStatus),
  last_status: optional(lastStatus),
  job_type: optional(jobType),
  queue: optional(queueName),
  namespace: optional(namespace),
  job_ids: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}(,${ANY_JOB_CHARS}){0,${limits.listedIdsMax - 1}}$`, description: IDS })),
  prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "What job ids begin with" })),
  label: optional(Type.String({ pattern: `^${LABEL_KEY_CHARS}(=.{0,${limits.labelValueMaxChars}})?$`, description: LABEL })),
  owner: optional(Type.Unsafe<string>({ ...shapeOf("owner"), minLength: 1, description: "Their owner, exactly" })),
  search,
  start_time: optional(Type.String({ maxLength: 128, description: "An instant: from it on; or from/to, either of which may be empty" })),
  recent: optional(Type.Integer({ minimum: 1, maximum: limits.recentMax, description: RECENT })),
  payload: optional(Type.Boolean({ description: `With their payloads, at most ${limits.payloadPageMax} on a page` })),
});
const span = { from: optional(instant), to: optional(instant) };
const ofExecutions = { ...page, status: optional(executionStatus), job_type: optional(jobType), ...span };
export const jobExecutionsQuery = input(ofExecutions);
/** `node_id`: what runs there now. */
export const executionsQuery = input({ ...ofExecutions, job_id: optional(anyJobId), node_id: optional(memberId) });
export const occurrencesQuery = input({ consistency, limit: optional(Type.Integer({ minimum: 1, maximum: 100 })), ...span });
const AT = "An instant, or what the clocks of the zone show: 09:00 is today's, 2026-12-20T09:00 of that day. A minute is meant as a whole";
const ZONE = "Whose clocks `at` and the answer go by; the job's own when absent";
export const whyQuery = input({
  consistency,
  at: optional(Type.String({ minLength: 1, maxLength: 64, description: AT })),
  timezone: optional(Type.String({ minLength: 1, maxLength: 64, description: ZONE })),
});
export const deleteQuery = input({
  running: optional(Type.Enum(["leave", "cancel"])),
  dependants: optional(Type.Enum(["cancel"], { description: "Deletes those that run after it, too" })),
});
export const eventsQuery = input({ after: optional(Type.String({ maxLength: 64, description: "Id of the last event seen" })) });
export const activityQuery = input({ ...span, step_minutes: optional(Type.Integer({ minimum: 1, maximum: 1_440 })) });
export const forecastQuery = input({ ...span, queue: optional(queueName) });
const namesText = optional(Type.String({ maxLength: 4_096, description: "Names, comma separated, at most 4,096 characters" }));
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
  weekend: optional(Type.Array(Type.Enum([...weekdayNames]), { maxItems: 7, description: "Days of each week that are days off" })),
});
export type NewCalendarBody = Static<typeof newCalendar>;
export const verifying = input({ fencing_token: Type.String({ pattern: "^[0-9]{1,19}$", description: "That came with the work" }) });
const FENCING_TOKEN = "That came with the work; the header Pawl-Fencing-Token does as well";
const reportedToken = optional(Type.String({ pattern: "^[0-9]{1,19}$", description: FENCING_TOKEN }));
export const saving = input({ checkpoint: Type.Unknown({ description: "Where to go on: any JSON value" }), fencing_token: reportedToken });
export const beating = input({ fencing_token: reportedToken });
export const noQuery = input({});
export const triggering = input({ inputs: optional(inputs) });

const ERROR = "A part of the error's text, in any case";
const ofDeadLetters = {
  namespace: optional(namespace),
  error: optional(Type.String({ minLength: 1, maxLength: 256, description: ERROR })),
  prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "What job ids begin with" })),
};
export const deadLettersQuery = input({ ...page, ...ofDeadLetters });
export const errorsQuery = input({ consistency, ...ofDeadLetters });
export type DeadLettersQuery = Static<typeof errorsQuery>;
const executionId = Type.String({ minLength: 1, maxLength: 64, description: "The execution that failed: refused when a newer one has" });
export const redrive = input({ execution_id: optional(executionId) });
export const redrives = input({
  jobs: Type.Array(input({ job_id: anyJobId, execution_id: optional(executionId) }), { minItems: 1, maxItems: limits.redrivesMax }),
});
export type RedrivesBody = Static<typeof redrives>;
export const asideQuery = input({
  reason: optional(Type.String({ maxLength: limits.descriptionMaxChars, description: "Kept with the execution, for those who ask" })),
  execution_id: optional(executionId),
});
export const muting = input({
  for: Type.Union([Type.String({ maxLength: 64 }), Type.Null()], { description: "How long, like PT1H; null ends it" }),
});
export const logsQuery = input({
  consistency, follow: optional(Type.Boolean({ description: "As it comes, as server-sent events: output, and end" })),
});
/** Of a page that reads its address itself. */
export const anyQuery = Type.Object({});
export const newCode = input({ valid_minutes: optional(Type.Integer({ minimum: 1, maximum: 1_440 })) });

const ROOM = "Jobs a second; as fast as it goes beside everything else when absent";
export const newOperation = input({
  action: Type.Enum([...bulkActions], { description: "redrive: runs what failed for good once more" }),
  select: input({
    namespace: optional(namespace),
    labels: optional(labelsUpTo(limits.operationLabelsMax)),
    prefix: optional(Type.String({ pattern: `^${ANY_JOB_CHARS}$`, description: "What job ids begin with" })),
    search,
    last_status: jobsQuery.properties.last_status,
    owner: jobsQuery.properties.owner,
    start_time: jobsQuery.properties.start_time,
    status: optional(jobStatus),
    queue: optional(queueName),
    job_type: optional(jobType),
  }),
  all: optional(Type.Boolean({ description: "Needed where `select` names nothing" })),
  rate: optional(Type.Integer({ minimum: 1, maximum: limits.operationRateMax, description: ROOM })),
  dry_run: optional(Type.Boolean({ description: "Changes nothing, and counts" })),
  running: optional(Type.Enum(["leave", "cancel"], { description: "Of a cancel: what becomes of running executions" })),
  dependants: optional(Type.Enum(["cancel"], { description: "Of a cancel: those that run after a job go, too" })),
});
export const backfill = input({
  from: instant,
  to: optional(Type.String({ maxLength: 64, description: "Now when absent; not later" })),
  only: optional(Type.Enum(["missing", "all"], { description: "missing: those that no completed or live execution has; the default" })),
  max_concurrent: optional(Type.Integer({ minimum: 1, maximum: limits.backfillTimesMax, description: "How many live at once; 1" })),
  dry_run: optional(Type.Boolean({ description: "Runs nothing, and counts" })),
});
export type BackfillBody = Static<typeof backfill>;
export type NewOperationBody = Static<typeof newOperation>;

export type JobsQuery = Static<typeof jobsQuery>;
export type ExecutionsQuery = Static<typeof executionsQuery>;
