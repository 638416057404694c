// Queues and namespaces, with their counters. Job classes point to these objects, so counting a start needs no lookup.
// (G1) Everything here is derived from rows and settings, except each rate-limited queue's next start time.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { isPrivateQueue, ownerOf } from "../../definition/queues.ts";
import { nextFreeAtMs, opensAtMs, spanMs, type Rate, type RateRules } from "../../definition/rate.ts";
import { DEFAULT_QUEUE, type ClassSpec, type JobSpec } from "../../definition/spec.ts";
import { keyIdOf, wordOf, type KeyId } from "../keys/ids.ts";
import type { StepLogs, StepUsage } from "../workflows/step-logs.ts";

/** An upper bound on the number of event types in eventlog.ts. */
const EVENT_TYPES_MAX = 32;

export type { Rate };

export type QueueSettings = {
  readonly weight: number;
  readonly maxConcurrent?: number | undefined;
  readonly rate?: Rate | undefined;
  /** Whether concurrency keys take turns (H36). */
  readonly fair?: true | undefined;
};

/** A pause set by an operator. It stops runs from starting in a queue, on a node, or in the whole cluster. */
export type StoredHalt = { readonly reason: string; readonly by: string; readonly atMs: number };

/**
 * What a namespace has set for a queue that it owns is a second `QueueRow`, whose name has this prefix. It applies only to the owner's
 * jobs, and on top of what operators have set.
 */
export const OWN = "@";

/** A namespace's queues get their turns together, by the weight of the one that has its name. Any other queue is a family by itself. */
export type QueueFamily = { weight: number; queues: number };

export class QueueRow {
  readonly name: string;
  readonly family: QueueFamily;
  running = 0;
  /** The number of runs that have started since this process first saw the queue. */
  starts = 0;
  settings: QueueSettings | undefined;
  halt: StoredHalt | undefined;
  /** When the next run would start if runs were evenly spaced. GCRA calls this the theoretical arrival time. */
  freeAtMs = 0;
  classes = 0;
  isFair = false;
  /** Set by the leader's planner while runs wait for this row's limits or pause. Not state. */
  awaitedBy: Set<QueueRow> | undefined;
  private cachedId: KeyId | undefined;
  private readonly rules: RateRules;

  constructor(name: string, family: QueueFamily = { weight: 1, queues: 0 }, rules: RateRules = { hasSlack: false }) {
    this.rules = rules;
    this.name = name;
    this.family = family;
  }

  /** Its weight among the queues of its family. */
  get innerWeight(): number {
    return isPrivateQueue(this.name) ? (this.settings?.weight ?? 1) : 1;
  }

  /** Stands for the key of jobs that have none, when they take turns. */
  get id(): KeyId {
    return (this.cachedId ??= keyIdOf(this.name));
  }

  /** Keys take turns separately in each queue and priority. */
  turnScope(priority: number): number {
    return (wordOf(this.id, 0) + priority) >>> 0;
  }

  /** Returns when the rate limit will next allow a start. `before` is the number of other runs assumed to start at `nowMs`. */
  opensAtMs(before = 0, nowMs = 0): number {
    const rate = this.settings?.rate;
    return rate === undefined ? 0 : opensAtMs(rate, this.rules, this.freeAtMs, before, nowMs);
  }

  /** Called when the queue may allow a start that it didn't before. */
  relax(): void {
    this.awaitedBy?.add(this);
    this.awaitedBy = undefined;
  }

  /** Called when the rate or the clock changes. Makes sure that the next run waits no longer than the current rate requires. */
  keepRate(nowMs: number): void {
    const rate = this.settings?.rate;
    if (rate !== undefined) this.freeAtMs = Math.min(this.freeAtMs, nowMs + spanMs(rate, this.rules, rate.burst + 1));
    this.relax();
  }

  started(atMs: number): void {
    this.starts++;
    const rate = this.settings?.rate;
    if (rate !== undefined) this.freeAtMs = nextFreeAtMs(rate, this.rules, this.freeAtMs, atMs);
  }
}

/** A namespace's quota for steps: how many unfinished runs may use steps, and how many bytes of step values may be stored. */
export type StepQuota = { readonly stepRuns?: number | undefined; readonly stepBytes?: number | undefined };
export type NamespaceQuota = StepQuota & { readonly jobs?: number | undefined; readonly keep?: JobSpec["keep"] };

export class Space {
  readonly name: string;
  /** A process-local id, starting at 1. */
  readonly number: number;
  jobs = 0;
  /** Unfinished runs. */
  runs = 0;
  most = Number.POSITIVE_INFINITY;
  stepQuota: StepQuota | undefined;
  /** For jobs that have none of their own. */
  keep: JobSpec["keep"];
  /** How many execution events of each type have occurred since this process first saw the namespace. */
  readonly counts = new Float64Array(EVENT_TYPES_MAX);
  /** The job types in use, each with the number of classes that have it. */
  readonly types = new Map<string, number>();

  constructor(name: string, number: number) {
    this.name = name;
    this.number = number;
  }

  countType(jobType: string, by: 1 | -1): void {
    const count = (this.types.get(jobType) ?? 0) + by;
    if (count === 0) this.types.delete(jobType);
    else this.types.set(jobType, count);
  }
}

/** `jobs` counts unfinished jobs. Jobs from state version 1 count toward the default namespace. */
export type NamespaceView = {
  readonly name: string;
  readonly jobs: number;
  readonly jobsMax: number | undefined;
  readonly stepUsage?: StepUsage;
  readonly keep?: JobSpec["keep"];
} & StepQuota;

export class Groups {
  /** Only `pawl/testing` sets this, before the first entry. */
  hasExactTimers = false;
  readonly rateRules: RateRules = { hasSlack: false };
  readonly spaces = new Map<string, Space>();
  readonly queues = new Map<string, QueueRow>();
  /** By the queue's name, without `OWN`. */
  readonly owned = new Map<string, QueueRow>();
  private readonly families = new Map<string, QueueFamily>();
  /** How often a queue has become fair, or stopped being so. */
  fairnessChanges = 0;

  /** The number of namespaces that have a job quota. */
  quotas = 0;
  /**
   * The number of times a run waited long enough to reserve a key, queue or node (claims.ts). It is counted only while this process
   * is the leader, and isn't replicated.
   */
  claims = 0;

  limit(name: string, { jobs: most = Number.POSITIVE_INFINITY, stepRuns, stepBytes, keep }: NamespaceQuota = {}): void {
    const space = this.space(name);
    this.quotas += Number(Number.isFinite(most)) - Number(Number.isFinite(space.most));
    space.most = most;
    space.keep = keep;
    space.stepQuota = (stepRuns ?? stepBytes) === undefined ? undefined : { stepRuns, stepBytes };
  }

  space(name: string): Space {
    const known = this.spaces.get(name);
    if (known) return known;
    const created = new Space(name, this.spaces.size + 1);
    this.spaces.set(name, created);
    return created;
  }

  /** The namespaces that have jobs, a quota or stored steps, sorted by name. */
  spacesInUse(steps?: StepLogs): NamespaceView[] {
    const views = [...new Set([...this.spaces.keys(), ...(steps?.usage.keys() ?? [])])].flatMap((name) => {
      const { jobs = 0, most, stepQuota, keep } = this.spaces.get(name) ?? {};
      const [jobsMax, usage] = [Number.isFinite(most) ? most : undefined, steps?.usage.get(name)];
      if (jobs === 0 && (jobsMax ?? stepQuota ?? keep ?? usage) === undefined) return [];
      return [{ name, jobs, jobsMax, ...stepQuota, ...(keep && { keep }), ...(usage && { stepUsage: { ...usage } }) }];
    });
    return views.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  queue(name: string): QueueRow {
    if (name.startsWith(OWN)) return this.ownedRow(name.slice(OWN.length));
    const known = this.queues.get(name);
    if (known) return known;
    const family = this.families.get(familyNameOf(name)) ?? { weight: 1, queues: 0 };
    family.queues++;
    this.families.set(familyNameOf(name), family);
    const created = new QueueRow(name, family, this.rateRules);
    this.queues.set(name, created);
    this.followFairness(name);
    return created;
  }

  private ownedRow(name: string): QueueRow {
    const row = this.owned.get(name) ?? new QueueRow(OWN + name, undefined, this.rateRules);
    this.owned.set(name, row);
    return row;
  }

  /** The rows of operators and of owners. */
  get rows(): QueueRow[] {
    return [...this.queues.values(), ...this.owned.values()];
  }

  set(name: string, settings: QueueSettings | undefined): void {
    const queue = this.queue(name);
    queue.settings = settings;
    queue.relax();
    if (!isPrivateQueue(name)) queue.family.weight = settings?.weight ?? 1;
    this.followFairness(name.startsWith(OWN) ? name.slice(OWN.length) : name);
    if (settings?.rate === undefined) queue.freeAtMs = 0;
    this.forget(queue);
  }

  private followFairness(name: string): void {
    const queue = this.queues.get(name);
    const isFair = (queue?.settings?.fair ?? this.owned.get(name)?.settings?.fair) === true;
    if (queue === undefined || queue.isFair === isFair) return;
    queue.isFair = isFair;
    this.fairnessChanges++;
  }

  halt(name: string, halt: StoredHalt | undefined): void {
    const queue = this.queue(name);
    queue.halt = halt;
    queue.relax();
    this.forget(queue);
  }

  keepRates(nowMs: number): void {
    for (const queue of this.rows) queue.keepRate(nowMs);
  }

  /** While the state is loaded, `freeAtMs` is known before the settings are. */
  private forget({ name, classes, settings, halt, freeAtMs, family }: QueueRow): void {
    if (classes > 0 || settings !== undefined || halt !== undefined || freeAtMs !== 0) return;
    if (name.startsWith(OWN)) return void this.owned.delete(name.slice(OWN.length));
    this.queues.delete(name);
    if (--family.queues === 0) this.families.delete(familyNameOf(name));
  }

  /** Returns the queue for a new job class, and increments the queue's reference count. */
  queueOf({ queue = DEFAULT_QUEUE }: ClassSpec): QueueRow {
    const found = this.queue(queue);
    found.classes++;
    return found;
  }

  /** Like `queueOf`, for the owner's row. Undefined if the class's namespace doesn't own its queue. */
  ownQueueOf({ queue = DEFAULT_QUEUE, namespace = "default" }: ClassSpec): QueueRow | undefined {
    if (ownerOf(queue) !== namespace) return undefined;
    const found = this.ownedRow(queue);
    found.classes++;
    return found;
  }

  drop(queue: QueueRow): void {
    queue.classes--;
    this.forget(queue);
  }

  /** Encodes only the rate limiters, since everything else is derived (G1). */
  encode(out: ByteWriter): void {
    const rated = this.rows.filter(({ settings }) => settings?.rate !== undefined);
    rated.sort((a, b) => (a.name < b.name ? -1 : 1));
    out.u32(rated.length);
    for (const { name, freeAtMs } of rated) {
      out.string(name);
      out.f64(freeAtMs);
    }
  }

  restore(input: ByteReader): void {
    for (let left = input.u32(); left > 0; left--) this.queue(input.string()).freeAtMs = input.f64();
  }
}

function familyNameOf(queue: string): string {
  return ownerOf(queue) ?? queue;
}
