// Request and response schemas for HTTP workers.

import Type from "typebox";
import type { Static, TOptional, TString } from "typebox";
import type { PawlError } from "../../base/errors.ts";
import { opaque, type OpaqueFields } from "../json.ts";
import { NAMESPACE } from "../../definition/fields.ts";
import { jobStepKinds, stepKinds } from "../../definition/steps.ts";
import { waitKinds } from "../../definition/workflows.ts";
import { limits } from "../../limits.ts";
import { callOutcomes } from "../../worker/remote/calls.ts";
import { input, text } from "../../protocol/schema-parts.ts";
import { OFFERED_TYPE } from "../../base/abilities.ts";
import { stoppedCalls } from "../../protocol/waits.ts";

const optional = Type.Optional;
const token = Type.String({ pattern: "^[0-9]{1,18}$", description: "A fencing token, as a decimal string" });
const name = Type.String({ minLength: 1, maxLength: 64 });
const jobType = Type.String({ minLength: 1, pattern: OFFERED_TYPE, description: "1 to 64 characters, or such a type followed by a hook" });
const duration = (description: string): TOptional<TString> => optional(Type.String({ maxLength: 32, description }));
const progress = {
  checkpoint: optional(Type.Unknown({ description: "What the next attempt starts with" })),
  output: optional(Type.String({ description: "Appended to the run's output" })),
};

const seen = optional(Type.Integer({ minimum: 0, description: "How many outcomes the attempt of a workflow has received" }));

const running = input({
  token,
  ...progress,
  progress: optional(Type.Unknown({ description: "Shown to callers and in the dashboard. Needs `progress` in `features`" })),
  current_step: optional(
    Type.Union([input({ name: text, running_ms: Type.Integer({ minimum: 0 }) }), Type.Null()], {
      description: "The oldest step in flight, or null once it has ended. Needs `current_step` in `features`",
    }),
  ),
  heartbeat: optional(Type.Boolean({ description: "The work has made progress since the last call" })),
});

const result = input({
  token,
  outcome: optional(Type.Enum(callOutcomes, { description: "By default failed if there is an error, and otherwise completed" })),
  result: optional(Type.Unknown({ description: "Kept if the job has keep_result" })),
  warning: optional(Type.String({ description: "Marks a successful run" })),
  error: optional(Type.String()),
  retry: optional(Type.Boolean({ description: "With false, a failure is final" })),
  retry_after: optional(Type.String({ description: "The minimum delay before the next attempt, like 30s" })),
  sleep: optional(Type.String({ description: "With `snoozed`, the name of the sleep" })),
  until: optional(Type.String({ description: "With `snoozed`, the time to wake, instead of `retry_after`" })),
  seen,
  ticket: optional(Type.String({ maxLength: 64, description: "With `seen`, a random text that lets you report a `stray` later" })),
  awaits_rest: optional(Type.Boolean({ description: "With `seen`, also wakes it once no descendant is at work. Needs `failures`" })),
  note: optional(Type.String({ description: "With `seen`, what may be wrong with the wait. Needs `can_stop`" })),
  progress: optional(Type.Unknown({ description: "With `seen`, what callers see while the run waits" })),
  duration_ms: optional(Type.Number({ minimum: 0 })),
  ...progress,
});

const step = input({
  token,
  name: optional(Type.String({ description: "Without a name, this asks for room before the run's first step or sleep" })),
  value: optional(Type.String({ description: "The step's value, encoded as JSON" })),
  failed: optional(Type.Boolean({ description: "The handler caught this step's error, which `value` describes" })),
  duration_ms: optional(Type.Number()),
  kind: optional(Type.Enum(["fault", "stray", ...waitKinds], { description: "From here on, fields need `workflows` in `features`" })),
  warning: optional(Type.String({ description: "Marks the run if it completes" })),
  seen,
  timeout_ms: optional(Type.Integer({ minimum: 0, description: "How long the workflow's steps in flight may still run" })),
  after: optional(Type.Integer({ minimum: 0, description: "How far the handler had read the outcomes when it made this call" })),
  for_ms: optional(Type.Number({ description: "How long a wait lasts at most" })),
  until_ms: optional(Type.Number({ description: "When it ends, in milliseconds since 1970, instead of `for_ms`" })),
  tries: optional(Type.Integer({ minimum: 0, maximum: 2 ** 31, description: "With `retry`, how often the step has failed" })),
  topics: optional(Type.Array(Type.String(), { description: "With `signal`, what it listens on. Default: its name" })),
  unknown: optional(Type.Boolean({ description: "With `retry`, whether a failed try may have taken effect" })),
  stops: stoppedCalls,
  stop_on_failure: optional(Type.Boolean({ description: "With `seen`, a failure cancels the run's descendants. Needs `can_stop`" })),
});

export const takeRequest = input({
  instance: Type.String({ minLength: 8, maxLength: 64, description: "A random id, chosen when the worker's process starts" }),
  types: Type.Array(jobType, { minItems: 1, maxItems: limits.offeredTypesMax, description: "The job types that it runs" }),
  slots: optional(Type.Integer({ minimum: 1, maximum: limits.slotsMax, description: "Total attempts it can hold at once. Default: 1" })),
  tags: optional(Type.Array(name, { maxItems: limits.workerTagsMax })),
  namespaces: optional(Type.Array(Type.String({ pattern: NAMESPACE }), { maxItems: limits.workerTypesMax })),
  cpu: optional(Type.Number({ minimum: 0, maximum: 1_000_000 })),
  memory_mb: optional(Type.Integer({ minimum: 0, maximum: 2 ** 31 })),
  lost_after: duration("How long it can be silent, from 15s to 1h. Default: 15s"),
  newest: optional(token),
  results: optional(Type.Array(result, { maxItems: limits.takeBatchMax })),
  running: optional(Type.Array(running, { maxItems: 2 * limits.slotsMax })),
  features: optional(Type.Array(name, { maxItems: 16, description: "With `steps`, the worker gets runs that need them" })),
  steps: optional(Type.Array(step, { maxItems: limits.takeBatchMax, description: "Finished steps to store, in order" })),
  light_types: optional(
    Type.Array(jobType, { maxItems: limits.lightTypesMax, description: "Job types to get in groups. Needs `light_types` in `features`" }),
  ),
  wait: duration("How long to wait for work or updates, up to 30s. Default: 0s"),
  keep_open: optional(Type.Boolean({ description: "Stored results don't end the wait. Needs `keep_open` in `features`" })),
  limit: optional(Type.Integer({ minimum: 0, description: `The most attempts to return, up to ${limits.takeBatchMax}` })),
  leaving: optional(Type.Boolean({ description: "The worker wants to exit, and takes no new attempts" })),
});

/** What a worker sends while its call stands. */
export const laterResults = input({ results: takeRequest.properties.results });

const asProblem = (problem: PawlError): PawlError => problem;
const texts = Object.fromEntries(
  ["error", "warning", "output", "name", "value", "sleep", "until", "retry_after", "topics"].map((name) => [name, opaque]),
);
const report = {
  ...texts,
  result: asProblem,
  checkpoint: asProblem,
  progress: asProblem,
  duration_ms: () => undefined,
  for_ms: () => undefined,
  until_ms: () => undefined,
};
/** What comes from job code is left to reports.ts, so that one bad value can't fail the call and stop the worker. */
export const reportFields: OpaqueFields = { results: report, running: report, steps: report };

const upstream = Type.Object({
  job_id: text,
  execution_id: Type.Union([text, Type.Null()]),
  status: text,
  result: optional(Type.Unknown()),
  result_omitted: optional(text),
  error: optional(text),
});

const outcomes = Type.Array(Type.Object({ name: text, kind: Type.Enum(stepKinds), value: optional(text) }));
const [integer, flag] = [Type.Integer(), optional(Type.Boolean())];

// oxfmt-ignore
const workflowFields = {
  waits: Type.Array(Type.Object({
    name: text, kind: Type.Enum(waitKinds), in_ms: optional(integer), tries: optional(integer), unknown: flag,
    topics: optional(Type.Array(text)), stops: stoppedCalls,
  })),
  can_stop: flag,
  failures: optional(Type.Integer({ description: "How many attempts have failed since the run last stored a step or waited" })),
  must_replay: optional(Type.Boolean({ description: "Begin nothing until the handler has asked for every earlier step and call" })),
  retry: Type.Object({
    max_attempts: integer, backoff: Type.Enum(["exponential", "fixed"]), initial_ms: integer, max_ms: integer, multiplier: Type.Number(),
    jitter: Type.Number(),
  }),
};

const workflow = Type.Object({ outcomes, ...workflowFields }, { description: "A workflow's run has this instead of `steps`" });
const forLibraries = { description: "For Pawl's libraries, which make a job's run a workflow at its first step. Other workers ignore it" };

const news = Type.Object({
  from: integer,
  count: integer,
  outcomes,
  cancelled: flag,
  family_at_work: optional(Type.Boolean({ description: "After a write without a name: a descendant is running, due or in a backoff" })),
  promoted: optional(Type.Object({ ...workflowFields, timeout_ms: integer }, forLibraries)),
});

// oxfmt-ignore
const attempt = Type.Object({
  token, type: text, payload: Type.Unknown(), job_id: text, execution_id: text, attempt: Type.Integer({ minimum: 1 }),
  scheduled_at: text, timeout_ms: Type.Integer({ minimum: 0 }), at_most_once: Type.Boolean(),
  last_attempt: optional(Type.Enum(["always", "unless_step"], { description: "A failure is final, always or unless a step is stored" })),
  checkpoint: optional(Type.Unknown()),
  namespace: text,
  labels: optional(Type.Record(text, text)),
  traceparent: optional(text),
  inputs: optional(Type.Record(text, text)),
  event_time: optional(text),
  upstream: optional(Type.Array(upstream)),
  heartbeat_timeout_ms: optional(Type.Integer({ minimum: 0 })),
  steps: optional(Type.Array(Type.Object({ name: text, kind: Type.Enum(jobStepKinds), value: text }), { description: "Don't run these" })),
  workflow: optional(workflow),
  promoted: optional(Type.Object(workflowFields, forLibraries)),
  chosen_settings: optional(Type.Array(text, { description: "With this feature: the job's fields that aren't at their defaults" })),
  step_key: optional(Type.String({ description: "The start of each step's key. Default: execution_id" })),
  ask_first: optional(Type.Boolean({ description: "Ask for room before the first step or sleep" })),
  news: optional(Type.Object({ title: text, text })),
});

export const takeResponse = Type.Object({
  attempts: Type.Array(attempt),
  newest: token,
  confirmed: Type.Array(token, { description: "All results of this call, which are stored now" }),
  cancel: Type.Array(token, { description: "Running attempts to stop" }),
  timed_out: optional(Type.Array(Type.Object({ token, error: text }), { description: "Those of `cancel` to report as `timeout`" })),
  steps: optional(
    Type.Array(Type.Object({ stored: Type.Boolean(), code: optional(text), error: optional(text), news: optional(news) }), {
      description: "One for each step of this call. After a refusal, stop that attempt",
    }),
  ),
  leave: Type.Boolean({ description: "A worker that is leaving can exit" }),
  features: Type.Array(text, { description: "Optional request fields that the member accepts" }),
  valid_for_ms: optional(Type.Integer({ description: "How long after you sent the call its attempts are guaranteed to be yours" })),
});

export type TakeBody = Static<typeof takeRequest>;
export type TakeReply = Static<typeof takeResponse>;
