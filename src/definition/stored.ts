// Owns: the stored form of a JobSpec: JSON that leaves out what is usual, so that a definition is little more than its payload. What a
// spec means is spec.ts's; around it stands the definition (jobs/definition.ts).
// (F1) What is left out never changes its meaning: another usual value is another form. These are not the defaults of the API.

import { utf8Bytes, utf8Text } from "../base/bytes.ts";
import { carriesPayload, countingEnds, isTimed } from "./spec.ts";
import type {
  AfterSpec, AlertSpec, AnySpec, ClassSpec, CountingEnd, CronSpec, DaysSpec, JobSpec, MisfireSpec, PlacementSpec, RetrySpec, RuleSpec,
  WhenSpec,
} from "./spec.ts";

const usual = {
  priority: "medium",
  misfire: { policy: "fire_once", withinMs: 60_000, max: 100 } as MisfireSpec,
  retry: { maxAttempts: 3, backoff: "exponential", initialMs: 1_000, maxMs: 300_000, multiplier: 2, jitter: 0.1 } as RetrySpec,
  timeoutMs: 3_600_000,
  delivery: "at_least_once",
  placement: { tags: [], mode: "all" } as PlacementSpec,
  timezone: "UTC",
  gap: "run_at_gap_end",
  overlap: "first",
  namespace: "default",
} as const;

type StoredZone = { readonly zone?: string; readonly gap?: "skip"; readonly overlap?: "second" | "both" };
type StoredRule =
  | { readonly every: number; readonly anchor?: number }
  | ({ readonly everyDays: number; readonly first: number } & StoredZone)
  | ({ readonly cron: string; readonly days?: 2 } & StoredZone);
type StoredSchedule =
  | { readonly at: number }
  | StoredRule
  | ({ readonly several: readonly StoredRule[] } & Omit<AnySpec, "kind" | "of">)
  | { readonly after: readonly (readonly [string, number?])[] }
  | { readonly alert: Omit<AlertSpec, "kind"> };

type Stored = StoredSchedule & {
  readonly type: string;
  readonly class?: Partial<ClassSpec>;
  readonly payload?: unknown;
  readonly namespace?: string;
  readonly description?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly paused?: true;
  readonly keepsResult?: true;
};

export function specBytes(spec: JobSpec): Uint8Array {
  return utf8Bytes(specText(spec));
}

export function specText({ schedule, class: shared, payload, namespace, description, labels, paused, keepsResult }: JobSpec): string {
  const stored: Record<string, unknown> = storedSchedule(schedule);
  stored["type"] = shared.jobType;
  const unusual = unusualIn(shared, schedule);
  if (unusual !== undefined) stored["class"] = unusual;
  if (payload !== null && payload !== undefined) stored["payload"] = payload;
  if (namespace !== usual.namespace) stored["namespace"] = namespace;
  if (description !== "") stored["description"] = description;
  for (const _ in labels) {
    stored["labels"] = labels;
    break;
  }
  if (paused) stored["paused"] = true;
  if (keepsResult) stored["keepsResult"] = true;
  return JSON.stringify(stored);
}

export function specFrom(bytes: Uint8Array): JobSpec {
  const stored = JSON.parse(utf8Text(bytes)) as Stored;
  const schedule = scheduleFrom(stored);
  const payload = stored.payload ?? null;
  return {
    schedule,
    class: {
      jobType: stored.type,
      priority: usual.priority,
      overlap: usualOverlap(schedule),
      misfire: usual.misfire,
      retry: usual.retry,
      timeoutMs: usual.timeoutMs,
      delivery: usual.delivery,
      placement: usual.placement,
      ...stored.class,
      hasPayload: carriesPayload(payload),
    },
    payload,
    namespace: stored.namespace ?? usual.namespace,
    description: stored.description ?? "",
    labels: stored.labels ?? {},
    paused: stored.paused ?? false,
    ...(stored.keepsResult && { keepsResult: true }),
  };
}

/** What a due time does while the job is full, unless it says so. */
const UNTIMED = [utf8Bytes('{"after"'), utf8Bytes('{"alert"')];

/** Whether a stored spec is of a job that others make due: what makes it due stands first. */
export function isUntimed(bytes: Uint8Array): boolean {
  return UNTIMED.some((begin) => begin.every((byte, at) => bytes[at] === byte));
}

export function usualOverlap(schedule: Pick<WhenSpec, "kind">): ClassSpec["overlap"] {
  if (schedule.kind === "after" || schedule.kind === "alert") return "queue";
  return schedule.kind === "at" ? "allow" : "skip";
}

type Unusual = { readonly kind: WhenSpec["kind"]; readonly of: Partial<ClassSpec> | undefined };
/** A class is shared by the jobs of a list, which has a million of them. */
const unusuals = new WeakMap<ClassSpec, Unusual>();

function unusualIn(shared: ClassSpec, schedule: WhenSpec): Partial<ClassSpec> | undefined {
  const known = unusuals.get(shared);
  if (known?.kind === schedule.kind) return known.of;
  const made = { kind: schedule.kind, of: unusualOf(shared, schedule) };
  unusuals.set(shared, made);
  return made.of;
}

/** What is unusual of a class; undefined for nothing, without an object made for it. */
function unusualOf(shared: ClassSpec, schedule: WhenSpec): Partial<ClassSpec> | undefined {
  const { priority, overlap, misfire, retry, timeoutMs, delivery, placement } = shared;
  const { maxConcurrent, concurrencyKey, queue, resources, heartbeatMs, namespace } = shared;
  const changed = {
    ...(priority === usual.priority ? undefined : { priority }),
    ...(overlap === usualOverlap(schedule) ? undefined : { overlap }),
    ...(isUsualMisfire(misfire) ? undefined : { misfire }),
    ...(isUsualRetry(retry) ? undefined : { retry }),
    ...(timeoutMs === usual.timeoutMs ? undefined : { timeoutMs }),
    ...(delivery === usual.delivery ? undefined : { delivery }),
    ...(placement.tags.length === 0 && placement.mode === usual.placement.mode ? undefined : { placement }),
    ...(maxConcurrent === undefined ? undefined : { maxConcurrent }),
    ...(concurrencyKey === undefined ? undefined : { concurrencyKey }),
    ...(queue === undefined ? undefined : { queue }),
    ...(resources === undefined ? undefined : { resources }),
    ...(heartbeatMs === undefined ? undefined : { heartbeatMs }),
    ...(namespace === undefined ? undefined : { namespace }),
  };
  return Object.keys(changed).length === 0 ? undefined : changed;
}

function isUsualMisfire({ policy, withinMs, max }: MisfireSpec): boolean {
  const { misfire } = usual;
  return policy === misfire.policy && withinMs === misfire.withinMs && max === misfire.max;
}

export function isUsualRetry({ maxAttempts, backoff, initialMs, maxMs, multiplier, jitter }: RetrySpec): boolean {
  const { retry } = usual;
  const isUsualDelay = initialMs === retry.initialMs && maxMs === retry.maxMs && multiplier === retry.multiplier && jitter === retry.jitter;
  return isUsualDelay && maxAttempts === retry.maxAttempts && backoff === retry.backoff;
}

/** "success" is what is usual. */
function storedUpstreams({ upstreams }: AfterSpec): (readonly [string, number?])[] {
  return upstreams.map(({ jobId, on }) => (on === "success" ? [jobId] : [jobId, countingEnds.indexOf(on)]));
}

function storedSchedule(schedule: WhenSpec): Record<string, unknown> {
  if (schedule.kind === "after") return { after: storedUpstreams(schedule) };
  if (schedule.kind === "alert") {
    const { kind: _, ...alert } = schedule;
    return { alert };
  }
  if (schedule.kind === "at") return { at: schedule.atMs };
  if (schedule.kind !== "any") return storedRule(schedule);
  const { kind: _, of, calendar, ...forAll } = schedule;
  const named = calendar && { calendar: { name: calendar.name, onHoliday: calendar.onHoliday } };
  return { several: of.map(storedRule), ...forAll, ...named };
}

function storedRule(rule: RuleSpec): Record<string, unknown> {
  if (rule.kind === "every") {
    const { everyMs, anchorMs } = rule;
    return { every: everyMs, ...(anchorMs === 0 ? undefined : { anchor: anchorMs }) };
  }
  if (rule.kind === "days") return { everyDays: rule.everyDays, first: rule.anchorMs, ...storedZone(rule) };
  const { expression, days } = rule;
  return { cron: expression, ...storedZone(rule), ...(days === undefined ? undefined : { days }) };
}

type Zoned = Pick<DaysSpec, "timezone" | "gap" | "overlap">;

function storedZone({ timezone, gap, overlap }: Zoned): Record<string, unknown> {
  return {
    ...(timezone === usual.timezone ? undefined : { zone: timezone }),
    ...(gap === usual.gap ? undefined : { gap }),
    ...(overlap === usual.overlap ? undefined : { overlap }),
  };
}

function scheduleFrom(stored: StoredSchedule): WhenSpec {
  if ("at" in stored) return { kind: "at", atMs: stored.at };
  if ("after" in stored) {
    return { kind: "after", upstreams: stored.after.map(([jobId, on = 0]) => ({ jobId, on: countingEnds[on] as CountingEnd })) };
  }
  if ("alert" in stored) return { kind: "alert", ...stored.alert };
  if (!("several" in stored)) return ruleFrom(stored);
  const { several, startMs, endMs, jitterMs, runsMax, calendar } = stored;
  return {
    kind: "any",
    of: several.map(ruleFrom),
    ...(startMs === undefined ? undefined : { startMs }),
    ...(endMs === undefined ? undefined : { endMs }),
    ...(jitterMs === undefined ? undefined : { jitterMs }),
    ...(runsMax === undefined ? undefined : { runsMax }),
    ...(calendar === undefined ? undefined : { calendar }),
  };
}

function ruleFrom(stored: StoredRule): RuleSpec {
  if ("every" in stored) return { kind: "every", everyMs: stored.every, anchorMs: stored.anchor ?? 0 };
  const { zone: timezone = usual.timezone, gap = usual.gap, overlap = usual.overlap } = stored;
  if ("everyDays" in stored) return { kind: "days", everyDays: stored.everyDays, anchorMs: stored.first, timezone, gap, overlap };
  const { cron, days } = stored;
  return { kind: "cron", expression: cron, timezone, gap, overlap, ...(days === undefined ? undefined : { days }) };
}

/**
 * The text under which equal schedules are interned; "" for a one-shot. An interval's phase is in each row's due time, not here. What runs
 * after others, or tells of events, has a text too, by which it is linked with them (apply/following.ts); that is not interned.
 */
export function scheduleText(schedule: WhenSpec): string {
  if (schedule.kind === "at") return "";
  if (schedule.kind === "every") return JSON.stringify({ kind: "every", everyMs: schedule.everyMs });
  if (!isTimed(schedule)) return JSON.stringify(schedule);
  if (schedule.kind !== "any") return JSON.stringify(inOrder(schedule));
  const { kind, of, startMs, endMs, jitterMs, runsMax, calendar } = schedule;
  const named = calendar && { name: calendar.name, onHoliday: calendar.onHoliday };
  const shared = JSON.stringify({ kind, of: of.map(inOrder), startMs, endMs, jitterMs, calendar: named });
  return runsMax === undefined ? shared : `${runsMax} runs ${shared}`;
}

/** The text that is interned, and how many executions a job with it makes: that is counted for each job, and stands before the text. */
export function splitText(scheduleText: string): { readonly shared: string; readonly runsMax: number | undefined } {
  const [before, runs] = /^(\d+) runs /.exec(scheduleText) ?? [];
  if (before === undefined) return { shared: scheduleText, runsMax: undefined };
  return { shared: scheduleText.slice(before.length), runsMax: Number(runs) };
}

/** Fields in a fixed order. */
function inOrder(rule: RuleSpec): RuleSpec {
  if (rule.kind === "every") return { kind: rule.kind, everyMs: rule.everyMs, anchorMs: rule.anchorMs };
  const { timezone, gap, overlap } = rule;
  if (rule.kind === "days") return { kind: rule.kind, everyDays: rule.everyDays, anchorMs: rule.anchorMs, timezone, gap, overlap };
  return { kind: rule.kind, expression: rule.expression, timezone, gap, overlap, days: rule.days };
}

/** The text under which equal classes are interned: fields in a fixed order. */
export function classText(spec: ClassSpec): string {
  const { jobType, priority, overlap, misfire, retry, timeoutMs, delivery, placement, hasPayload } = spec;
  const { maxConcurrent, concurrencyKey, queue, resources, namespace, heartbeatMs } = spec;
  const { policy, withinMs, max } = misfire;
  const { maxAttempts, backoff, initialMs, maxMs, multiplier, jitter } = retry;
  return JSON.stringify({
    jobType, priority, overlap, misfire: { policy, withinMs, max },
    retry: { maxAttempts, backoff, initialMs, maxMs, multiplier, jitter },
    timeoutMs, delivery, placement: { tags: [...placement.tags].sort(), mode: placement.mode }, hasPayload,
    maxConcurrent, concurrencyKey, queue,
    resources: resources && { cpuMilli: resources.cpuMilli, memoryMib: resources.memoryMib },
    namespace, heartbeatMs,
  });
}

/** Whether the text is of a job without due times of its own. */
export function untimedIn(scheduleText: string): AfterSpec | AlertSpec | undefined {
  return /^\{"kind":"a(?:fter|lert)"/.test(scheduleText) ? (JSON.parse(scheduleText) as AfterSpec | AlertSpec) : undefined;
}

/** What an interned schedule says: a bare period, or all of a schedule. */
export type SharedSchedule = { readonly kind: "every"; readonly everyMs: number } | CronSpec | DaysSpec | AnySpec;
