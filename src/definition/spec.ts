// Owns: a job's definition as it is stored and travels in the log: validated, with every default filled in. Where it comes from
// (JSON of a request) and how it is checked is the business of src/api; what it does is decided by the state machine.

export type Priority = "high" | "medium" | "low";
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

export type EverySpec = { readonly kind: "every"; readonly everyMs: number; readonly anchorMs: number };

/** Every so many days at the same local time; `anchorMs`: the first one, as the clocks there show it, read as if it were UTC. */
export type DaysSpec = {
  readonly kind: "days";
  readonly everyDays: number;
  readonly anchorMs: number;
  readonly timezone: string;
  readonly gap: GapPolicy;
  readonly overlap: OverlapPolicy;
};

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
};
export type RuleSpec = CronSpec | EverySpec | DaysSpec;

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
export type WhenSpec = ScheduleSpec | AfterSpec | AlertSpec;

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

export const alertEvents = ["failed", "recovered", "missed", "overdue", "cluster"] as const;
export type AlertEvent = (typeof alertEvents)[number];

/** `jobId`: a pattern, in which * stands for any text. */
export type JobMatch = {
  readonly namespace?: string | undefined;
  readonly jobId?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
};

/** Whether a job has due times of its own; others become due by what happens to other jobs. */
export function isTimed(schedule: WhenSpec): schedule is ScheduleSpec {
  return schedule.kind !== "after" && schedule.kind !== "alert";
}

/** What happens to a due time that was not fired within `withinMs`. */
export type MisfireSpec = {
  readonly policy: "fire_once" | "fire_all" | "skip";
  readonly withinMs: number;
  readonly max: number;
};

/**
 * Delay before attempt n+1 (n from 1): initialMs * multiplier^(n-1) if exponential, initialMs if fixed; at most maxMs; then varied
 * by +-jitter.
 */
export type RetrySpec = {
  readonly maxAttempts: number;
  readonly backoff: "exponential" | "fixed";
  readonly initialMs: number;
  readonly maxMs: number;
  readonly multiplier: number;
  /** Fraction in [0, 1] of the delay by which it is varied. */
  readonly jitter: number;
};

export type PlacementSpec = { readonly tags: readonly string[]; readonly mode: "any" | "all" };

/** What many jobs share and firing needs: interned in replicated state, so that a job's hot row holds only a reference. */
export type ClassSpec = {
  readonly jobType: string;
  readonly priority: Priority;
  readonly overlap: Overlap;
  readonly misfire: MisfireSpec;
  readonly retry: RetrySpec;
  readonly timeoutMs: number;
  readonly delivery: "at_least_once" | "at_most_once";
  readonly placement: PlacementSpec;
  /** True when the definition carries a payload that the executor must be given. */
  readonly hasPayload: boolean;
  // Absent in what was stored before there were these.
  /** How many run at once: of the job, or of all with its concurrency key. */
  readonly maxConcurrent?: number | undefined;
  /** With the namespace in front of it, since it counts there. */
  readonly concurrencyKey?: string | undefined;
  /** Absent: "default". */
  readonly queue?: string | undefined;
  readonly resources?: ResourcesSpec | undefined;
  /** An attempt of which nothing is heard for so long has failed. */
  readonly heartbeatMs?: number | undefined;
  /** Absent: "default", and where a job was stored before classes had one. */
  readonly namespace?: string | undefined;
};

/** What a due time does while the job is full: it is skipped, waits, waits and stops what runs, or waits like all before it. */
export type Overlap = "skip" | "queue" | "cancel_running" | "allow";

/** What an execution takes of its node: thousandths of a processor, mebibytes. */
export type ResourcesSpec = { readonly cpuMilli: number; readonly memoryMib: number };

/** How many executions a job may have by its own policy; those of its key are counted apart. */
export function ownMax({ overlap, maxConcurrent, concurrencyKey }: ClassSpec): number {
  const usual = overlap === "allow" ? Number.POSITIVE_INFINITY : 1;
  return concurrencyKey === undefined ? (maxConcurrent ?? usual) : usual;
}

export type JobSpec = {
  readonly schedule: WhenSpec;
  readonly class: ClassSpec;
  /** Any JSON value; null when absent. */
  readonly payload: unknown;
  readonly namespace: string;
  readonly description: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly paused: boolean;
  /** What an execution gives back is kept, for those that run after it. */
  readonly keepsResult?: boolean | undefined;
};

/** A partial change: fields absent stay as they are; `class` is merged field by field. */
export type JobPatch = {
  readonly schedule?: WhenSpec | undefined;
  readonly class?: Partial<ClassSpec> | undefined;
  readonly payload?: unknown;
  readonly description?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly keepsResult?: boolean | undefined;
};

export function patched(spec: JobSpec, patch: JobPatch): JobSpec {
  const merged = limitsIn(spec.namespace, { ...spec.class, ...defined(patch.class ?? {}) }, patch.class ?? {});
  return {
    schedule: patch.schedule ?? spec.schedule,
    class: patch.payload === undefined ? merged : { ...merged, hasPayload: carriesPayload(patch.payload) },
    payload: patch.payload === undefined ? spec.payload : patch.payload,
    namespace: spec.namespace,
    description: patch.description ?? spec.description,
    labels: patch.labels ?? spec.labels,
    paused: spec.paused,
    keepsResult: patch.keepsResult ?? spec.keepsResult,
  };
}

export const DEFAULT_QUEUE = "default";

/** In which queue a job is that names none: teams that have namespaces of their own share the slots fairly. */
export function usualQueue(namespace: string): string | undefined {
  return namespace === "default" ? undefined : namespace;
}

export function keyIn(namespace: string, key: string): string {
  return `${namespace}/${key}`;
}

/** Of what changes name, 0 and "" take a limit away. A key is named without its namespace. */
function limitsIn(namespace: string, merged: ClassSpec, changed: Partial<ClassSpec>): ClassSpec {
  const { maxConcurrent, resources } = merged;
  const named = changed.concurrencyKey;
  const key = named === undefined ? merged.concurrencyKey : named && keyIn(namespace, named);
  const takesNothing = resources === undefined || resources.cpuMilli + resources.memoryMib === 0;
  return {
    ...merged,
    maxConcurrent: maxConcurrent || undefined,
    heartbeatMs: merged.heartbeatMs || undefined,
    concurrencyKey: key || undefined,
    queue: merged.queue || usualQueue(namespace),
    namespace: usualQueue(namespace),
    resources: takesNothing ? undefined : resources,
  };
}

/** Whether an executor needs to be handed this payload: null and {} say nothing. */
export function carriesPayload(payload: unknown): boolean {
  return payload !== null && payload !== undefined && !(typeof payload === "object" && Object.keys(payload).length === 0);
}

function defined<T extends object>(value: T): Partial<T> {
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as Partial<T>;
}
