// Owns: the shapes of answers as JSON Schema, for the OpenAPI document. present.ts makes the answers; a test holds both together.

import Type from "typebox";
import type { TSchema } from "typebox";
import { news } from "./responses/news-schema.ts";
import { alertEvents, countingEnds } from "../definition/spec.ts";
import { bulkActions } from "../jobs/operations/table.ts";
import { waitReasons } from "../jobs/views.ts";
import { nodeStates } from "../jobs/views/nodes.ts";
import { codes as causeCodes } from "./why/codes.ts";
import { shapeOf, shownShapes } from "./job-input/field-schemas.ts";
import { alert, dependsOn, schedule } from "./schemas.ts";
import { copyShapes } from "./responses/every-node-schemas.ts";
import { openWaits, unreadSignals } from "../protocol/waits.ts";
import { jobStepKinds } from "../definition/steps.ts";
import { jobActionNames, jobStates, repeatedWorkKinds } from "../definition/actions.ts";
import { currentStep, itemCursor, jobDetails } from "../protocol/job-details.ts";
import { countedStatuses } from "../jobs/places.ts";
import { hookNames } from "../base/abilities.ts";
import { cancelEffects, changeWarning, children, jobWarnings, operationAdvice, redriveAdvice, relatives } from "../protocol/families.ts";
import { errorReason, jobRefusal } from "../protocol/schema-parts.ts";

const text = Type.String();
const count = Type.Integer({ minimum: 0 });
const instant = Type.String({ format: "date-time" });

function orNull<T extends TSchema>(schema: T) {
  return Type.Union([schema, Type.Null()]);
}

const managedBy = Type.Optional(Type.String({ description: "The name of its `pawl apply`, or NAMESPACE:NAME for `setSchedules`" }));

function done(status: string) {
  return Type.Object({ status: Type.Literal(status), job_id: text, managed_by: managedBy });
}

const receipt = Type.Optional(Type.String({ description: "Identifies this request when you ask for a result. Not with if_exists=keep" }));
export const submitted = Type.Object({ ...done("submitted").properties, receipt });
export const existing = Type.Object({
  status: Type.Enum(["kept", "replaced", "unchanged"]), job_id: text, receipt,
});
const sums = { cursor: Type.String({ pattern: "^[0-9]+$" }), submitted: count, refused: count, existing: Type.Optional(count) };
const outcome = Type.Enum(["rejected", "unknown"]);
const line = Type.Integer({ minimum: 1 });
export const bulk = Type.Union(
  [
    Type.Object({ line, status: Type.Enum(["submitted", "kept", "replaced", "unchanged"]), job_id: text, receipt }),
    Type.Object({ line, error: Type.Object({ code: text, message: text, reason: errorReason, field: Type.Optional(text), outcome }) }),
    Type.Object(sums),
    Type.Object({ done: Type.Literal(true), ...sums }),
    Type.Object({ limit: text, ...sums }),
    Type.Object({ error: Type.Object({ code: text, message: text, outcome }), ...sums }),
  ],
  {
    description:
      "One of these per line. A cursor is a line number: every line up to it was submitted or refused. The last line is " +
      "done, limit or error. After limit or error, resume from the cursor with the same Idempotency-Key",
  },
);
export const updated = Type.Object({ ...done("updated").properties, warning: changeWarning });
export const cancelled = done("cancelled");
export const paused = done("paused");
export const resumed = done("resumed");
export const grown = Type.Object({ status: Type.Literal("grown"), jobs_max: count });
export const lowered = Type.Object({ status: Type.Literal("lowered") });
export const confirmed = Type.Object({ status: Type.Literal("confirmed") });
const repeats = Type.Optional(Type.Enum([...repeatedWorkKinds], { description: "A triggered run repeats a one-off job, or stored steps" }));
export const triggered = Type.Object({
  status: Type.Literal("triggered"), job_id: text, execution_id: text, repeats, warning: changeWarning,
});
export const woken = Type.Object({ status: Type.Literal("woken"), job_id: text });
const skips = Type.Array(
  Type.Object({
    at: orNull(instant), by: text, reason: text, requested_at: instant,
    is_event: Type.Optional(Type.Boolean({ description: "The job has `before`, so `at` is the time of the run's event" })),
  }),
  { description: "Upcoming runs that will be skipped; at is null for the next run of a job with after_end while its time isn't known" },
);
export const skipped = Type.Object({ status: Type.Enum(["skipped", "unskipped"]), job_id: text, skips, next_run: orNull(instant) });
export const checkpointSaved = Type.Object({ status: Type.Literal("saved"), execution_id: text });
export const heartbeatTaken = Type.Object({ status: Type.Enum(["running", "cancelling"]), execution_id: text });
export const executionWoken = Type.Object({ status: Type.Literal("woken"), execution_id: text });
export const executionCancelled = Type.Object({ status: Type.Enum(["cancelling", "cancelled"]), execution_id: text });

/** Who stopped new starts, when and why. */
const halt = orNull(Type.Object({ by: text, at: instant, reason: text }));
const queueControls = {
  max_concurrent: orNull(count),
  rate_limit: orNull(Type.Object({ count, per: text, burst: count })),
  fair: Type.Optional(Type.Boolean({ description: "Present if concurrency keys take turns" })),
  paused: halt,
};
const BOTH = "Present if the queue's owner has set anything. Both sides' limits then apply, and the main fields show the stricter";
export const queue = Type.Object({
  name: text,
  weight: count,
  ...queueControls,
  running: count,
  waiting: orNull(Type.Integer({ minimum: 0, description: "Null while the leader is unreachable" })),
  waiting_by_reason: orNull(Type.Record(text, count, { description: "Waiting executions by reason, like {\"rate\": 12}" })),
  oldest_due_at: orNull(instant),
  operator: Type.Optional(Type.Object(queueControls, { description: BOTH })),
  owner: Type.Optional(Type.Object({ namespace: text, ...queueControls }, { description: BOTH })),
});
export const queues = Type.Array(queue);
const ofQueue = (word: string) => Type.Object({ status: Type.Literal(word), queue: text });
export const queueDeleted = ofQueue("deleted");
export const queuePaused = ofQueue("paused");
export const queueResumed = Type.Object({
  ...ofQueue("resumed").properties,
  still_paused_by: Type.Optional(Type.String({ description: "Present if its owner has paused the queue too. Resume again to end that" })),
});
export const namespace = Type.Object({
  name: text, jobs: count, jobs_max: orNull(count), step_runs: Type.Optional(count), step_bytes: Type.Optional(count),
  keep: Type.Optional(Type.Object({ completed: Type.Optional(text), failed: Type.Optional(text) })),
  step_usage: Type.Optional(Type.Object(
    { runs: count, bytes: count, waiting: count },
    { description: "What counts toward the limits step_runs and step_bytes, and how many runs wait for room. Absent if all are 0" },
  )),
});
export const namespaces = Type.Array(namespace);
const ofSecret = { name: text, namespace: text, revision: count };
export const secretSet = Type.Object(ofSecret);
export const secret = Type.Object({
  ...ofSecret,
  readable: Type.Boolean({ description: "False after a restore without the cluster's key, until it is set again" }),
  updated_at: instant,
  updated_by: text,
});
export const secrets = Type.Array(secret);
export const secretDeleted = Type.Object({ status: Type.Literal("deleted"), name: text, namespace: text });
const stoppedJobs = Type.Object(
  { count, job_ids: Type.Array(text) },
  { description: "Jobs that will never run because all their scheduled times fall on its days off (the first few by id)" },
);
const ofCalendar = {
  name: text, weekend: Type.Array(text), updated_at: instant, updated_by: text, never_due: Type.Optional(stoppedJobs),
};
const holidays = Type.Array(Type.Object({ date: Type.String({ format: "date" }), name: Type.Optional(text) }));
export const calendar = Type.Object({ ...ofCalendar, dates: holidays });
export const calendars = Type.Array(Type.Object({ ...ofCalendar, days: count, next: holidays }));
export const calendarDeleted = Type.Object({ status: Type.Literal("deleted"), calendar: text });
export const keyReplaced = Type.Object({ status: Type.Literal("replaced"), secrets: count });
const withdrawn = Type.Enum(["cancelled", "replaced"], { description: "What happened to the job, or the run's event, during the attempt" });
export const verified = Type.Object({ newest: Type.Boolean(), status: text, withdrawn: Type.Optional(withdrawn) });
export const nodeDrained = Type.Object({ status: Type.Literal("draining"), node_id: text });
export const nodeResumed = Type.Object({ status: Type.Literal("resumed"), node_id: text });
export const clusterPaused = Type.Object({ status: Type.Literal("paused") });
export const clusterResumed = Type.Object({ status: Type.Literal("resumed") });
const waitingFor = Type.Optional(Type.Object({ reason: Type.Enum([...waitReasons, "upstream", "pod", "adoption"]), text }));

const statuses = ["scheduled", "paused", "queued", "running", "completed", "failed", "cancelled", "missed", "skipped", "unknown"] as const;
const status = Type.Enum([...statuses]);
/** "waiting": nothing has made it due. */
export const jobStatus = Type.Enum([...statuses, "waiting"]);
const detail = Type.Optional(Type.Enum(["retrying", "sleeping", "cancelling", "warned"]));
const warning = Type.Optional(Type.String({ description: "The warning that the run completed with, like exit code 1" }));

const attempt = Type.Object({
  attempt: count, fencing_token: text, node_id: orNull(text), start_time: instant, end_time: orNull(instant), error: orNull(text),
  status: Type.Enum(["running", "retried", "slept", "deferred", "completed", "failed", "cancelled", "unknown"]),
  cpu_ms: Type.Optional(Type.Integer({ minimum: 0, description: "CPU time of a command or container, if this node ran it" })),
  memory_mb: Type.Optional(Type.Integer({ minimum: 0, description: "Peak memory. For a command, only if its job sets resources" })),
});

const step = Type.Object({
  name: text, kind: Type.Enum([...jobStepKinds], { description: "A failure is a step whose error the handler caught" }),
  wait: Type.Optional(Type.Enum(["signal", "call"], { description: "What ended it, in a workflow. A signal that never came is a sleep" })),
  job_id: Type.Optional(Type.String({ description: "Of a call: the child" })),
  attempt: count, start_time: instant, end_time: Type.String({ format: "date-time", description: "For a sleep, the time to wake" }),
  value: Type.Optional(Type.String({ description: "As JSON text. Requires jobs:payload, and an unfinished run or a dead letter" })),
});

const upstreamRun = Type.Object({
  job_id: text, execution_id: orNull(text), status: text, result: Type.Optional(Type.Unknown()), result_omitted: Type.Optional(text),
});
const countingEnd = Type.Enum([...countingEnds]);

export const execution = Type.Object({
  execution_id: orNull(text),
  job_id: text,
  job_type: text,
  scheduled_at: instant,
  status,
  attempt: count,
  retries: count,
  fencing_token: orNull(Type.String({ pattern: "^[0-9]+$" })),
  node_id: orNull(text),
  start_time: orNull(instant),
  end_time: orNull(instant),
  lateness_ms: orNull(Type.Number()),
  error: orNull(text),
  reason: orNull(text),
  detail,
  warning,
  kind: Type.Optional(Type.Enum(["trigger", "redrive", "backfill"])),
  waiting_for: waitingFor,
  pod: Type.Optional(Type.Object({ namespace: text, name: text, uid: text, pool: text, adoptions: count }, {
    description: "The Kubernetes pod of the running attempt. `adoptions` counts how often it has changed workers",
  })),
  next_attempt_at: Type.Optional(instant),
  failed_attempts: Type.Optional(Type.Integer({ minimum: 0, description: "While retrying: how many of max_attempts it has used" })),
  sleep: Type.Optional(Type.String({ description: "The name of its current sleep, which lasts until next_attempt_at" })),
  waits: openWaits,
  range_to: Type.Optional(instant),
  range_count: Type.Optional(count),
  range_count_estimated: Type.Optional(Type.Boolean()),
  attempts: Type.Optional(Type.Array(attempt, { description: "The attempts that this node remembers. Not in lists" })),
  redrive_of: Type.Optional(Type.String({ description: "The failed execution that it redrives. Lists omit the fields from here on" })),
  upstream: Type.Optional(Type.Array(upstreamRun, { description: "The upstream executions that it follows, with their results" })),
  for_run: Type.Optional(Type.String({ description: "The execution of the chain's first job that it belongs to" })),
  news: Type.Optional(news),
  steps: Type.Optional(Type.Array(step, { description: "Its steps and sleeps, in the order they were stored" })),
  unread_signals: unreadSignals,
  children,
  cancel_effects: cancelEffects,
  called_by: Type.Optional(Type.String({ description: "The execution of the workflow whose child it is" })),
  failed_step: Type.Optional(Type.Object({
    name: text, attempts: count, start_time: instant, end_time: instant,
    replayed: Type.Optional(Type.Boolean({ description: "Its stored error was thrown again. Only a redrive with `retry` runs it" })),
  }, { description: "The step that failed its newest attempt" })),
  result: Type.Optional(Type.Unknown({ description: "Its result, if the job has keep_result" })),
  result_omitted: Type.Optional(Type.String({ description: "Why its result is gone, if it was removed" })),
  checkpoint: Type.Optional(Type.Unknown({ description: "Saved progress, which the next attempt starts from" })),
  checkpoint_at: Type.Optional(instant),
  progress: Type.Optional(Type.Unknown({ description: "What the running attempt last reported" })),
  current_step: currentStep,
  event_time: Type.Optional(Type.String({ description: "With `rrule` or `before`: the time of the event that it belongs to" })),
  inputs: Type.Optional(Type.Record(text, text, { description: "Its inputs, defaults included, if its trigger set any" })),
  put_aside: Type.Optional(Type.Object({ by: text, at: instant, reason: text })),
  hook: Type.Optional(Type.Object(
    { name: Type.Enum(hookNames), job_id: text, status: text, error: Type.Optional(text), waiting_for: waitingFor },
    { description: "The job that runs its onFailure or onCancel" },
  )),
});

export const occurrences = Type.Object({
  occurrences: Type.Array(
    Type.Object({
      at: instant, status, execution_id: orNull(text), reason: orNull(text), lateness_ms: orNull(Type.Number()),
      range_to: Type.Optional(instant), range_count: Type.Optional(count), range_count_estimated: Type.Optional(Type.Boolean()),
      event_time: Type.Optional(instant),
    }),
  ),
});
const blocker = Type.Object({
  reason: Type.Enum(["paused", "placement"]), text, next_step: text,
  job_id: Type.Optional(Type.String({ description: "With placement: the earlier job with the same concurrency key, which goes first" })),
});
export const why = Type.Object({
  job_id: text,
  at: Type.String({ format: "date-time", description: "The requested time" }),
  timezone: text,
  code: Type.Enum([...causeCodes]),
  text: Type.String({ description: "The cause, in a sentence or two" }),
  next_step: Type.String({ description: "A command to run next, and what it does" }),
  due_at: Type.Union([instant, Type.Null()], { description: "The scheduled time in question" }),
  execution: Type.Union([execution, Type.Null()], { description: "The recorded execution" }),
  waiting_for: waitingFor,
  blocked_by: Type.Optional(Type.Array(blocker, {
    description: "What blocks every run of the job now: the cluster or its queue is paused, no node can run it, or another job goes first",
  })),
});
const recentRun = Type.Object({
  execution_id: orNull(text), scheduled_at: instant, status, detail, took_ms: orNull(count),
  next_attempt_at: Type.Optional(Type.String({ format: "date-time", description: "For the newest run, while it retries or sleeps" })),
  waits: openWaits,
});
const jobFields = {
  job_id: text,
  job_type: text,
  status: jobStatus,
  detail,
  paused: Type.Optional(Type.Boolean({ description: "Present if it is paused, also while its status is that of its run" })),
  schedule_time: orNull(instant),
  schedule: orNull(schedule),
  depends_on: Type.Optional(dependsOn),
  alert: Type.Optional(alert),
  executions_made: Type.Optional(Type.Integer({ description: "Executions created so far by a schedule with max_executions" })),
  schedule_warning: Type.Optional(Type.String({ description: "How a schedule from an earlier version changes when it is saved again" })),
  next_run: orNull(instant),
  skips: Type.Optional(skips),
  last_event: Type.Optional(Type.String({ description: "The latest event whose run became due ahead of time" })),
  last_run: orNull(instant),
  start_time: orNull(instant),
  end_time: orNull(instant),
  retries: count,
  execution_id: orNull(text),
  error: orNull(text),
  warning,
  running: Type.Integer({ minimum: 0, description: "Unfinished executions, including those that are waiting or sleeping" }),
  revision: count,
  ...shownShapes,
  managed_by: managedBy,
  counted_as: Type.Optional(Type.Enum([...countedStatuses], { description: "Only in a list with that filter" })),
  kept_until: Type.Optional(Type.String({ format: "date-time", description: "When its keep removes a finished job's payload and result" })),
  removed: Type.Optional(Type.Enum(["expired", "erased", "lost"], {
    description: "Why a finished job's payload, result and labels are gone. Its other settings then show as defaults",
  })),
  actions: Type.Optional(Type.Array(Type.Enum([...jobActionNames]), { description: "With actions=true. Ignores your permissions" })),
  state: Type.Optional(Type.Enum([...jobStates], { description: "With actions=true. What it is doing now" })),
  trigger_repeats: repeats,
  ...relatives,
  cancel_effects: cancelEffects,
  reschedule_warning: Type.Optional(Type.String({ description: "With actions=true, if a new time would repeat a workflow's steps" })),
  ...copyShapes,
  details: Type.Optional(jobDetails),
  cursor: itemCursor,
  priority: shapeOf("priority"),
  queue: text,
  waiting_for: waitingFor,
  recent: Type.Optional(Type.Array(recentRun, { description: "Only in lists, on request" })),
};

const upstreams = Type.Array(Type.Object({ job_id: text, on: countingEnd, met: Type.Boolean(), last_status: orNull(text) }), {
  description: "For a job with depends_on: which upstream jobs have finished, and which it is waiting for",
});
const awaitedRun = Type.Optional(Type.Object({ execution_id: text, job_id: orNull(text) }, {
  description: "The run of the chain's first job for which some upstream jobs have finished, but not all",
}));
export const job = Type.Object({
  ...jobFields, upstreams: Type.Optional(upstreams), awaited_run: awaitedRun, schedule_text: text, payload: Type.Unknown(),
});
export const jobs = Type.Array(Type.Object(jobFields), { description: "Payloads are omitted unless requested" });
export const executions = Type.Array(execution);

export const graph = Type.Object({
  nodes: Type.Array(Type.Object({
    job_id: text, status: jobStatus, detail, last_status: orNull(text), running: count, awaited_run: awaitedRun,
    state: Type.Enum([...jobStates]),
    sleeping: Type.Optional(Type.Integer({ minimum: 1, description: "How many of the runs counted in `running` are sleeping" })),
  })),
  edges: Type.Array(Type.Object({ from: text, to: text, on: countingEnd, met: Type.Boolean() })),
  more: Type.Integer({ minimum: 0, description: "Jobs left out of the graph; the most distant go first" }),
});

const deadLetter = Type.Object({
  job_id: text, execution_id: orNull(text), job_type: text, namespace: text, status: Type.Enum(["failed", "unknown"]), error: text,
  attempts: count, scheduled_at: instant, ended_at: instant, cursor: itemCursor,
  failures: Type.Integer({ minimum: 0, description: "Consecutive failed executions since one was last handled" }), failing_since: instant,
  queue: Type.Optional(text),
  expires_at: Type.Optional(Type.String({ format: "date-time", description: "From when it is deleted, if its job has finished" })),
  steps: Type.Optional(Type.Integer({ minimum: 1, description: "Stored steps, which a redrive keeps unless it starts fresh" })),
  failed_step: Type.Optional(Type.String({ description: "The step that failed the run" })),
  workflow: Type.Optional(Type.Boolean({ description: "Its run was a workflow, which a redrive resumes" })),
  ...redriveAdvice,
  payload_changed: Type.Optional(Type.Boolean({ description: "The payload or inputs have changed since the run, so it can't resume" })),
  paused: Type.Optional(Type.Boolean({ description: "The job is paused. A redrive runs it anyway" })),
});
export const deadLetters = Type.Array(deadLetter);
export const errors = Type.Object({
  count,
  matching: Type.Optional(Type.Integer({ minimum: 0, description: "How many match the filters, which count ignores" })),
  paused: Type.Optional(Type.Integer({ minimum: 0, description: "How many of those belong to paused jobs" })),
  errors: Type.Array(Type.Object({
    error: text, count, newest_at: instant, jobs: Type.Array(text, { description: "A sample" }),
    job_type: Type.Optional(text), oldest_at: Type.Optional(instant),
    pattern: Type.Optional(Type.String({ description: "The masked error. With by=type only, like job_type and oldest_at" })),
  })),
});
export const redriven = Type.Object({ status: Type.Literal("redriven"), job_id: text, execution_id: text, warning: changeWarning });
export const allRedriven = Type.Object({ redriven: count, warnings: jobWarnings, refused: Type.Array(jobRefusal) });
export const putAside = Type.Object({ ...done("put_aside").properties, warning: changeWarning });

const alertRow = Type.Object({
  job_id: text, job_type: text, on: Type.Array(Type.Enum([...alertEvents])), match: alert.properties.match, after: orNull(text),
  at_most_every: text, paused: Type.Boolean(), pending: count, next_at: orNull(instant), told_at: orNull(instant),
  muted_until: orNull(instant), error: orNull(Type.String({ description: "Why its messages can't be delivered" })),
  undelivered: Type.Optional(Type.Object(
    { count, since: instant, next_attempt_at: instant },
    { description: "The events that the error holds up, pending ones included; since is the time of the oldest" },
  )),
  late: Type.Optional(Type.Object(
    { delivered_at: instant, waited_ms: Type.Number(), error: orNull(text) },
    { description: "A message delivered late in the last 24 hours, and how long its oldest event had waited" },
  )),
  dropped: Type.Optional(Type.Integer({ minimum: 1, description: "Events dropped so far because the alert was muted or paused" })),
});
export const alerts = Type.Array(alertRow);
export const muted = Type.Object({ status: Type.Literal("muted"), job_id: text, muted_until: orNull(instant) });

export const operation = Type.Object({
  operation_id: text, action: Type.Enum([...bulkActions, "backfill"]),
  select: Type.Record(text, Type.Unknown()), dry_run: Type.Boolean(), rate: orNull(count),
  status: Type.Enum(["running", "done", "cancelled"]),
  reason: orNull(Type.String({ description: "Why it stopped early" })),
  began_by: text, began_at: instant, ended_at: orNull(instant),
  done: Type.Integer({ minimum: 0, description: "Jobs changed, or in a dry run, selected jobs that would be" }),
  refused: count,
  left: Type.Integer({ minimum: 0, description: "Jobs still to examine, selected or not; at most as many as the caller can see" }),
  refusals: Type.Array(jobRefusal, { description: "The first ten" }),
  steps: Type.Optional(Type.Enum(["resume", "fresh"])),
  ...operationAdvice,
  backfill: Type.Optional(Type.Object({ job_id: text, from: instant, to: instant, due_times: count, max_concurrent: count })),
});
export const operations = Type.Array(operation);

const amounts = Type.Object({ cpu: Type.Number({ minimum: 0 }), memory_mb: count });
export const nodes = Type.Array(
  Type.Object({
    node_id: text, kind: Type.Enum(["member", "worker"]), state: Type.Enum([...nodeStates]), session: count, slots: count, running: count,
    tags: Type.Array(text), types: orNull(Type.Array(text)), version: orNull(text), draining: halt,
    unreachable: Type.Optional(Type.Literal(true, { description: "Present if it doesn't respond, but hasn't been declared down yet" })),
    withdrawn_types: Type.Optional(Type.Array(text, { description: "Job types that it can't run now, because their engine is down" })),
    pool: Type.Optional(Type.String({ description: "Kubernetes workers of one pool take over each other's pods" })),
    shell_user: Type.Optional(Type.String({ description: "The user that it runs commands as" })),
    offered: orNull(amounts), reserved: amounts,
  }),
);

export const demand = Type.Object({
  tags: Type.Array(text), types: orNull(Type.Array(text)), ahead: text, within: text,
  wanted: Type.Integer({ minimum: 0, description: "Worker slots needed" }),
  running: count, waiting: count,
  coming: Type.Integer({ minimum: 0, description: "The most runs due within one run time, or within `within` if that is longer" }),
  members: Type.Integer({ minimum: 0, description: "Slots on members that can run these jobs; not included in `wanted`" }),
  workers: Type.Integer({ minimum: 0, description: "Workers that can run these jobs now" }),
  run_time_ms: Type.Integer({ minimum: 0, description: "Approximate duration of recent runs" }),
});

export const cluster = Type.Object({
  cluster_id: text,
  name: text,
  term: count,
  leader_id: orNull(text),
  commit_index: count,
  jobs: Type.Integer({ minimum: 0, description: "Unfinished jobs that the caller can see" }),
  jobs_max: Type.Integer({ minimum: 0, description: "The cluster's job limit" }),
  state_version: Type.Optional(Type.Integer({ description: "The format of the cluster's data; see docs/upgrades.md" })),
  paused: halt,
  members: Type.Array(
    Type.Object({
      id: text, role: Type.Enum(["leader", "voter", "learner"]),
      state: Type.Enum(["up", "catching_up", "snapshot", "regressed", "unreachable", "no_leader"]),
      api: text, peer: text, healthy: Type.Boolean(), applied_index: orNull(count), match_index: orNull(count), lag: orNull(count),
      clock_skew_ms: orNull(Type.Integer()), version: text, job_capacity: orNull(count),
      certificate: Type.Optional(Type.Object({
        file: Type.Enum(["ca.pem", "node.pem"]), expires_at: instant, expires_soon: Type.Boolean(),
        renew_with: Type.String({ description: "An example command for a cluster set up by hand; see docs/certificates.md" }),
      })),
    }),
  ),
  bodies_lost: Type.Optional(Type.Object({ jobs: count, from: instant, to: instant }, {
    description: "Only after a forced removal: the finished jobs whose payloads and results no other reachable member has",
  })),
  runs_lost: Type.Optional(Type.Integer({ description: "Only after a removal: about how many runs' history the other members lack" })),
});

export const signedIn = Type.Object({
  name: text, expires_at: instant, token: Type.Optional(Type.String({ description: "For the command line, instead of a cookie" })),
});
export const signedOut = Type.Object({ status: Type.Literal("signed_out") });
export const madeCode = Type.Object({ code: text, expires_at: instant });
export const me = Type.Object({
  name: text,
  may: Type.Array(text, { description: "Permissions held in at least one namespace; see `grants` for which" }),
  may_everywhere: Type.Array(text, { description: "Permissions held in all namespaces" }),
  grants: Type.Array(text),
  via: orNull(Type.String({ description: 'Like "login" or "token ci"; null for the admin' })),
  expires_at: orNull(instant),
  node_id: text, version: text, cluster: Type.Object({ id: text, name: text }),
  company: Type.Optional(Type.Literal(true, { description: "Present if the caller logged in with a company account" })),
  inbox: Type.Optional(Type.Literal(true, { description: "Present if this node catches emails in an inbox" })),
});

export const activity = Type.Object({
  from: instant, to: instant, step_minutes: count, counted_since: instant,
  steps: Type.Array(
    Type.Object({
      at: instant, started: count, completed: count, failed: count, cancelled: count, missed: count, skipped: count, unknown: count,
    }),
  ),
});

const spread = Type.Object(
  { jitter: text, count, commands: Type.Array(text) },
  { description: "For a spike: a jitter that would spread it, roughly how many runs would remain, and the commands to set it" },
);
const followers = Type.Optional(Type.Integer({ minimum: 1, description: "Jobs that run after these, and are counted in the same minute" }));
export const forecast = Type.Object({
  from: instant, to: instant, as_of: instant, whole: Type.Boolean(), slots: count,
  steps: Type.Array(Type.Object({ at: instant, count })),
  busiest: Type.Array(
    Type.Object({ at: instant, count, jobs: Type.Array(Type.Object({ job_id: text, count, followers })), spread: Type.Optional(spread) }),
  ),
});

export const clockChange = Type.Object(
  { at: instant, minutes: Type.Integer({ description: "How far the clocks go forward; negative if they go back" }), next: instant, text },
  { description: "The next DST change that affects the schedule; `next` is its first scheduled time from then on" },
);

export const previews = Type.Object({
  results: Type.Array(
    Type.Union([
      Type.Object({
        text: Type.String({ description: "The schedule in words" }),
        next: Type.Array(instant),
        events: Type.Optional(Type.Array(instant, { description: "With `before`: the event of each of those runs" })),
        notes: Type.Optional(Type.Array(text, { description: "Days off that skip or move runs, and whether times depend on the id" })),
        clock_change: Type.Optional(clockChange),
      }),
      Type.Object({ error: Type.Object({ code: text, detail: text, field: Type.Optional(text) }) }),
    ]),
  ),
});

export const outputs = Type.Array(
  Type.Object({
    attempt: count, stream: Type.Enum(["stdout", "stderr", "response", "log"]), text, truncated: Type.Boolean(),
    away: Type.Optional(Type.String({ description: "The unreachable node that holds this output; `text` explains" })),
  }),
);

export const health = Type.Object({
  status: Type.Literal("ok"),
  note: Type.Optional(Type.String({ description: "Additional information, such as that the cluster is paused" })),
});

export const problem = Type.Object(
  {
    type: text,
    title: text,
    status: Type.Integer(),
    detail: text,
    code: text,
    reason: errorReason,
    field: Type.Optional(text),
    errors: Type.Optional(Type.Array(Type.Object({ field: text, detail: text }))),
    outcome: Type.Optional(outcome),
  },
  { description: "RFC 9457. Changes include `outcome`: rejected means that nothing happened, unknown that it may have" },
);
