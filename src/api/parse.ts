// Owns: from a checked body to a JobSpec or JobPatch: defaults, units, and the rules over more than one field. The shape of a body
// is checked by schemas.ts, cron and zones by src/schedule, payloads by the executors.
// (A10) A spec that leaves here is complete and can be done: its type is known, its payload fits the type, its schedule fires.

import { PawlError } from "../base/errors.ts";
import { nearest } from "../base/nearest.ts";
import { parseDuration, parseInstant } from "../base/time.ts";
import { carriesPayload, DEFAULT_QUEUE, isTimed, keyIn, usualQueue } from "../definition/spec.ts";
import type {
  ClassSpec, JobPatch, JobSpec, MisfireSpec, PlacementSpec, ResourcesSpec, RetrySpec, ScheduleSpec, WhenSpec,
} from "../definition/spec.ts";
import { usualOverlap } from "../definition/stored.ts";
import { limits } from "../limits.ts";
import { changedNeeds, containerNeeds } from "./containerneeds.ts";
import { afterOf, alertOf, checkUnchanged } from "./following.ts";
import type { WholeChange } from "./mergechange.ts";
import { checkFuture, scheduleSpecOf } from "./times.ts";
import type { AlertBody, DependsOnBody, MisfireBody, NewJobBody, ResourcesBody, RetryBody, ScheduleBody } from "./schemas.ts";

/** What checking a definition needs to know of this cluster. */
export type Known = {
  jobTypes(): readonly string[];
  validatePayload(jobType: string, payload: unknown, isAlert: boolean): void;
};

const retryDefault: RetrySpec = { maxAttempts: 3, backoff: "exponential", initialMs: 1_000, maxMs: 300_000, multiplier: 2, jitter: 0.1 };
const misfireDefault: MisfireSpec = { policy: "fire_once", withinMs: limits.misfireWithinDefaultMs, max: limits.misfireMaxDefault };
const placementDefault: PlacementSpec = { tags: [], mode: "all" };

/**
 * A whole definition with every default filled in, of the job that will be called `jobId`. A recurring job skips a due time while its last
 * run still runs.
 */
export function jobSpecOf(body: NewJobBody, known: Known, nowMs: number, jobId = body.job_id ?? ""): JobSpec {
  const schedule = whenOf(body, jobId, nowMs);
  if (schedule === undefined) throw refused("schedule_time", "a job needs schedule_time, schedule, depends_on or alert");
  checkMisfire(body.misfire, schedule);
  requireType(body.job_type, known);
  if (schedule.kind === "at") checkOwnLimit(body.max_concurrent, body.concurrency_key);
  const payload = payloadOf(body.payload ?? null);
  known.validatePayload(body.job_type, payload, schedule.kind === "alert");
  const needs = containerNeeds(body.job_type, payload, body.resources);
  return {
    schedule,
    class: classOf(needs === undefined ? body : { ...body, resources: needs }, schedule.kind, carriesPayload(payload)),
    payload,
    namespace: body.namespace ?? "default",
    description: body.description ?? "",
    labels: body.labels ?? {},
    paused: body.paused ?? false,
    ...(body.keep_result === true ? { keepsResult: true } : {}),
  };
}

const sharedClasses = new Map<string, ClassSpec>();
/** Of the last body that said nothing but its type: the next one of a list is mostly of the same. */
let lastPlain: PlainClass | undefined;
type PlainClass = { readonly type: string; readonly kind: WhenSpec["kind"]; readonly hasPayload: boolean; readonly made: ClassSpec };

function isPlain(body: NewJobBody): boolean {
  return (
    body.priority === undefined && body.overlap === undefined && body.delivery === undefined && body.misfire === undefined &&
    body.retry === undefined && body.timeout === undefined && body.placement === undefined && body.namespace === undefined &&
    body.max_concurrent === undefined && body.concurrency_key === undefined && body.queue === undefined && body.resources === undefined &&
    body.heartbeat_timeout === undefined
  );
}

/** Equal bodies get the same object: whoever handles many jobs recognises it without comparing. */
function classOf(body: NewJobBody, kind: WhenSpec["kind"], hasPayload: boolean): ClassSpec {
  if (!isPlain(body)) return sharedClassOf(body, kind, hasPayload);
  const { job_type: type } = body;
  if (lastPlain?.type !== type || lastPlain.kind !== kind || lastPlain.hasPayload !== hasPayload) {
    lastPlain = { type, kind, hasPayload, made: sharedClassOf(body, kind, hasPayload) };
  }
  return lastPlain.made;
}

function sharedClassOf(body: NewJobBody, kind: WhenSpec["kind"], hasPayload: boolean): ClassSpec {
  const { job_type, priority, overlap, delivery, misfire, retry, timeout, placement, namespace = "default" } = body;
  const limited = limitsOf(body, namespace);
  const isPlain = [misfire, retry, timeout, placement, limited].every((part) => part === undefined);
  const rest = isPlain ? "" : JSON.stringify([misfire, retry, timeout, placement, limited]);
  const key = `${priority} ${overlap} ${delivery} ${kind} ${hasPayload} ${namespace} ${rest}${job_type}`;
  const known = sharedClasses.get(key);
  if (known !== undefined) return known;
  const made: ClassSpec = {
    jobType: job_type,
    priority: priority ?? "medium",
    overlap: overlap ?? usualOverlap({ kind }),
    misfire: misfireOf(misfire ?? {}),
    retry: retryOf(retry ?? {}),
    timeoutMs: timeoutOf(timeout) ?? limits.timeoutDefaultMs,
    delivery: delivery ?? "at_least_once",
    placement: { ...placementDefault, ...placement },
    hasPayload,
    ...limited,
  };
  if (sharedClasses.size >= limits.sharedClassesMax) sharedClasses.clear();
  sharedClasses.set(key, made);
  return made;
}

/** What a body says of how many run at once, and where; undefined for nothing. */
function limitsOf(body: NewJobBody, namespace: string): Partial<ClassSpec> | undefined {
  const { max_concurrent: maxConcurrent, concurrency_key: key, queue, resources, heartbeat_timeout: heartbeat } = body;
  const usual = usualQueue(namespace);
  const isPlain = [maxConcurrent, key, queue, resources, heartbeat, usual].every((part) => part === undefined);
  if (isPlain) return undefined;
  const own = queue === DEFAULT_QUEUE && usual === undefined ? undefined : (queue ?? usual);
  return {
    ...(maxConcurrent === undefined ? {} : { maxConcurrent }),
    ...(key === undefined ? {} : { concurrencyKey: keyIn(namespace, key) }),
    ...(own === undefined ? {} : { queue: own }),
    ...(usual === undefined ? {} : { namespace }),
    ...(resources === undefined ? {} : { resources: neededOf(resources) }),
    ...(heartbeat === undefined ? {} : { heartbeatMs: heartbeatOf(heartbeat) }),
  };
}

function neededOf(body: ResourcesBody): ResourcesSpec {
  const needed = resourcesOf(body);
  if (needed.cpuMilli + needed.memoryMib === 0) throw refused("resources", 'name what it needs, like {"cpu": 0.5, "memory_mb": 512}');
  return needed;
}

/** Who limits a job that runs once means others too. */
function checkOwnLimit(most: number | null | undefined, key: string | null | undefined): void {
  if (typeof most !== "number" || typeof key === "string") return;
  const way = "to limit several jobs together give each the same concurrency_key, or put them into a queue with max_concurrent";
  throw refused("max_concurrent", `a job that runs once has nothing beside it; ${way}`, "unprocessable");
}

function resourcesOf({ cpu = 0, memory_mb: memoryMib = 0 }: ResourcesBody): ResourcesSpec {
  return { cpuMilli: Math.round(cpu * 1_000), memoryMib };
}

/** What a change names, and of that null as in a new job. `present`: the job as it is, where that was read. */
export function jobPatchOf(
  change: WholeChange, known: Known, nowMs: number, jobId: string, present: JobSpec | undefined,
): JobPatch {
  const { job_id: _, revision: __, ...named } = change;
  if (Object.keys(named).length === 0) throw new PawlError("invalid", "the body names nothing to change");
  if (change.job_type !== undefined) requireType(change.job_type, known);
  if (change.depends_on !== undefined) checkUnchanged(change.depends_on, present?.schedule);
  if (change.alert === null && present?.schedule.kind === "alert") throw refused("alert", "an alert needs one; DELETE ends the job");
  const schedule = whenOf({ ...change, depends_on: undefined }, jobId, nowMs);
  if (schedule === undefined && change.schedule_time === null) throw refused("schedule", "a job needs one; DELETE ends the job");
  const when = schedule ?? present?.schedule;
  const isOneShot = when?.kind === "at";
  if (when !== undefined) checkMisfire(change.misfire, when);
  if (isOneShot) checkOwnLimit(change.max_concurrent, change.concurrency_key ?? present?.class.concurrencyKey);
  const usual = classOf({ job_type: "" }, when?.kind ?? "cron", false);
  const { job_type: jobType, priority, overlap, misfire, retry, timeout, delivery, placement, payload, description, labels } = change;
  const { max_concurrent: maxConcurrent, concurrency_key: concurrencyKey, queue, heartbeat_timeout: heartbeat } = change;
  const resources = changedNeeds(change, present);
  const changed: Partial<ClassSpec> = {
    ...(jobType === undefined ? {} : { jobType }),
    ...(priority === undefined ? {} : { priority: priority ?? usual.priority }),
    ...(overlap === undefined ? {} : { overlap: overlap ?? usual.overlap }),
    ...(misfire === undefined ? {} : { misfire: misfireOf(misfire) }),
    ...(retry === undefined ? {} : { retry: retryOf(retry) }),
    ...(timeout === undefined ? {} : { timeoutMs: timeoutOf(timeout ?? undefined) ?? usual.timeoutMs }),
    ...(delivery === undefined ? {} : { delivery: delivery ?? usual.delivery }),
    ...(placement === undefined ? {} : { placement: { ...placementDefault, ...placement } }),
    // 0 and "" take a limit away (patched() in src/definition/spec.ts).
    ...(maxConcurrent === undefined ? {} : { maxConcurrent: maxConcurrent ?? 0 }),
    ...(concurrencyKey === undefined ? {} : { concurrencyKey: concurrencyKey ?? "" }),
    ...(queue === undefined ? {} : { queue: queue ?? "" }),
    ...(resources === undefined ? {} : { resources: resourcesOf(resources) }),
    ...(heartbeat === undefined ? {} : { heartbeatMs: heartbeat === null ? 0 : heartbeatOf(heartbeat) }),
  };
  return {
    schedule,
    class: changed,
    payload: payload === undefined ? undefined : payloadOf(payload),
    description: description === null ? "" : description,
    labels: labels === null ? {} : labels,
    ...(change.keep_result === undefined ? {} : { keepsResult: change.keep_result ?? false }),
  };
}

function requireType(jobType: string, known: Known): void {
  const types = known.jobTypes();
  if (types.includes(jobType)) return;
  const near = nearest(jobType, types);
  const meant = near === undefined ? "" : `; did you mean ${near}?`;
  const hint = jobType === "shell" ? "; nodes run commands when their settings say so: [shell] enabled = true" : meant;
  throw refused("job_type", `no executor for ${JSON.stringify(jobType)}; there are ${types.join(", ")}${hint}`, "unprocessable");
}

function payloadOf(payload: unknown): unknown {
  if (roomLeft(payload, limits.payloadMaxBytes) >= 0) return payload;
  const bytes = Buffer.byteLength(JSON.stringify(payload));
  if (bytes > limits.payloadMaxBytes) throw refused("payload", `${bytes} bytes, at most ${limits.payloadMaxBytes} are kept`, "too_large");
  return payload;
}

/** What a character takes in JSON at most, as \u0000 does, and what a number, a word or the marks around a field do. */
const CHAR_BYTES = 6;
const PLAIN_BYTES = 32;

/** How much of a room a value surely leaves as JSON; less than nothing when it may not fit. Cheap, as most payloads are small. */
function roomLeft(value: unknown, room: number): number {
  if (typeof value === "string") return room - CHAR_BYTES * value.length - PLAIN_BYTES;
  let left = room - PLAIN_BYTES;
  if (typeof value !== "object" || value === null) return left;
  const fields = value as Readonly<Record<string, unknown>>;
  for (const name in fields) {
    left = roomLeft(fields[name], left - CHAR_BYTES * name.length);
    if (left < 0) return left;
  }
  return left;
}

type Timed = { readonly schedule_time?: string | null | undefined; readonly schedule?: ScheduleBody | undefined };

type Whenever = Timed & { readonly depends_on?: DependsOnBody | undefined; readonly alert?: AlertBody | null | undefined };

/** What makes the job due, undefined when the body does not say it. */
function whenOf(body: Whenever, jobId: string, nowMs: number): WhenSpec | undefined {
  const { schedule_time, schedule, depends_on, alert } = body;
  // As a list of jobs is, a million times.
  if ((schedule != null) !== (schedule_time != null) && depends_on == null && alert == null) return scheduleOf(body, jobId, nowMs);
  const [first, second] = (["schedule_time", "schedule", "depends_on", "alert"] as const).filter((name) => body[name] != null);
  if (second !== undefined) throw refused(second, `a job has either ${first} or ${second}, not both`);
  if (body.depends_on !== undefined) return afterOf(body.depends_on);
  return body.alert == null ? scheduleOf(body, jobId, nowMs) : alertOf(body.alert);
}

/** Without due times of its own a job misses none. */
function checkMisfire(misfire: MisfireBody | undefined, when: WhenSpec): void {
  if (misfire === undefined || isTimed(when)) return;
  const field = when.kind === "after" ? "depends_on" : "alert";
  throw refused("misfire", `a job with ${field} has no due times of its own that it could miss; leave it out`, "unprocessable");
}

/** The schedule that a body names, undefined if none. A past schedule_time is due at once; a schedule without a future never is. */
function scheduleOf(body: Timed, jobId: string, nowMs: number): ScheduleSpec | undefined {
  if (typeof body.schedule_time === "string") return { kind: "at", atMs: parseInstant(body.schedule_time, "schedule_time") };
  if (body.schedule === undefined) return undefined;
  const spec = scheduleSpecOf(body.schedule, jobId);
  checkFuture(spec, jobId, nowMs);
  return spec;
}

function timeoutOf(timeout: string | undefined): number | undefined {
  if (timeout === undefined) return undefined;
  return bounded(parseDuration(timeout, "timeout"), "timeout", 1, limits.timeoutMaxMs);
}

function heartbeatOf(timeout: string): number {
  return bounded(parseDuration(timeout, "heartbeat_timeout"), "heartbeat_timeout", limits.heartbeatTimeoutMinMs, limits.timeoutMaxMs);
}

function misfireOf(body: MisfireBody): MisfireSpec {
  const within = body.within === undefined ? misfireDefault.withinMs : parseDuration(body.within, "misfire.within");
  return {
    policy: body.policy ?? misfireDefault.policy,
    withinMs: bounded(within, "misfire.within", 0, limits.timeoutMaxMs),
    max: body.max ?? misfireDefault.max,
  };
}

function retryOf(body: RetryBody): RetrySpec {
  const initialMs = body.initial_delay === undefined ? retryDefault.initialMs : parseDuration(body.initial_delay, "retry.initial_delay");
  const maxMs = body.max_delay === undefined ? Math.max(initialMs, retryDefault.maxMs) : parseDuration(body.max_delay, "retry.max_delay");
  bounded(initialMs, "retry.initial_delay", 0, limits.timeoutMaxMs);
  bounded(maxMs, "retry.max_delay", 0, limits.timeoutMaxMs);
  if (maxMs < initialMs) throw refused("retry.max_delay", "is less than retry.initial_delay", "unprocessable");
  return {
    maxAttempts: body.max_attempts ?? retryDefault.maxAttempts,
    backoff: body.backoff ?? retryDefault.backoff,
    initialMs,
    maxMs,
    multiplier: body.multiplier ?? retryDefault.multiplier,
    jitter: body.jitter ?? retryDefault.jitter,
  };
}

function bounded(ms: number, field: string, minMs: number, maxMs: number): number {
  if (ms >= minMs && ms <= maxMs) return ms;
  throw refused(field, `must be between ${minMs} ms and ${maxMs / 86_400_000} days`, "unprocessable");
}

function refused(field: string, why: string, code: "invalid" | "unprocessable" | "too_large" = "invalid"): PawlError {
  return new PawlError(code, `${field}: ${why}`, { field });
}
