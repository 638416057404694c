// Defines the fields of a job, one row per field. Add new rows at the end of their table, because fields are stored in table order.
// - These rows determine the API's schemas and types, and how each field is parsed, stored and checked against the state version. They also
//   generate the CLI's flags, the dashboard's lists and the manual's table (src/adding.md).
// - api/parse.ts handles `job_type`, `payload`, `schedule`, `depends_on` and `alert`, and any rule that involves several fields.

import { limits } from "../limits.ts";
import { targetLimits } from "../limits/targets.ts";
import { QUEUE } from "./queues.ts";
import { RATE } from "./rate.ts";

export const QUEUE_NAME = "^(?!\\.{1,2}$)[A-Za-z0-9._-]{1,63}$";
export const NAMESPACE = "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$";
const TRACEPARENT = "^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$";

// oxfmt-ignore
/** The policies that decide when and where a job runs. Jobs with identical policies share one stored copy. */
export const policyRows = {
  /** Which jobs start first when there aren't enough slots. */
  priority: {
    key: "priority", kind: "word", words: ["high", "medium", "low"], omitted: "medium",
    flag: "--priority <priority>", help: "which jobs start first when there aren't enough slots",
  },
  /** What to do if a run is due while the previous one is still waiting or running. */
  overlap: {
    key: "overlap", kind: "word", words: ["allow", "skip", "queue", "cancel_running"], omitted: "skip",
    otherwise: "`skip`; `allow` for a one-off job; `queue` with `depends_on` or `alert`",
    flag: "--overlap <policy>", help: "what to do if a run is due while the previous one is still waiting or running",
    see: "schedules.md#overlapping-runs",
  },
  /** What to do about missed runs. */
  misfire: {
    key: "misfire", kind: "group",
    parts: {
      policy: {
        key: "policy", kind: "word", words: ["fire_once", "fire_all", "skip", "fire_once_within"], omitted: "fire_once",
        flag: "--misfire <policy>", help: "what to do about missed runs", see: "schedules.md#missed-runs",
      },
      within: {
        key: "withinMs", kind: "duration", omitted: 60_000, default: limits.misfireWithinDefaultMs,
        help: "after an outage, all missed runs catch up if none is older than this",
      },
      max: {
        key: "max", kind: "integer", schema: { minimum: 1, maximum: limits.misfireMaxMax },
        omitted: 100, default: limits.misfireMaxDefault, help: "the most missed runs that `fire_all` catches up",
      },
    },
  },
  /** How many times a run is attempted, and how long Pawl waits between attempts. */
  retry: {
    key: "retry", kind: "group",
    parts: {
      max_attempts: {
        key: "maxAttempts", kind: "integer", schema: { minimum: 1, maximum: limits.attemptsMax }, omitted: 3,
        flag: "--max-attempts <n>", help: "the most attempts per run, including the first",
      },
      backoff: { key: "backoff", kind: "word", words: ["exponential", "fixed"], omitted: "exponential", help: "whether the delay grows" },
      initial_delay: {
        key: "initialMs", kind: "duration", omitted: 1_000, flag: "--retry-delay <duration>", help: "the delay before the first retry",
      },
      max_delay: {
        key: "maxMs", kind: "duration", omitted: 300_000, help: "the longest delay; a longer `initial_delay` raises the default",
      },
      multiplier: {
        key: "multiplier", kind: "number", schema: { minimum: 1, maximum: 100 }, omitted: 2,
        help: "the factor by which an exponential delay grows",
      },
      jitter: {
        key: "jitter", kind: "number", schema: { minimum: 0, maximum: 1 }, omitted: 0.1, help: "the fraction by which a delay varies",
      },
    },
  },
  /** The time limit for each attempt, such as "5m". */
  timeout: {
    key: "timeoutMs", kind: "duration", minMs: 1, omitted: 3_600_000, default: limits.timeoutDefaultMs,
    flag: "--timeout <duration>", help: "the time limit for each attempt",
  },
  /** With "at_most_once", a run is never retried, even if its node is lost. */
  delivery: {
    key: "delivery", kind: "word", words: ["at_least_once", "at_most_once"], omitted: "at_least_once",
    flag: "--at-most-once", sets: "at_most_once", help: "never retry a run, even if its node is lost (at_most_once)",
    see: "retries.md#when-an-effect-must-not-happen-twice",
  },
  /** Which nodes may run the job, selected by tag. */
  placement: {
    key: "placement", kind: "group",
    parts: {
      tags: { key: "tags", kind: "tags", flag: "--tag <tags>", help: "run only on nodes with these tags" },
      mode: { key: "mode", kind: "word", words: ["any", "all"], omitted: "all", help: "whether a node needs any or all of the tags" },
    },
  },
  /** The concurrency limit of this job, or of all jobs with its concurrency key. */
  max_concurrent: {
    key: "maxConcurrent", kind: "integer", optional: true, otherwise: "1; no limit with overlap `allow`",
    schema: { minimum: 1, maximum: limits.liveExecutionsMax, description: "The most executions that can run at once" },
    flag: "--max-concurrent <n>", help: "the concurrency limit of this job, or of all jobs with its concurrency key",
    see: "sharing.md#one-run-at-a-time",
  },
  /** Jobs with the same namespace and key share one concurrency limit. The stored key is prefixed with the namespace. */
  concurrency_key: {
    key: "concurrencyKey", kind: "text", optional: true,
    schema: { pattern: "^[^\\u0000-\\u001f\\u007f]{1,128}$", description: "1 to 128 characters, like customer-7" },
    flag: "--concurrency-key <key>", help: "share the concurrency limit with jobs in the namespace that have this key",
  },
  /** The queue that the job's runs wait in. Defaults to its namespace's queue. */
  queue: {
    key: "queue", kind: "text", optional: true, otherwise: "its namespace's queue",
    schema: { pattern: QUEUE, description: "1 to 63 letters, digits, . _ or -, optionally after its namespace and a colon" },
    flag: "--queue <name>", help: "the queue to wait in, instead of its namespace's queue", see: "sharing.md#queue-weights-and-priorities",
  },
  /** The CPUs and memory that a node must have free for a run. */
  resources: {
    key: "resources", kind: "group", optional: true,
    parts: {
      cpu: {
        key: "cpuMilli", kind: "processors",
        schema: { minimum: 0.001, maximum: 1_024, description: "CPUs that an execution needs, like 0.5" },
        flag: "--cpu <n>", help: "how many CPUs a node must have free, like 0.5", see: "sharing.md#cpu-and-memory",
      },
      memory_mb: {
        key: "memoryMib", kind: "mebibytes",
        schema: { minimum: 1, maximum: limits.memoryMaxMib, description: "MiB of memory that it needs" },
        flag: "--memory <mib>", help: "how many MiB of memory a node must have free",
      },
    },
  },
  /** Fails an attempt that shows no sign of life for this long. */
  heartbeat_timeout: {
    key: "heartbeatMs", kind: "duration", minMs: limits.heartbeatTimeoutMinMs, optional: true,
    flag: "--heartbeat-timeout <duration>", help: "fail an attempt that is silent for this long", see: "retries.md#resume-long-work",
  },
  /** Runs the job on every member, or on every node with the placement tags. */
  every_node: {
    key: "everyNode", kind: "boolean", optional: true,
    schema: { description: "Each member gets a copy of the job; with placement tags, each member or worker that has them" },
    flag: "--every-node", help: "run on every member, or on every node with the tags", see: "placement.md#on-every-node",
  },
  /** The rate limit that jobs with this concurrency key and this rate share, such as "100/1m". */
  rate: {
    key: "rate", kind: "text", optional: true,
    schema: { pattern: RATE, description: "a number of starts per period, like 100/1m or 5/1d" },
    flag: "--rate <count/time>", help: "the rate limit of its concurrency key, like 100/1m", see: "sharing.md#one-limit-per-customer",
  },
  /** How many extra runs `rate` allows after a quiet period. */
  burst: {
    key: "burst", kind: "integer", optional: true,
    schema: { minimum: 0, maximum: limits.liveExecutionsMax, description: "Extra starts that the rate allows after a quiet period" },
    flag: "--burst <n>", help: "how many extra runs its rate allows after a quiet period",
  },
  /** Fails the run when an attempt times out, even if it has attempts left. */
  give_up_on_timeout: {
    key: "givesUpOnTimeout", kind: "boolean", optional: true,
    schema: { description: "Don't retry an attempt that timed out" },
    flag: "--give-up-on-timeout", help: "don't retry an attempt that timed out",
  },
  /** Before state version 8, it allows steps and signals of up to 256 KiB each. */
  large_values: { key: "hasLargeValues", kind: "boolean", optional: true, use: "stored" },
  /** How long a run of an HTTP job waits for an unreachable target without using attempts, such as "7d". */
  wait_for_target: {
    key: "targetWaitMs", kind: "duration", minMs: targetLimits.waitMinMs, maxMs: targetLimits.waitMaxMs, optional: true,
    flag: "--wait-for-target <duration>", help: "how long a request waits for an unreachable target without using attempts",
    see: "http.md#wait-for-a-target",
  },
  /** How long after it became due a run may still start an attempt, such as "10m". */
  expires: {
    key: "expiresMs", kind: "duration", minMs: limits.expiresMinMs, maxMs: limits.expiresMaxMs, optional: true,
    flag: "--expires <duration>", help: "how long after it became due a run may still start an attempt", see: "schedules.md#late-runs",
  },
} as const satisfies FieldRows;

// oxfmt-ignore
/** The fields that are stored separately for each job. */
export const propertyRows = {
  /** The job's namespace, which decides who may see and change it. */
  namespace: {
    key: "namespace", kind: "text", schema: { pattern: NAMESPACE, description: "1 to 63 lowercase letters, digits or inner hyphens" },
    omitted: "default", otherwise: "the only one that you can write to, or else `default`", fixed: true,
    flag: "--namespace <name>", help: "the job's namespace",
  },
  /** What the job is for. */
  description: {
    key: "description", kind: "text", schema: { maxLength: limits.descriptionMaxChars },
    flag: "--description <text>", help: "what the job is for",
  },
  /** Key-value pairs for finding and filtering jobs. */
  labels: { key: "labels", kind: "labels", flag: "--label <name=value>", help: "a label to find the job by" },
  /** Creates the job paused. */
  paused: { key: "paused", kind: "boolean", fixed: true, flag: "--paused", help: "create the job paused" },
  /** Keeps each run's result, up to 256 KiB of JSON. */
  keep_result: {
    key: "keepsResult", kind: "boolean", optional: true,
    schema: { description: "Keep each execution's result for the jobs that run after it" },
    flag: "--keep-result", help: "keep each run's result, up to 256 KiB, for the jobs that run after it",
    see: "chains.md#pass-results-to-the-next-job",
  },
  /** Who to contact about the job; shown in lists and alerts. */
  owner: {
    key: "owner", kind: "text", schema: { maxLength: 128, description: "Who to contact about the job" }, optional: true,
    flag: "--owner <text>", help: "who to contact about the job; shown in lists and alerts",
  },
  /** The encoding of the command's output, such as "latin1". */
  output_encoding: {
    key: "outputEncoding", kind: "text", optional: true, otherwise: "UTF-8",
    schema: { maxLength: 32, description: "The encoding of the command's output, like latin1 or shift_jis" },
    flag: "--output-encoding <name>", help: "the encoding of its command's output, like latin1", see: "output.md",
  },
  /** What exit codes mean, such as "100=ok 1=warn 3=give-up". */
  exit_codes: {
    key: "exitCodes", kind: "text", optional: true, otherwise: "`0=ok other=retry`",
    schema: { maxLength: 256, description: "What the exit codes of a command or container mean, like 75=retry 100=ok 3=give-up 1=warn" },
    flag: "--exit-codes <rules>", help: 'what exit codes mean, like "100=ok 1=warn 3=give-up"', see: "retries.md#exit-codes-and-statuses",
  },
  /** Rules that map HTTP status codes to outcomes, such as "404=ok 4xx=give-up". */
  status_codes: {
    key: "statusCodes", kind: "text", optional: true, otherwise: "`200-299=ok other=retry`",
    schema: { maxLength: 256, description: "What the statuses of an http job mean, like 404=ok 400-499=give-up 429=retry" },
    flag: "--status-codes <rules>", help: 'what HTTP statuses mean, like "404=ok 4xx=give-up"', see: "retries.md#exit-codes-and-statuses",
  },
  /** How long to keep each run's output. */
  keep_output: {
    key: "keepOutputMs", kind: "duration", minMs: limits.keepOutputMinMs, maxMs: limits.keepOutputMaxMs, optional: true,
    otherwise: "as long as there is space",
    flag: "--keep-output <duration>", help: "how long to keep each run's output", see: "output.md#how-long-output-is-kept",
  },
  /** Values that you can set when you trigger the job. */
  inputs: {
    key: "inputs", kind: "inputs", optional: true,
    flag: "--input <name[=default]>", help: "a value that you can set when you trigger the job", see: "running.md#inputs",
  },
  /** The W3C trace context that the job's runs continue. Only one-off jobs and jobs with `depends_on` keep it. */
  traceparent: {
    key: "traceparent", kind: "text", optional: true, fixed: true,
    schema: { pattern: TRACEPARENT, description: "a W3C traceparent, like 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01" },
    flag: "--traceparent <value>", help: "the W3C trace that a one-off or dependent job continues", see: "http.md#traces",
  },
  /** How long the job's payload, result and output are kept once it has finished. */
  keep: {
    key: "keep", kind: "group", optional: true,
    parts: {
      completed: {
        key: "completedMs", kind: "duration", minMs: limits.keepMinMs, maxMs: limits.keepMaxMs, otherwise: "the namespace's",
        flag: "--keep-completed <duration>", help: "how long to keep its payload and result, unless it failed",
        see: "finished-jobs.md#keep-less",
      },
      failed: {
        key: "failedMs", kind: "duration", minMs: limits.keepMinMs, maxMs: limits.keepMaxMs, otherwise: "the namespace's",
        flag: "--keep-failed <duration>", help: "how long to keep its payload and dead letter if it failed",
      },
    },
  },
  /** Marks a CronJob that was imported with its safeguards. Without it, 0.8.0's `pawl apply` would take them away. */
  lost_if_evicted: { key: "isLostIfEvicted", kind: "boolean", optional: true, schema: { enum: [true] }, use: "internal" },
} as const satisfies FieldRows;

// The shape of a row, and the types derived from a table of rows.

/** Maps each kind of field to [API type, internal type]. For "word" and "group", the field's own row defines the types. */
type Forms = {
  text: [string, string];
  boolean: [boolean, boolean];
  integer: [number, number];
  number: [number, number];
  /** Requests use a form like "5m" or "PT5M". Responses always use ISO 8601. The internal value is in milliseconds. */
  duration: [string, number];
  /** The internal value is in thousandths of a CPU. */
  processors: [number, number];
  mebibytes: [number, number];
  tags: [readonly string[], readonly string[]];
  labels: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
  /** Maps input names to their defaults. */
  inputs: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
};

export type FieldKind = keyof Forms | "word" | "group";

export type FieldRow = {
  /** The field's name internally and in storage. */
  readonly key: string;
  readonly kind: FieldKind;
  readonly words?: readonly string[];
  /** The fields of a group. An update may set just some of them. */
  readonly parts?: FieldRows;
  /** The field's limits and description, written as JSON Schema. */
  readonly schema?: Readonly<Record<string, string | number | readonly boolean[]>>;
  readonly minMs?: number;
  /** Defaults to 30 days. */
  readonly maxMs?: number;
  /**
   * When the field has this value, it is left out of the stored job. `omitted` defaults to the field's empty value. Never change it,
   * because stored jobs rely on it.
   */
  readonly omitted?: unknown;
  /** The value used when a caller doesn't set the field. If absent, `omitted` is used. Only `default` may change between releases. */
  readonly default?: unknown;
  /** An empty value means that the field is unset, and responses leave it out. New fields must be optional. */
  readonly optional?: true;
  /** The field can only be set when the job is created. */
  readonly fixed?: true;
  /** Users can't choose such a field. Only old data has a "stored" one, and Pawl's own programs send and read an "internal" one. */
  readonly use?: "stored" | "internal";
  readonly flag?: string;
  /** For a flag that takes no argument, the value that it gives the field. */
  readonly sets?: string;
  readonly help?: string;
  /** Used in the manual. `otherwise` describes the default value, and `see` names a page that explains the field. */
  readonly otherwise?: string;
  readonly see?: string;
};

/** Keyed by the field's API name. */
export type FieldRows = Readonly<Record<string, FieldRow>>;

type Plain<Row, Side extends 0 | 1> = Row extends { words: readonly (infer Word)[] }
  ? Word
  : Row extends { kind: infer Of extends keyof Forms }
    ? Forms[Of][Side]
    : never;
type Flat<T> = { [Name in keyof T]: T[Name] } & {};
type Optional = { optional: true };

type Value<Row> = Row extends { parts: infer Parts extends FieldRows } ? Values<Parts> : Plain<Row, 1>;
/** The fields in their internal form. */
export type Values<T extends FieldRows> = Flat<
  { readonly [Name in keyof T as T[Name] extends Optional ? never : T[Name]["key"]]: Value<T[Name]> } & {
    readonly [Name in keyof T as T[Name] extends Optional ? T[Name]["key"] : never]?: Value<T[Name]> | undefined;
  }
>;

type Input<Row> = Row extends { parts: infer Parts } ? Inputs<Parts> : Plain<Row, 0>;
/** The fields as callers send them. */
export type Inputs<T> = Flat<{ -readonly [Name in keyof T]?: Input<T[Name]> }>;

/** The fields as they appear in responses. */
export type Shown<T> = Flat<
  { -readonly [Name in keyof T as T[Name] extends Optional ? never : Name]: Required<Input<T[Name]>> } & {
    -readonly [Name in keyof T as T[Name] extends Optional ? Name : never]?: Input<T[Name]>;
  }
>;

export type Public<T> = { [Name in keyof T as T[Name] extends { use: string } ? never : Name]: T[Name] };
export type Changeable<T> = { [Name in keyof T as T[Name] extends { fixed: true } ? never : Name]: T[Name] };
