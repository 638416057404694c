// Owns: what jobs share beyond their policies: queues and concurrency keys, and how many attempts run in each. Classes hold these objects,
// so that a start counts itself without looking anything up.
// (G1) All of it is derived from the rows and from the settings (settings.ts), but for when a queue with a rate may start its next one.

import type { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { DEFAULT_QUEUE, type ClassSpec } from "../../definition/spec.ts";

/** More types of events than there are (eventlog.ts). */
const EVENT_TYPES_MAX = 32;

/** `count` starts in any `perMs`, and `burst` more after a pause. */
export type Rate = { readonly count: number; readonly perMs: number; readonly burst: number };

export type QueueSettings = {
  /** Its share of the starts while others have something to start too. */
  readonly weight: number;
  readonly maxConcurrent?: number | undefined;
  readonly rate?: Rate | undefined;
};

/** Somebody has stopped new starts: of a queue, at a node, or everywhere. */
export type StoredHalt = { readonly reason: string; readonly by: string; readonly atMs: number };

export class QueueRow {
  readonly name: string;
  running = 0;
  /** Since this process has known it. */
  starts = 0;
  settings: QueueSettings | undefined;
  halt: StoredHalt | undefined;
  /** With a rate: when the next start is due if all come as evenly as it says (GCRA). */
  freeAtMs = 0;
  /** Classes that have it. */
  classes = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** When it may start its next one, by its rate, behind `before` others that start at `nowMs`. */
  opensAtMs(before = 0, nowMs = 0): number {
    const rate = this.settings?.rate;
    if (rate === undefined) return 0;
    const freeAtMs = before === 0 ? this.freeAtMs : Math.max(this.freeAtMs, nowMs);
    return Math.ceil(freeAtMs + ((before - rate.burst) * rate.perMs) / rate.count);
  }

  /** The rate or the clock is another one: nobody waits longer for the next start than by this rate, from now on. */
  keepRate(nowMs: number): void {
    const rate = this.settings?.rate;
    if (rate !== undefined) this.freeAtMs = Math.min(this.freeAtMs, nowMs + ((rate.burst + 1) * rate.perMs) / rate.count);
  }

  /** One started at `atMs`. */
  started(atMs: number): void {
    this.starts++;
    const rate = this.settings?.rate;
    if (rate !== undefined) this.freeAtMs = Math.max(this.freeAtMs, atMs) + rate.perMs / rate.count;
  }
}

export class ConcurrencyKey {
  readonly name: string;
  running = 0;
  /** Classes that have it. */
  classes = 0;

  constructor(name: string) {
    this.name = name;
  }
}

/** Jobs of a namespace that have not ended, and how many there may be. */
export class Space {
  readonly name: string;
  /** From 1 on, in this process. */
  readonly number: number;
  jobs = 0;
  most = Number.POSITIVE_INFINITY;
  /** What happened to its executions, by type of event, since this process has known it. */
  readonly counts = new Float64Array(EVENT_TYPES_MAX);

  constructor(name: string, number: number) {
    this.name = name;
    this.number = number;
  }
}

/** `jobs`: those that have not ended. Those of the first version are counted for the default one. */
export type NamespaceView = { readonly name: string; readonly jobs: number; readonly jobsMax: number | undefined };

export class Groups {
  readonly spaces = new Map<string, Space>();
  readonly queues = new Map<string, QueueRow>();
  readonly keys = new Map<string, ConcurrencyKey>();

  /** Namespaces that may not have as many jobs as they like. */
  quotas = 0;
  /** Runs that held later ones back while this process led (planner/claims.ts). Not state. */
  claims = 0;

  /** Infinity takes the bound away. */
  limit(name: string, most: number): void {
    const space = this.space(name);
    this.quotas += Number(Number.isFinite(most)) - Number(Number.isFinite(space.most));
    space.most = most;
  }

  space(name: string): Space {
    const known = this.spaces.get(name);
    if (known) return known;
    const made = new Space(name, this.spaces.size + 1);
    this.spaces.set(name, made);
    return made;
  }

  /** Those that have jobs, or may not have as many as they like, by name. */
  spacesInUse(): NamespaceView[] {
    const used = [...this.spaces.values()].filter(({ jobs, most }) => jobs > 0 || Number.isFinite(most));
    const views = used.map(({ name, jobs, most }) => ({ name, jobs, jobsMax: Number.isFinite(most) ? most : undefined }));
    return views.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  queue(name: string): QueueRow {
    const known = this.queues.get(name);
    if (known) return known;
    const made = new QueueRow(name);
    this.queues.set(name, made);
    return made;
  }

  set(name: string, settings: QueueSettings | undefined): void {
    const queue = this.queue(name);
    queue.settings = settings;
    if (settings?.rate === undefined) queue.freeAtMs = 0;
    this.forget(queue);
  }

  halt(name: string, halt: StoredHalt | undefined): void {
    const queue = this.queue(name);
    queue.halt = halt;
    this.forget(queue);
  }

  keepRates(nowMs: number): void {
    for (const queue of this.queues.values()) queue.keepRate(nowMs);
  }

  private forget({ name, classes, settings, halt }: QueueRow): void {
    if (classes === 0 && settings === undefined && halt === undefined) this.queues.delete(name);
  }

  /** For a class that begins to be in it. */
  queueOf({ queue = DEFAULT_QUEUE }: ClassSpec): QueueRow {
    const found = this.queue(queue);
    found.classes++;
    return found;
  }

  /** For a class that begins to have it. */
  keyOf({ concurrencyKey }: ClassSpec): ConcurrencyKey | undefined {
    if (concurrencyKey === undefined) return undefined;
    const key = this.keys.get(concurrencyKey) ?? new ConcurrencyKey(concurrencyKey);
    key.classes++;
    this.keys.set(concurrencyKey, key);
    return key;
  }

  /** A class is gone that had these. */
  drop(queue: QueueRow, key: ConcurrencyKey | undefined): void {
    queue.classes--;
    this.forget(queue);
    if (key !== undefined && --key.classes === 0) this.keys.delete(key.name);
  }

  /** What the rows and settings do not tell (G1). */
  encode(out: ByteWriter): void {
    const rated = [...this.queues.values()].filter(({ settings }) => settings?.rate !== undefined);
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
