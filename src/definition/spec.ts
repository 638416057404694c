// Owns: a job's definition as it is stored and travels in the log: validated, with every default filled in. Where it comes from
// (JSON of a request) and how it is checked is the business of src/api; what it does is decided by the state machine.

import { limits } from "../limits.ts";
import { withFittingCodes } from "./codes.ts";
import type { Changeable, policyRows, propertyRows, Values } from "./fields.ts";
import { isOmitted, policyFields, propertyFields } from "./table.ts";
import type { FieldValues } from "./table.ts";
import { withFittingWait } from "./targets.ts";

export type GapPolicy = "run_at_gap_end" | "skip";
export type OverlapPolicy = "first" | "second" | "both";

/** When a job runs. All instants in milliseconds since 1970 UTC. */
export type ScheduleSpec = { readonly kind: "at"; readonly atMs: number } | RuleSpec | AnySpec;

export type CronSpec = {
  readonly kind: "cron";
  readonly expression: string;
  readonly timezone: string;
  readonly gap: GapPolicy;
  readonly overlap: OverlapPolicy;
  /** By which reading of cron texts it is due: today's is 2; absent, the one that was there before (H14). */
  readonly days?: 2 | undefined;
};

/** `afterEnd`: counted from the end of each run, not from the anchor (afterend.ts). */
export type EverySpec = { readonly kind: "every"; readonly everyMs: number; readonly anchorMs: number; readonly afterEnd?: true };

/** Every so many days at the same local time; `anchorMs`: the first one, as the clocks there show it, read as if it were UTC. */
export type DaysSpec = {
  readonly kind: "days";
  readonly everyDays: number;
  readonly anchorMs: number;
  readonly timezone: string;
  readonly gap: GapPolicy;
  readonly overlap: OverlapPolicy;
};

/** `lines` are RFC 5545's, in local time. `lastMs` is the local time of the last occurrence that their COUNT allows. */
export type RruleSpec = {
  readonly kind: "rrule";
  readonly lines: readonly string[];
  readonly lastMs?: number;
  readonly timezone: string;
  readonly gap: GapPolicy;
  readonly overlap: OverlapPolicy;
};

/** A single event, for `at` with `before`. */
export type OnceSpec = { readonly kind: "once"; readonly atMs: number; readonly timezone: string };

/** Calendar days, and then elapsed time. */
export type Before = { readonly days: number; readonly ms: number };

/** Due whenever one of them is, with what goes for all of them. */
export type AnySpec = {
  readonly kind: "any";
  readonly of: readonly RuleSpec[];
  /** Nothing is due before the one or after the other; a time that is one of them counts. */
  readonly startMs?: number | undefined;
  readonly endMs?: number | undefined;
  /** Each job is due later by a time of its own, always the same, up to this. */
  readonly jitterMs?: number | undefined;
  /** So many executions it makes, then the job ends. Counted by the job, not told by the schedule. */
  readonly runsMax?: number | undefined;
  readonly calendar?: CalendarUse | undefined;
  /** The job is due this long ahead of each of the times above, its events. */
  readonly before?: Before | undefined;
  /** When a series was set, if that was before it was submitted. It is never stored. */
  readonly asOfMs?: number | undefined;
};
/** The last two only occur inside an AnySpec. */
export type RuleSpec = CronSpec | EverySpec | DaysSpec | RruleSpec | OnceSpec;

/** A series has an `rrule` or a `before`. Each of its runs belongs to an event (H61). */
export function isSeries(schedule: WhenSpec): schedule is SeriesSpec {
  return schedule.kind === "any" && (schedule.before !== undefined || schedule.of[0]?.kind === "rrule");
}
export type SeriesSpec = AnySpec & { readonly of: readonly [RuleSpec, ...RuleSpec[]] };

export function runsAhead(schedule: WhenSpec): schedule is AnySpec & { readonly before: Before } {
  return schedule.kind === "any" && schedule.before !== undefined;
}

/** Whether it has a single time, with or without `before`. */
export function runsOnce(schedule: WhenSpec): boolean {
  return schedule.kind === "at" || (schedule.kind === "any" && schedule.of[0]?.kind === "once");
}

/** The moment from which a new series counts. */
export function setAsOf(asOfMs: number | undefined, nowMs: number): number {
  return Math.max(nowMs - limits.asOfMaxMs, Math.min(nowMs, asOfMs ?? nowMs));
}

/** The times from the first event of a record to its last. */
export type EventSpan = readonly [fromMs: number, toMs: number];

export type HolidayPolicy = "skip" | "next" | "previous";
/**
 * Days off: dates counted from 1970-01-01, days of the week from Sunday. For who tells of them: `names`, and when they were changed last.
 */
export type CalendarDays = {
  readonly dates: ReadonlySet<number>;
  readonly weekend: ReadonlySet<number>;
  readonly names?: ReadonlyMap<number, string>;
  readonly sinceMs?: number | undefined;
};
/** Due times on days off are left out, or moved to the next or previous working day. `days` is looked up, and never stored. */
export type CalendarUse = { readonly name: string; readonly onHoliday: HolidayPolicy; readonly days?: CalendarDays | undefined };

/** What makes a job due: time, or what becomes of others. */
export type WhenSpec = ScheduleSpec | AfterSpec | AlertSpec | BootSpec;

/** It is due when its node has booted. Only for jobs that run on every node. */
export type BootSpec = { readonly kind: "boot" };

/** It has no due times of its own: it is due when each of these jobs has had an end that counts. */
export type AfterSpec = { readonly kind: "after"; readonly upstreams: readonly UpstreamSpec[] };
export type UpstreamSpec = { readonly jobId: string; readonly on: CountingEnd };

/** Which ends of a job release those that run after it; the order is part of the stored form. */
export const countingEnds = ["success", "failure", "completion"] as const;
export type CountingEnd = (typeof countingEnds)[number];

/** It tells of events, and is due when there is one. */
export type AlertSpec = {
  readonly kind: "alert";
  readonly on: readonly AlertEvent[];
  /** `overdue`: how long after its due time an execution should have completed. */
  readonly overdueMs?: number | undefined;
  /** Events of which jobs; all that is named has to fit. */
  readonly match: JobMatch;
  /** Events within this time are told together. */
  readonly everyMs: number;
};

export const alertEvents = ["failed", "recovered", "missed", "overdue", "cluster", "warned"] as const;
export type AlertEvent = (typeof alertEvents)[number];

/** `jobId`: a pattern, in which * stands for any text. */
export type JobMatch = {
  readonly namespace?: string | undefined;
  readonly jobId?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly jobType?: string | undefined;
  readonly skipsChildren?: true | undefined;
};

/** Whether a job has due times of its own; others become due by what happens to other jobs. */
export function isTimed(schedule: WhenSpec): schedule is ScheduleSpec {
  return schedule.kind !== "after" && schedule.kind !== "alert" && schedule.kind !== "boot";
}

/** What many jobs share and firing needs: interned in replicated state, so that a job's hot row holds only a reference. */
export type ClassSpec = Values<typeof policyRows> & {
  readonly jobType: string;
  /** True when the definition carries a payload that the executor must be given. */
  readonly hasPayload: boolean;
  /** Absent: "default", and where a job was stored before classes had one. */
  readonly namespace?: string | undefined;
  /** Its command was written without `admin@*` (planner/access/command-trust.ts). In a patch, false removes the mark. */
  readonly isUntrusted?: boolean | undefined;
};

/** The delay before attempt n+1 is initialMs, times multiplier^(n-1) if exponential, at most maxMs, and then varied by +-jitter. */
export type RetrySpec = ClassSpec["retry"];
export type PlacementSpec = ClassSpec["placement"];
/** What an execution takes of its node: thousandths of a processor, mebibytes. */
export type ResourcesSpec = NonNullable<ClassSpec["resources"]>;

/** How many executions a job may have by its own policy; those of its key are counted apart. */
export function ownMax({ overlap, maxConcurrent, concurrencyKey }: ClassSpec): number {
  const usual = overlap === "allow" ? Number.POSITIVE_INFINITY : 1;
  return concurrencyKey === undefined ? (maxConcurrent ?? usual) : usual;
}

export type JobSpec = Values<typeof propertyRows> & {
  readonly schedule: WhenSpec;
  readonly class: ClassSpec;
  /** Any JSON value; null when absent. */
  readonly payload: unknown;
};

export type SpecSettings = Omit<JobSpec, "payload">;

/** A partial change: fields absent stay as they are; `class` is merged field by field. An empty value removes an optional field. */
export type JobPatch = Partial<Values<Changeable<typeof propertyRows>>> & {
  readonly schedule?: WhenSpec | undefined;
  readonly class?: Partial<ClassSpec> | undefined;
  readonly payload?: unknown;
};

export function patched(spec: JobSpec, patch: JobPatch): JobSpec {
  const merged = withFittingWait(patchedClass(spec, patch.class ?? {}));
  const properties = propertyFields.filter(({ fixed }) => !fixed).map(({ key }) => [key, (patch as FieldValues)[key] ?? undefined]);
  return withFittingTrace({
    ...withFittingCodes({ ...spec, ...defined(Object.fromEntries(properties)) }, merged.jobType),
    schedule: patch.schedule ?? spec.schedule,
    class: patch.payload === undefined ? merged : { ...merged, hasPayload: carriesPayload(patch.payload) },
    payload: patch.payload === undefined ? spec.payload : patch.payload,
  });
}

/** A recurring job drops its submitter's trace, which would otherwise never end. */
export function withFittingTrace(spec: JobSpec): JobSpec {
  const { traceparent, schedule } = spec;
  return traceparent === undefined || schedule.kind === "at" || schedule.kind === "after" ? spec : { ...spec, traceparent: undefined };
}

/** A change names a concurrency key without its namespace. */
function patchedClass({ class: present, namespace }: JobSpec, changed: Partial<ClassSpec>): ClassSpec {
  const concurrencyKey = changed.concurrencyKey && keyIn(namespace, changed.concurrencyKey);
  const merged: Record<string, unknown> = { ...present, ...defined({ ...changed, concurrencyKey }) };
  for (const field of policyFields) if (field.optional && isOmitted(field, merged[field.key])) merged[field.key] = undefined;
  if (merged["isUntrusted"] === false) delete merged["isUntrusted"];
  return { ...merged, queue: merged["queue"] ?? usualQueue(namespace), namespace: usualQueue(namespace) } as ClassSpec;
}

export const DEFAULT_QUEUE = "default";

/** In which queue a job is that names none: teams that have namespaces of their own share the slots fairly. */
export function usualQueue(namespace: string): string | undefined {
  return namespace === "default" ? undefined : namespace;
}

export function keyIn(namespace: string, key: string): string {
  return `${namespace}/${key}`;
}

/** Whether an executor needs to be handed this payload: null and {} say nothing. */
export function carriesPayload(payload: unknown): boolean {
  return payload !== null && payload !== undefined && !(typeof payload === "object" && Object.keys(payload).length === 0);
}

function defined<T extends object>(value: T): Partial<T> {
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as Partial<T>;
}
