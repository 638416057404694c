// Turns the library's options into the API's job fields.

import { durationMsOf } from "../base/duration.ts";
import { isObject } from "../base/values.ts";
import { limits } from "../limits.ts";
import { checkNames, invalid } from "./errors.ts";
import { concurrencyKeyText } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import type { KeepSettings } from "./retention-types.ts";
import { isoDuration, isRecurring, SCHEDULE_OPTIONS, timeFields, type WireFields } from "./schedule-fields.ts";
import type { Duration, EnqueueOptions, JobDefinition, JobSettings, RetrySettings } from "./types.ts";

// oxfmt-ignore
export const SETTINGS: readonly (keyof JobSettings)[] = [
  "retry", "timeout", "heartbeatTimeout", "priority", "queue", "concurrencyKey", "maxConcurrent", "delivery", "overlap", "misfire", "tags",
  "labels", "description", "owner", "rate", "burst", "keep", "expires",
];
export const ONE_OFF_OPTIONS = ["key", "in", "at", "timezone", "traceparent", ...SETTINGS];
export const ENQUEUE_OPTIONS = ["key", "in", ...SCHEDULE_OPTIONS, "traceparent", ...SETTINGS];
const RETRY_OPTIONS: readonly (keyof RetrySettings)[] = ["attempts", "delay", "maxDelay", "backoff", "multiplier", "jitter", "invalid"];
const KEEP_OPTIONS = ["completed", "failed"] as const;
const DEFAULT_MAX_DELAY_MS = 300_000;

export function checkDefinition(job: JobDefinition, field = "job"): void {
  if (typeof job?.type !== "string" || !isObject(job.options)) throw invalid(field, "expected a definition from defineJob()");
}

/** Whether a job's key is taken only while the job is unfinished. */
export function isUnique(defaults: Pick<EnqueueOptions, "unique">, own: Pick<EnqueueOptions, "unique">): boolean {
  const unique: unknown = own.unique ?? defaults.unique;
  if (unique !== undefined && unique !== "unfinished") throw invalid("unique", 'expected "unfinished"');
  return unique !== undefined;
}

/** The job's concurrency key, if that orders it. */
export function orderKeyOf({ concurrency_key: key, max_concurrent: limit }: WireFields): string | undefined {
  return typeof key === "string" && (limit ?? 1) === 1 ? key : undefined;
}

/** All fields except the id, namespace and payload. */
export function jobFields(
  link: ClusterLink,
  job: JobDefinition,
  options: EnqueueOptions,
  time = timeFields(options, link.system.wallMs()),
): Record<string, unknown> {
  const fields = { job_type: job.type, keep_result: true };
  if (mayHaveSettings(job.options) || mayHaveSettings(options)) {
    link.noteQueue(addDefined(fields, settingFields(job.options, options))["queue"]);
    if (!isRecurring(options)) link.noteOrderingKey(orderKeyOf(fields), (fields as WireFields)["queue"]);
  }
  if ("retry" in fields) warnOfCap(link, job, options);
  const isOneOff = !isRecurring(options) && options.before === undefined;
  return addDefined(Object.assign(fields, time), { traceparent: isOneOff ? traceparentOf(options.traceparent) : undefined });
}

/** Other job queues let a backoff grow without limit, so a policy that was copied from one gives up far sooner than its author expects. */
function warnOfCap(link: ClusterLink, { type, options }: JobDefinition, own: JobSettings): void {
  const get = <Name extends keyof RetrySettings>(name: Name): RetrySettings[Name] => own.retry?.[name] ?? options.retry?.[name];
  if (get("maxDelay") !== undefined || get("backoff") === "fixed") return;
  const firstMs = durationMsOf(get("delay") ?? 1_000, "retry.delay");
  const capMs = Math.max(firstMs, DEFAULT_MAX_DELAY_MS);
  if (firstMs * (get("multiplier") ?? 2) ** ((get("attempts") ?? 3) - 2) > capMs) {
    link.warnOnce(
      `cap ${type}`,
      `the retry delays of ${type} stop growing at ${capMs / 1_000} seconds; set retry.maxDelay to choose the limit`,
    );
  }
}

function mayHaveSettings(options: object): boolean {
  for (const name in options) if (SETTINGS.includes(name as keyof JobSettings)) return true;
  // `for...in` skips the getters of a class, so assume that anything but a plain object may have settings.
  return Object.getPrototypeOf(options) !== Object.prototype;
}

/** Copies only the fields that have a value. Most fields are undefined, and copying and serializing them would waste time. */
function addDefined(fields: Record<string, unknown>, more: WireFields): Record<string, unknown> {
  for (const name in more) if (more[name] !== undefined) fields[name] = more[name];
  return fields;
}

export function settingFields(defaults: JobSettings, own: JobSettings): WireFields {
  for (const each of [defaults, own]) for (const name of SETTINGS) checkSetting(name, each[name]);
  const get = <Name extends keyof JobSettings>(name: Name): JobSettings[Name] => own[name] ?? defaults[name];
  return {
    retry: get("retry") === undefined ? undefined : retryFields(defaults.retry ?? {}, own.retry ?? {}),
    timeout: isoDuration(get("timeout"), "timeout"),
    heartbeat_timeout: isoDuration(get("heartbeatTimeout"), "heartbeatTimeout"),
    expires: isoDuration(get("expires"), "expires"),
    priority: get("priority"),
    queue: get("queue"),
    concurrency_key: concurrencyKeyText(get("concurrencyKey")),
    max_concurrent: get("maxConcurrent"),
    rate: get("rate"),
    burst: get("burst"),
    // False is the default, which a stored job leaves out.
    delivery: get("delivery"),
    overlap: get("overlap"),
    misfire: get("misfire") && { policy: get("misfire") },
    placement: get("tags") && { tags: get("tags") },
    labels: get("labels") && { ...defaults.labels, ...own.labels },
    description: get("description"),
    owner: get("owner"),
    keep: get("keep") === undefined ? undefined : keepFields(defaults.keep ?? {}, own.keep ?? {}),
  };
}

/** Refuses what JSON would drop or empty. The cluster checks the rest. */
function checkSetting(field: string, value: unknown, isPart = false): void {
  if (value === undefined) return;
  if (typeof value === "number" && !Number.isFinite(value)) throw invalid(field, `expected a finite number, not ${value}`);
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (/Function|Symbol|Map|Set|Promise/.test(kind)) {
    throw invalid(field, `expected a plain value, not a ${kind}; if it depends on the payload, pass it in the options of each call`);
  }
  if (typeof value !== "object" || value === null || isPart) return;
  for (const [name, part] of Object.entries(value)) checkSetting(`${field}.${name}`, part, true);
}

function keepFields(defaults: KeepSettings, own: KeepSettings): WireFields {
  for (const each of [defaults, own]) {
    if (!isObject(each)) throw invalid("keep", 'expected an object, like { completed: "1h" }');
    checkNames(each, KEEP_OPTIONS, "keep");
  }
  return Object.fromEntries(KEEP_OPTIONS.map((name) => [name, keepDuration(own[name] ?? defaults[name], `keep.${name}`)]));
}

function keepDuration(value: Duration | undefined, field: string): string | undefined {
  return value === undefined ? undefined : isoDuration(Math.max(limits.keepMinMs, durationMsOf(value, field)), field);
}

function retryFields(defaults: RetrySettings, own: RetrySettings): WireFields {
  for (const each of [defaults, own]) checkNames(each, RETRY_OPTIONS, "retry");
  if (typeof (defaults.invalid ?? false) !== "boolean") throw invalid("retry.invalid", "expected true or false");
  if (own.invalid !== undefined && own.invalid !== (defaults.invalid ?? true)) {
    throw invalid("retry.invalid", "belongs in the job's definition, where the worker reads it");
  }
  return {
    max_attempts: own.attempts ?? defaults.attempts,
    initial_delay: isoDuration(own.delay ?? defaults.delay, "retry.delay"),
    max_delay: isoDuration(own.maxDelay ?? defaults.maxDelay, "retry.maxDelay"),
    backoff: own.backoff ?? defaults.backoff,
    multiplier: own.multiplier ?? defaults.multiplier,
    jitter: own.jitter ?? defaults.jitter,
  };
}

// Finds the active OpenTelemetry span without importing its API. All 1.x copies of that API share their state through global symbols.

type Span = { spanContext(): { readonly traceId: string; readonly spanId: string; readonly traceFlags: number } };
type Registry = { readonly context?: { active(): { getValue(key: symbol): Span | undefined } } };

const REGISTRY = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const TRACEPARENT = /^00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}$/;

/** Ignores a malformed traceparent. It may come from an untrusted request header, and must not cause the job to be rejected. */
export function traceparentOf(given: string | undefined): string | undefined {
  const text = given ?? activeTraceparent();
  return typeof text === "string" && TRACEPARENT.test(text) ? text : undefined;
}

function activeTraceparent(): string | undefined {
  const span = (Reflect.get(globalThis, REGISTRY) as Registry | undefined)?.context?.active().getValue(SPAN)?.spanContext();
  return span && `00-${span.traceId}-${span.spanId}-${(span.traceFlags & 0xff).toString(16).padStart(2, "0")}`;
}
