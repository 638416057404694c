// Owns: the hot table: what changes when a job fires, 42 bytes a row, addressed by the dense job number. Definitions are cold
// rows (definitionrows.ts) and are not read to fire a job. Live executions are in livetable.ts.
// (J1) A number always travels with its generation, raised at each reuse (H2b).
// (J2) Columns marked derived are not stored: they are rebuilt when the rows are loaded.

import { denseColumn } from "../../base/sparse.ts";
import { limits } from "../../limits.ts";
import { endings } from "../history.ts";
import { ColumnTable } from "./columns.ts";
import { NumberIndex } from "./numberindex.ts";
import { NumberPool } from "./numberpool.ts";
import { TableParts } from "./tableparts.ts";

export const jobFlags = {
  used: 1,
  paused: 2,
  /** Deleted, but executions are still live: the row stays until they have ended; its id is free again. */
  deleted: 4,
  /** Has one due time: its end is the job's end. */
  oneShot: 8,
  /** Its due time is not later than the restore that the state remembers, but was set after it: it is sure that it was not run (H15). */
  anew: 16,
  /** Its first version is stored in a block of definitions (definitionrows.ts). */
  inBlock: 32,
  // From the second version of the state on.
  /** Has no due times of its own: what happens to others makes it due (links.ts, alerts.ts). */
  follows: 64,
  /** Others run after it. */
  followed: 128,
  /** From version 3 on, in place of `used`: a one-shot that has completed and is not archived yet (endedrows.ts). */
  finished: 0x0800,
  /** Its schedule makes only so many executions (schedules/run-counts.ts). */
  counted: 0x1000,
  /** It had ended, and came back into the table: earlier records are under another number. */
  revived: 0x2000,
  /** It is over, but one that runs after it waits for it to be redriven. */
  held: 0x4000,
  /** Its newest execution failed, or nobody knows how it ended, and nobody has decided about that (dead-letters/table.ts). */
  dead: 0x8000,
} as const;

const TWO_32 = 2 ** 32;
/** Three bits of the flags: index of the newest record's ending, plus one; 0 for none. */
const ENDING_SHIFT = 8;
export const ENDING_MASK = 0x0700;

const FAILED = endings.indexOf("failed");
const UNKNOWN = endings.indexOf("unknown");

/** These bits of the flags of jobs whose newest record ended so. */
export function endingBits(ending: (typeof endings)[number]): number {
  return (endings.indexOf(ending) + 1) << ENDING_SHIFT;
}

export function isFailure(ending: number): boolean {
  return ending === FAILED || ending === UNKNOWN;
}

export class JobTable {
  readonly rows: ColumnTable;
  readonly pool: NumberPool;
  readonly ids: NumberIndex;
  /** Next due time, the key of the next occurrence; 0 for none. Shared with the wheel. */
  readonly dueAtMs: Float64Array;
  /** Due time that was turned into a record last; due times never go back behind it. */
  readonly lastAtMs: Float64Array;
  readonly schedule: Uint32Array;
  /** The same column in a finished row, which has no schedule: how long after `lastAtMs` the job ended. */
  readonly endedAfterMs: Uint32Array;
  readonly class: Uint32Array;
  readonly revision: Uint32Array;
  readonly generation: Uint16Array;
  readonly flags: Uint16Array;
  readonly idHash: Uint32Array;
  private readonly historyLow: Uint32Array;
  private readonly historyHigh: Uint16Array;
  /** Derived: first live execution, and how many there are (J2). */
  readonly liveHead: Uint32Array;
  readonly liveCount: Uint32Array;
  /** Derived: how many attempts run, of jobs whose policy bounds them (classes.ts). */
  readonly running: Uint32Array;

  /** Nobody reads it: it keeps the compiler from dropping `prefetch`. */
  private readonly prefetched = new Int32Array(1);

  /** Derived: jobs whose newest record says that it failed, or that nobody knows how it ended. */
  failing = 0;
  /** Derived: no finished job has an earlier history record. */
  finishedFrom = 0;
  /** Derived, for one entry: the one-off jobs that were already due when it created them (apply/startnew.ts). */
  readonly createdDue: number[] = [];
  /** Derived, for one entry: how many times it has made a job or run due, new or not. */
  madeDue = 0;
  /** Derived, for one entry: the slot of the last workflow whose wait it has ended, or 0. */
  woken = 0;
  /** Derived: what searches need to know of parts of the table. */
  readonly parts: TableParts;

  /** `dueAtMs` has capacity + 1 elements or more; those beyond belong to someone else. */
  constructor(capacity: number, dueAtMs: Float64Array) {
    const size = capacity + 1;
    this.dueAtMs = dueAtMs.subarray(0, size);
    this.lastAtMs = denseColumn<Float64Array>(Float64Array, size);
    this.schedule = this.endedAfterMs = denseColumn<Uint32Array>(Uint32Array, size);
    this.class = denseColumn<Uint32Array>(Uint32Array, size);
    this.revision = denseColumn<Uint32Array>(Uint32Array, size);
    this.generation = denseColumn<Uint16Array>(Uint16Array, size);
    this.flags = denseColumn<Uint16Array>(Uint16Array, size);
    this.idHash = denseColumn<Uint32Array>(Uint32Array, size);
    this.historyLow = denseColumn<Uint32Array>(Uint32Array, size);
    this.historyHigh = denseColumn<Uint16Array>(Uint16Array, size);
    this.liveHead = denseColumn<Uint32Array>(Uint32Array, size);
    this.liveCount = denseColumn<Uint32Array>(Uint32Array, size);
    this.running = denseColumn<Uint32Array>(Uint32Array, size);
    const stored = [
      this.dueAtMs, this.lastAtMs, this.schedule, this.class, this.revision, this.generation, this.flags, this.idHash,
      this.historyLow, this.historyHigh,
    ];
    this.parts = new TableParts(capacity);
    this.rows = new ColumnTable("jobs", capacity, stored, limits.pageBytes);
    this.pool = new NumberPool(capacity);
    this.ids = new NumberIndex(this.idHash);
  }

  /**
   * Brings a row into the processor's cache. Its columns lie in a dozen places, and apply would wait for one after the other: a loop
   * that does only this waits for many at once.
   */
  prefetch(job: number): void {
    const times = (this.dueAtMs[job] as number) + (this.lastAtMs[job] as number) > 0 ? 1 : 0;
    const policy = (this.schedule[job] as number) | (this.class[job] as number) | (this.flags[job] as number);
    const identity = (this.revision[job] as number) | (this.generation[job] as number) | (this.idHash[job] as number);
    const runs = (this.historyLow[job] as number) | (this.historyHigh[job] as number) | (this.liveHead[job] as number);
    const counts = (this.liveCount[job] as number) | (this.running[job] as number);
    this.prefetched[0] = times | policy | identity | runs | counts | this.rows.peek(job);
  }

  /** Ordinal of the job's newest history record; 0 for none. */
  history(job: number): number {
    return (this.historyLow[job] as number) + (this.historyHigh[job] as number) * TWO_32;
  }

  setHistory(job: number, ordinal: number): void {
    this.historyLow[job] = ordinal % TWO_32;
    this.historyHigh[job] = Math.floor(ordinal / TWO_32);
  }

  /** A row with the flag `finished` is no job of the table any more. */
  park(job: number): void {
    const ordinal = this.history(job);
    if (this.pool.parkedCount === 0 || ordinal < this.finishedFrom) this.finishedFrom = ordinal;
    this.pool.park(job);
  }

  /** Load: rows with the flag `finished`. */
  parkAll(rows: Uint32Array): void {
    for (const job of rows) {
      this.pool.add(job);
      this.park(job);
    }
    this.ids.addAll(rows);
  }

  /** How the job's newest record ended, an index into `endings`; -1 when it has none. */
  lastEnding(job: number): number {
    return (((this.flags[job] as number) & ENDING_MASK) >>> ENDING_SHIFT) - 1;
  }

  setLastEnding(job: number, ending: number): void {
    const before = this.lastEnding(job);
    if (before === ending) return;
    this.failing += Number(isFailure(ending)) - Number(isFailure(before));
    this.parts.moved(job, before, ending);
    this.flags[job] = ((this.flags[job] as number) & ~ENDING_MASK) | ((ending + 1) << ENDING_SHIFT);
  }

  /** Load: rows whose endings were laid back with them. */
  countEndings(rows: Uint32Array): void {
    for (let i = 0; i < rows.length; i++) {
      const ending = this.lastEnding(rows[i] as number);
      if (isFailure(ending)) this.failing++;
      if (ending >= 0) this.parts.moved(rows[i] as number, -1, ending);
    }
  }

  has(job: number, flag: number): boolean {
    return ((this.flags[job] as number) & flag) !== 0;
  }

  mark(job: number, flag: number, isSet: boolean): void {
    if (this.has(job, flag) === isSet) return;
    this.flags[job] = (this.flags[job] as number) ^ flag;
    this.rows.touch(job);
  }

  /** Rows in [from, to) with this flag, and with none of those of `without`. */
  withFlag(flag: number, from: number, to: number, without = 0): Uint32Array {
    const { flags } = this;
    const rows = new Uint32Array(to - from);
    let count = 0;
    for (let job = from; job < to; job++) if (((flags[job] as number) & (flag | without)) === flag) rows[count++] = job;
    return rows.subarray(0, count);
  }

  /** True when the row is the one that a command was computed from (H1, J1). */
  is(job: number, generation: number, revision: number): boolean {
    return this.pool.has(job) && this.generation[job] === generation && this.revision[job] === revision;
  }

  /** Due times are fired only for rows that are neither paused nor deleted. */
  enabled(job: number): boolean {
    return (((this.flags[job] as number) & (jobFlags.paused | jobFlags.deleted)) | 0) === 0;
  }
}
