// Owns: from a checked body to a JobSpec or JobPatch: the rules over more than one field. The shape of a body
// is checked by schemas.ts, cron and zones by src/schedule, payloads by the executors.
// (A10) A spec that leaves here is complete and can be done: its type is known, its payload fits the type, its schedule fires.

import { PawlError } from "../base/errors.ts";
import { nearest } from "../base/didyoumean.ts";
import { parseDuration, parseInstant } from "../base/time.ts";
import { checkCodes } from "../definition/codes.ts";
import { checkTargetWait } from "../definition/targets.ts";
import { parseFields } from "../definition/convert.ts";
import { carriesPayload, DEFAULT_QUEUE, isTimed, keyIn, usualQueue, withFittingTrace } from "../definition/spec.ts";
import type { BootSpec, ClassSpec, JobPatch, JobSpec, ScheduleSpec, WhenSpec } from "../definition/spec.ts";
import { policyFields, propertyFields, valuesOf } from "../definition/table.ts";
import type { FieldValues } from "../definition/table.ts";
import { measuredJson, usualOverlap } from "../definition/stored.ts";
import { limits } from "../limits.ts";
import { isEncoding } from "../worker/output/encoding.ts";
import { changedNeeds, containerNeeds } from "./job-input/container-resources.ts";
import { afterOf, alertOf, checkUnchanged } from "./job-input/dependencies.ts";
import type { WholeChange } from "./job-input/merge-patch.ts";
import { checkFuture, scheduleSpecOf, withoutPhrase } from "./job-input/schedule.ts";
import { changedPlacement, templatePlacement } from "./job-input/template-placement.ts";
import type { AlertBody, DependsOnBody, NewJobBody, ScheduleBody } from "./schemas.ts";
import { checkInputs } from "./job-input/inputs.ts";
import { bootSpecOf, everyNodeOf } from "./job-input/every-node.ts";
import { checkKeyRate } from "./job-input/key-rate.ts";
import { checkQueueOwner } from "./job-input/queue-owner.ts";
import { InputError } from "./problem.ts";
import { refuseKeep, showKeep } from "./job-input/keep.ts";

const EVERY_NODE_JOB = "a job that runs on every node";

/** What checking a definition needs to know of this cluster. */
export type Known = {
  jobTypes(): readonly string[];
  validatePayload(jobType: string, payload: unknown, isAlert: boolean): void;
};

const defaultSpec = { schedule: undefined, class: undefined, payload: null, ...valuesOf(propertyFields, "default") };
const defaultPolicies = valuesOf(policyFields, "default") as Omit<ClassSpec, "jobType" | "hasPayload">;
const classNames: ReadonlySet<string> = new Set([...policyFields.map(({ name }) => name), "namespace"]);

/**
 * A whole definition with every default filled in, of the job that will be called `jobId`. A recurring job skips a due time while its last
 * run still runs. `fallback` is the schedule of a body that names none.
 */
export function jobSpecOf(body: NewJobBody, known: Known, nowMs: number, jobId = body.job_id ?? "", fallback?: WhenSpec): JobSpec {
  try {
    return checkedSpec(body, known, nowMs, jobId, fallback);
  } catch (error) {
    throw withOtherProblems(error, fieldChecks(body, known, nowMs, jobId));
  }
}

/** Checks the shape of a job from a file. A refusal also says what is wrong with the fields that have the right shape. */
export function checkedJobBody(
  value: unknown, check: (value: unknown) => NewJobBody, known: Known, nowMs: number, declaresType = false,
): NewJobBody {
  try {
    return check(value);
  } catch (error) {
    if (!(error instanceof InputError) || typeof value !== "object" || value === null) throw error;
    const topOf = ({ field }: { readonly field: string }): string => field.split(".", 1)[0] ?? "";
    const wrong = new Set(error.errors.map(topOf));
    // What a payload needs depends on whether the job is an alert.
    if (wrong.has("alert")) wrong.add("payload");
    let rest: NewJobBody;
    try {
      rest = check(Object.fromEntries(Object.entries(value).filter(([name]) => !wrong.has(name))));
    } catch {
      throw error;
    }
    const others = problemsOf(fieldChecks(rest, known, nowMs, rest.job_id ?? ""), [])
      .filter((each) => topOf(each) in rest && !(declaresType && each.field === "job_type"));
    throw others.length === 0 ? error : new InputError(error.code as "invalid" | "unprocessable", [...error.errors, ...others]);
  }
}

function fieldChecks(body: NewJobBody, known: Known, nowMs: number, jobId: string): (() => unknown)[] {
  return [
    () => whenOf(body, jobId, nowMs),
    () => requireType(body.job_type, known),
    () => known.jobTypes().includes(body.job_type) && known.validatePayload(body.job_type, body.payload ?? null, body.alert != null),
    () => checkEncoding(body.output_encoding),
    () => checkCodes(body, body.job_type),
    () => checkTargetWait(body, body.job_type),
    ...durationChecks("schedule", body.schedule, ["every", "jitter", "before"]),
    ...durationChecks("alert", body.alert, ["after", "at_most_every"]),
    ...[...policyFields, ...propertyFields].flatMap((field) => [
      () => parseFields([field], body, {}),
      ...field.parts.map((part) => () => parseFields([part], (body as FieldValues)[field.name] ?? {}, {})),
    ]),
  ];
}

function durationChecks(path: string, values: FieldValues | null | undefined, names: readonly string[]): (() => unknown)[] {
  return names.map((name) => () => typeof values?.[name] === "string" && parseDuration(values[name], `${path}.${name}`));
}

/** Runs the checks that don't depend on each other, so that one try shows every wrong field. */
function withOtherProblems(first: unknown, checks: readonly (() => unknown)[]): unknown {
  if (!(first instanceof PawlError) || (first.code !== "invalid" && first.code !== "unprocessable")) return first;
  const errors = problemsOf(checks, [{ field: first.field ?? "", detail: first.message }]);
  return errors.length === 1 ? first : new InputError(first.code, errors);
}

function problemsOf(checks: readonly (() => unknown)[], found: InputError["errors"]): InputError["errors"] {
  const errors = [...found];
  for (const check of checks) {
    try {
      check();
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      const { field = "", message: detail } = error;
      if (errors.every((each) => each.field !== field)) errors.push({ field, detail });
    }
  }
  return errors;
}

function checkedSpec(body: NewJobBody, known: Known, nowMs: number, jobId: string, fallback: WhenSpec | undefined): JobSpec {
  const schedule = whenOf(body, jobId, nowMs) ?? fallback;
  if (schedule === undefined) throw refused("schedule_time", "a job needs schedule_time, schedule, depends_on or alert");
  checkMisfire(body.misfire, schedule);
  checkExpires(body.expires, schedule);
  requireType(body.job_type, known);
  checkEncoding(body.output_encoding);
  checkCodes(body, body.job_type);
  checkTargetWait(body, body.job_type);
  if (schedule.kind === "at") checkOwnLimit(body.max_concurrent, body.concurrency_key);
  checkKeyRate(body, undefined);
  checkQueueOwner(body.queue, body.namespace);
  const payload = payloadOf(body.payload ?? null);
  known.validatePayload(body.job_type, payload, schedule.kind === "alert");
  if (body.inputs !== undefined) checkInputs({ inputs: body.inputs, jobType: body.job_type, payload, when: schedule });
  const needs = containerNeeds(body.job_type, payload, body.resources);
  const placement = templatePlacement(body.job_type, payload, body.placement);
  const tagged = placement === undefined ? body : { ...body, placement };
  const placed = everyNodeOf(schedule, body.every_node) === true ? { ...tagged, every_node: true } : tagged;
  if (placed.every_node === true) refuseKeep(body.keep, EVERY_NODE_JOB);
  const shared = classOf(needs === undefined ? placed : { ...placed, resources: needs }, overlapKind(schedule), carriesPayload(payload));
  return withFittingTrace(parseFields(propertyFields, body, { ...defaultSpec, schedule, class: shared, payload } as JobSpec));
}

/** Each event's reminder stands alone, as a one-off job does. */
function overlapKind(when: WhenSpec): WhenSpec["kind"] {
  return when.kind === "any" && when.before !== undefined ? "at" : when.kind;
}

const sharedClasses = new Map<string, ClassSpec>();
/** Of the last body that said nothing but its type: the next one of a list is mostly of the same. */
let lastPlain: PlainClass | undefined;
type PlainClass = { readonly type: string; readonly kind: WhenSpec["kind"]; readonly hasPayload: boolean; readonly made: ClassSpec };

/** Equal bodies get the same object: whoever handles many jobs recognises it without comparing. */
function classOf(body: NewJobBody, kind: WhenSpec["kind"], hasPayload: boolean): ClassSpec {
  const { job_type: type } = body;
  let named = "";
  for (const name in body) if (classNames.has(name)) named += `${name}=${JSON.stringify((body as FieldValues)[name])} `;
  if (named === "" && lastPlain?.type === type && lastPlain.kind === kind && lastPlain.hasPayload === hasPayload) return lastPlain.made;
  const key = `${kind} ${hasPayload} ${named}\n${type}`;
  if (sharedClasses.size >= limits.sharedClassesMax) sharedClasses.clear();
  const made = sharedClasses.get(key) ?? newClass(body, kind, hasPayload);
  sharedClasses.set(key, made);
  if (named === "") lastPlain = { type, kind, hasPayload, made };
  return made;
}

function newClass(body: NewJobBody, kind: WhenSpec["kind"], hasPayload: boolean): ClassSpec {
  const { job_type: jobType, namespace = "default" } = body;
  const { concurrencyKey: key, queue = usualQueue(namespace), everyNode, ...named } = policiesOf(body);
  if (named.resources !== undefined && named.resources.cpuMilli + named.resources.memoryMib === 0) {
    throw refused("resources", 'needs a CPU or memory amount, like {"cpu": 0.5, "memory_mb": 512}');
  }
  const isDefault = usualQueue(namespace) === undefined;
  return {
    jobType, ...defaultPolicies, overlap: usualOverlap({ kind }), hasPayload, ...named,
    ...(key !== undefined && { concurrencyKey: keyIn(namespace, key) }),
    ...(queue !== undefined && !(isDefault && queue === DEFAULT_QUEUE) && { queue }),
    ...(!isDefault && { namespace }),
    ...(everyNode && { everyNode }),
  };
}

/** Those that the body names. A longest delay that isn't named gives way to a longer first one. */
function policiesOf(body: Pick<WholeChange, "retry">): Partial<ClassSpec> {
  const named = parseFields<Partial<ClassSpec>>(policyFields, body, {});
  const { retry } = named;
  if (retry === undefined || retry.maxMs >= retry.initialMs) return named;
  if (body.retry?.max_delay !== undefined) throw refused("retry.max_delay", "is less than retry.initial_delay", "unprocessable");
  return { ...named, retry: { ...retry, maxMs: retry.initialMs } };
}

/** Who limits a job that runs once means others too. */
function checkOwnLimit(most: number | null | undefined, key: string | null | undefined): void {
  if (typeof most !== "number" || typeof key === "string") return;
  const way = "to limit several jobs together, give them the same concurrency_key, or put them in a queue with max_concurrent";
  throw refused("max_concurrent", `a one-off job has only one run to limit; ${way}`, "unprocessable");
}

/** What a change names, and of that null as in a new job. `present`: the job as it is, where that was read. */
export function jobPatchOf(
  change: WholeChange, known: Known, nowMs: number, jobId: string, present: JobSpec | undefined,
): JobPatch {
  const { job_id: _, revision: __, ...named } = change;
  if (Object.keys(named).length === 0) throw new PawlError("invalid", "the body names nothing to change", { reason: "empty_update" });
  if (change.job_type !== undefined) requireType(change.job_type, known);
  checkEncoding(change.output_encoding);
  checkCodes(change, change.job_type ?? present?.class.jobType);
  checkTargetWait(change, change.job_type ?? present?.class.jobType);
  if (change.depends_on !== undefined) checkUnchanged(change.depends_on, present?.schedule);
  if (change.alert === null && present?.schedule.kind === "alert") throw irremovable("alert");
  const schedule = whenOf({ ...change, depends_on: undefined }, jobId, nowMs);
  if (schedule === undefined && change.schedule_time === null) throw irremovable("schedule");
  const when = schedule ?? present?.schedule;
  const isOneShot = when?.kind === "at";
  if (when !== undefined) checkMisfire(change.misfire, when);
  checkExpires(change.expires, when);
  if (isOneShot) checkOwnLimit(change.max_concurrent, change.concurrency_key ?? present?.class.concurrencyKey);
  checkKeyRate(change, present?.class);
  checkQueueOwner(change.queue, present?.namespace);
  const everyNode = everyNodeOf(when, change.every_node, present?.class.everyNode);
  const keep = change.keep === undefined ? showKeep(present?.keep) : change.keep;
  if ((everyNode ?? present?.class.everyNode) === true) refuseKeep(keep, EVERY_NODE_JOB);
  const needing = { ...change, resources: changedNeeds(change, present), placement: changedPlacement(change, present) };
  const changed: Partial<ClassSpec> = {
    ...(change.job_type !== undefined && { jobType: change.job_type }),
    ...policiesOf(needing),
    ...(everyNode !== undefined && { everyNode }),
    ...(change.overlap === null && { overlap: usualOverlap({ kind: when === undefined ? "cron" : overlapKind(when) }) }),
  };
  const payload = change.payload === undefined ? undefined : payloadOf(change.payload);
  const inputs = change.inputs === undefined ? present?.inputs : change.inputs;
  const jobType = change.job_type ?? present?.class.jobType;
  checkInputs({ inputs, jobType, payload: payload === undefined ? present?.payload : payload, when });
  return parseFields(propertyFields, change, { schedule, class: changed, payload });
}

function checkEncoding(name: string | null | undefined): void {
  if (!name || isEncoding(name)) return;
  const known = "use a name like latin1, windows-1251, iso-8859-2, shift_jis, gbk or utf-16le";
  throw refused("output_encoding", `unknown encoding ${JSON.stringify(name)}; ${known}`, "unprocessable");
}

function requireType(jobType: string, known: Known): void {
  const types = known.jobTypes();
  if (types.includes(jobType)) return;
  const near = nearest(jobType, types);
  const meant = `; ${near === undefined ? "to" : `did you mean ${near}? To`} add a type, first start a worker that handles it`;
  const hint = jobType === "shell" ? "; to run commands, set [shell] enabled = true on a node" : meant;
  throw refused("job_type", `unknown job type ${JSON.stringify(jobType)} (available: ${types.join(", ")})${hint}`, "unprocessable");
}

/** The most bytes that one unit of a string takes in UTF-8. */
const UNIT_BYTES = 3;

function payloadOf(payload: unknown): unknown {
  const json = payload === null ? "" : measuredJson(payload);
  const bytes = json.length * UNIT_BYTES > limits.payloadMaxBytes ? Buffer.byteLength(json) : 0;
  if (bytes > limits.payloadMaxBytes) throw refused("payload", `is ${bytes} bytes; the limit is ${limits.payloadMaxBytes}`, "too_large");
  return payload;
}

type Timed = { readonly schedule_time?: string | null | undefined; readonly schedule?: ScheduleBody | undefined };

type Whenever = Timed & { readonly depends_on?: DependsOnBody | undefined; readonly alert?: AlertBody | null | undefined };

/** What makes the job due, undefined when the body does not say it. */
function whenOf(body: Whenever, jobId: string, nowMs: number): WhenSpec | undefined {
  const { schedule_time, schedule, depends_on, alert } = body;
  // As a list of jobs is, a million times.
  if ((schedule == null || schedule_time == null) && depends_on == null && alert == null) return scheduleOf(body, jobId, nowMs);
  const [first, second] = (["schedule_time", "schedule", "depends_on", "alert"] as const).filter((name) => body[name] != null);
  if (second !== undefined) throw refused(second, `a job has either ${first} or ${second}, not both`);
  if (body.depends_on !== undefined) return afterOf(body.depends_on);
  return body.alert == null ? scheduleOf(body, jobId, nowMs) : alertOf(body.alert);
}

/** Without due times of its own a job misses none. */
function checkMisfire(misfire: object | undefined, when: WhenSpec): void {
  if (misfire === undefined || isTimed(when) || when.kind === "boot") return;
  const field = when.kind === "after" ? "depends_on" : "alert";
  throw refused("misfire", `a job with ${field} has no scheduled times to miss; remove this`, "unprocessable");
}

function checkExpires(expires: string | null | undefined, when: WhenSpec | undefined): void {
  if (expires && when?.kind === "alert") throw refused("expires", "an alert's messages don't expire; remove this", "unprocessable");
}

/** The schedule that a body names, undefined if none. A past schedule_time is due at once; a schedule without a future never is. */
function scheduleOf(body: Timed, jobId: string, nowMs: number): ScheduleSpec | BootSpec | undefined {
  if (typeof body.schedule_time === "string") return { kind: "at", atMs: parseInstant(body.schedule_time, "schedule_time") };
  if (body.schedule === undefined) return undefined;
  const schedule = withoutPhrase(body.schedule, { nowMs });
  if (schedule.at_boot === true) return bootSpecOf(schedule);
  const spec = scheduleSpecOf(schedule, jobId);
  checkFuture(spec, jobId, nowMs);
  return spec;
}

function irremovable(field: string): PawlError {
  return new PawlError("invalid", `${field}: can't be removed; DELETE ends the job`, { field, reason: "needs_deletion" });
}

function refused(field: string, why: string, code: "invalid" | "unprocessable" | "too_large" = "invalid"): PawlError {
  return new PawlError(code, `${field}: ${why}`, { field });
}
