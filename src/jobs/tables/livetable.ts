// Owns: executions that have not ended (queued, running, retrying, cancelling): rows of their own, with token, attempt, session,
// definition version and next time, so that whatever must still happen is a row and never a memory (H4). Ended ones are history.
// (L1) The timer of a row is its place in the wheel: queued: now; retrying, sleeping: the next attempt; running, cancelling: the deadline.

import { mix32 } from "../../base/checksum.ts";
import { limits } from "../../limits.ts";
import { origins } from "../history.ts";
import { ColumnTable } from "./columns.ts";
import { NumberIndex } from "./numberindex.ts";
import { NumberPool } from "./numberpool.ts";
import { SessionRows } from "./sessionrows.ts";
import { SmallCounts, sparseColumn } from "../../base/sparse.ts";

export const liveState = { none: 0, queued: 1, running: 2, retrying: 3, cancelling: 4, sleeping: 5 } as const;
export const liveStateNames = ["none", "queued", "running", "retrying", "cancelling", "sleeping"] as const;
/** All but "plain" runs have a step log. A "waiting" run lacks room for steps, a "durable" one has it, and a "logged" one hasn't asked. */
export const runKind = { plain: 0, logged: 1, waiting: 2, durable: 3 } as const;

/** This one and those behind it are asked for when their time has passed. */
const REDRIVE = origins.indexOf("redrive");
const ORIGIN_BITS = 3;
const REPLACED_BIT = 4;
const SAVED_BIT = 8;
const LOST_NODES_SHIFT = 4;
const KIND_SHIFT = 14;
/** Above every instant. A double has five more bits. */
const ABILITY_UNIT = 2 ** 48;

export class LiveTable {
  readonly rows: ColumnTable;
  readonly pool: NumberPool;
  readonly bySequence: NumberIndex;
  /** Timer (L1), shared with the wheel. */
  readonly timerAtMs: Float64Array;
  readonly sequence: Float64Array;
  /** Counter of the newest fencing token; 0 before the first start. */
  readonly token: Float64Array;
  readonly scheduledAtMs: Float64Array;
  /** When it was made; above that, its abilities. */
  private readonly queued: Float64Array;
  readonly startedAtMs: Float64Array;
  readonly job: Uint32Array;
  /** Revision of the definition that all attempts run (H12). */
  readonly version: Uint32Array;
  /** Session that the newest attempt was given to; 0 for none. */
  readonly session: Uint32Array;
  readonly attempt: Uint16Array;
  /** Attempts that ended by no fault of the job: lost with their node or not started. They do not count as tries. Above, its kind. */
  private readonly losses: Uint16Array;
  readonly state: Uint8Array;
  /** Who made it; above that, from version 2 of the state on, whether it has a checkpoint, and how many nodes were lost with it. */
  private readonly origin: Uint8Array;
  /** Derived: hash of the sequence; links of the job's list. */
  readonly hash: Uint32Array;
  readonly nextOfJob: Uint32Array;
  readonly previousOfJob: Uint32Array;
  /** Derived: rows by state, but for "none": counted as they change, since a million rows are too many to look through for each scrape. */
  readonly counts = new Float64Array(liveStateNames.length);
  /** Derived, for one entry. */
  readonly bySession = new SessionRows();
  /** Derived: for each job that has replaced runs, how many. */
  readonly replacedRuns = new Map<number, number>();
  /** Derived: how many of each job's runs sleep, and how many are suspended. */
  readonly sleepersOfJob: SmallCounts;
  readonly suspendedOfJob: SmallCounts;

  constructor(capacity: number, timers: Float64Array, jobRoom = 0) {
    this.sleepersOfJob = new SmallCounts(jobRoom + 1);
    this.suspendedOfJob = new SmallCounts(jobRoom + 1);
    const size = capacity + 1;
    this.timerAtMs = timers.subarray(0, size);
    this.sequence = sparseColumn<Float64Array>(Float64Array, size);
    this.token = sparseColumn<Float64Array>(Float64Array, size);
    this.scheduledAtMs = sparseColumn<Float64Array>(Float64Array, size);
    this.queued = sparseColumn<Float64Array>(Float64Array, size);
    this.startedAtMs = sparseColumn<Float64Array>(Float64Array, size);
    this.job = sparseColumn<Uint32Array>(Uint32Array, size);
    this.version = sparseColumn<Uint32Array>(Uint32Array, size);
    this.session = sparseColumn<Uint32Array>(Uint32Array, size);
    this.attempt = sparseColumn<Uint16Array>(Uint16Array, size);
    this.losses = sparseColumn<Uint16Array>(Uint16Array, size);
    this.state = sparseColumn<Uint8Array>(Uint8Array, size);
    this.origin = sparseColumn<Uint8Array>(Uint8Array, size);
    this.hash = sparseColumn<Uint32Array>(Uint32Array, size);
    this.nextOfJob = sparseColumn<Uint32Array>(Uint32Array, size);
    this.previousOfJob = sparseColumn<Uint32Array>(Uint32Array, size);
    const stored = [
      this.timerAtMs, this.sequence, this.token, this.scheduledAtMs, this.queued, this.startedAtMs, this.job, this.version,
      this.session, this.attempt, this.losses, this.state, this.origin,
    ];
    this.rows = new ColumnTable("live", capacity, stored, limits.pageBytes);
    this.pool = new NumberPool(capacity);
    this.bySequence = new NumberIndex(this.hash);
  }

  originOf(row: number): number {
    return (this.origin[row] as number) & ORIGIN_BITS;
  }

  /** Of a new execution. */
  /** Whether somebody asked for it when its time had passed. */
  isOfPast(row: number): boolean {
    return this.originOf(row) >= REDRIVE;
  }

  setOrigin(row: number, origin: number): void {
    this.origin[row] = origin;
  }

  /** Whether an attempt has said how far it got. */
  hasCheckpoint(row: number): boolean {
    return ((this.origin[row] as number) & SAVED_BIT) !== 0;
  }

  markCheckpoint(row: number): void {
    this.origin[row] = (this.origin[row] as number) | SAVED_BIT;
  }

  /** Whether its job was set again after this run was made. Such a run gets no further attempt (H28). */
  isReplaced(row: number): boolean {
    return ((this.origin[row] as number) & REPLACED_BIT) !== 0;
  }

  markReplaced(row: number): void {
    if (this.isReplaced(row)) return;
    this.origin[row] = (this.origin[row] as number) | REPLACED_BIT;
    this.rows.touch(row);
    this.countReplaced(row, 1);
  }

  countReplaced(row: number, by: 1 | -1): void {
    if (!this.isReplaced(row)) return;
    const job = this.job[row] as number;
    const count = (this.replacedRuns.get(job) ?? 0) + by;
    if (count === 0) this.replacedRuns.delete(job);
    else this.replacedRuns.set(job, count);
  }

  queuedAtMs(row: number): number {
    return (this.queued[row] as number) % ABILITY_UNIT;
  }

  /** Of a new execution, which has no abilities. */
  setQueuedAt(row: number, atMs: number): void {
    this.queued[row] = atMs;
  }

  /** What the nodes of its attempts have declared for its type, as bits (abilities.ts). */
  abilitiesOf(row: number): number {
    return Math.floor((this.queued[row] as number) / ABILITY_UNIT);
  }

  setAbilities(row: number, bits: number): void {
    this.queued[row] = this.queuedAtMs(row) + bits * ABILITY_UNIT;
    this.rows.touch(row);
  }

  lossesOf(row: number): number {
    return (this.losses[row] as number) & ((1 << KIND_SHIFT) - 1);
  }

  setLosses(row: number, losses: number): void {
    this.losses[row] = (this.kindOf(row) << KIND_SHIFT) | losses;
  }

  kindOf(row: number): number {
    return (this.losses[row] as number) >> KIND_SHIFT;
  }

  setKind(row: number, kind: number): void {
    this.losses[row] = (kind << KIND_SHIFT) | this.lossesOf(row);
    this.rows.touch(row);
  }

  /** Whether only a worker that supports steps can run it. */
  needsSteps(row: number): boolean {
    return this.kindOf(row) >= runKind.waiting;
  }

  /** Whether its timer is that of its next attempt. */
  awaitsAttempt(row: number): boolean {
    const state = this.state[row];
    return state === liveState.queued || state === liveState.retrying || state === liveState.sleeping;
  }

  /** Whether a neighbor in its job's list has the same definition. This spares a walk past all of the job's sleepers. */
  sharesVersion(row: number): boolean {
    return [this.nextOfJob[row], this.previousOfJob[row]].some((other = 0) => other !== 0 && this.version[other] === this.version[row]);
  }

  forgiveLostNodes(row: number): void {
    this.origin[row] = (this.origin[row] as number) & ((1 << LOST_NODES_SHIFT) - 1);
    this.rows.touch(row);
  }

  lostNodes(row: number): number {
    return (this.origin[row] as number) >> LOST_NODES_SHIFT;
  }

  loseNode(row: number): void {
    this.origin[row] = (this.origin[row] as number) + (1 << LOST_NODES_SHIFT);
  }

  /** The row of a live execution, 0 when it is not live. */
  find(sequence: number): number {
    return this.bySequence.find(sequenceHash(sequence), (row) => this.sequence[row] === sequence);
  }

  setState(row: number, to: number): void {
    const from = this.state[row] as number;
    this.counts[from] = (this.counts[from] as number) - 1;
    this.counts[to] = (this.counts[to] as number) + 1;
    this.state[row] = to;
    if (from === liveState.sleeping) this.countSleeper(row, -1);
    if (to === liveState.sleeping) this.countSleeper(row, 1);
  }

  countSleeper(row: number, by: 1 | -1): void {
    this.sleepersOfJob.add(this.job[row] as number, by);
  }

  /** Whether it has begun its steps, and now sleeps or waits for a retry. A resumed run can sleep before its first attempt. */
  isSuspended(row: number): boolean {
    if (this.kindOf(row) !== runKind.durable) return false;
    return this.state[row] === liveState.sleeping || (this.attempt[row] !== 0 && this.awaitsAttempt(row));
  }

  countSuspended(row: number, by: 1 | -1): void {
    if (!this.isSuspended(row)) return;
    this.suspendedOfJob.add(this.job[row] as number, by);
  }

  /** Puts a row whose sequence is set into the index. */
  index(row: number): void {
    this.hash[row] = sequenceHash(this.sequence[row] as number);
    this.bySequence.add(row);
  }
}

function sequenceHash(sequence: number): number {
  return mix32((sequence % 2 ** 32) ^ Math.floor(sequence / 2 ** 32));
}
