// Owns: when a checkpoint is made, and how far the log is dropped behind it. What a checkpoint holds and in which order it is written is
// the business of src/storage.
// (M1) A checkpoint is taken at an applied entry that this node's own log holds durably (H8d): until then it waits. An entry may be applied
//      as soon as others hold it, while the own log still has one of an earlier leader in its place.
// (M2) A failed write ends the node: what is on disk is then unknown.
// (M3) The log keeps a tail for who is away for a moment, if there is anybody else; a leader's also what log-retention.ts says.
// (M4) A checkpoint that does not return is said, and in the end ends the node: meanwhile what changes is kept in memory beside it, and
//      the log cannot be dropped. As in logwriter.ts the wait counts only while the loop runs.
// (M5) Replicas do not take theirs together: what one is due after, times and amounts, is drawn anew for each. All have the same changes,
//      and would else have the same pause; while one has it alone, the others are a majority that has none.
// (M6) What is much is not gathered for long: a checkpoint of many megabytes holds up the disk for every write of the log beside it.
// (M7) One that is due begins in a turn of the loop of its own: to copy what changed takes as long as applying an entry does.

import { BugError, PawlError, assert } from "../../base/errors.ts";
import type { State } from "../../jobs/state.ts";
import { limits } from "../../limits.ts";
import { takeCheckpoint } from "../../storage/state/checkpoint.ts";
import type { StoredMembership } from "../../storage/state/checkpointformat.ts";
import type { HistoryStore } from "../../storage/history.ts";
import type { LogPosition, RaftLog } from "../../storage/log.ts";
import type { StateStore } from "../../storage/state.ts";
import type { System } from "../../system.ts";
import type { Timings } from "../figures/timings.ts";

/** How much of the log is kept behind a checkpoint: a tail always, and up to `maxBytes` for a slow follower. */
export type LogBounds = { readonly keepBytes: number; readonly maxBytes: number };

/** What is asked of the consensus core. */
type Consensus = {
  /** The members at the applied index of this turn. */
  membershipAt(index: number): StoredMembership;
  /** Up to here the log that the core knows is on this node's disk, and no other one in its place. */
  durableIndex(): number;
  /** How far the other members let the log be dropped behind a checkpoint. */
  droppableIndex(index: number): number;
  /** This node is the only member. */
  isAlone(): boolean;
};

const SPREAD = 0.5;
/** Fetched bodies only need a sync, which is cheaper than writing changed rows. */
const FETCHED_PER_CHANGED = 8;
/** An archived body takes room twice until a checkpoint removes it from the database, however few rows that changes (H49g). */
const APPENDED_PER_CHANGED = 2;

type Hearer = { fatal(error: Error): void; alarm(message: string): void };

export class Checkpointer {
  readonly stats = { checkpoints: 0 };
  private readonly state: State;
  private readonly store: StateStore;
  private readonly history: HistoryStore;
  private readonly log: RaftLog;
  private readonly bounds: LogBounds;
  private readonly system: System;
  private readonly hearer: Hearer;
  private readonly consensus: Consensus;
  private readonly timings: Timings;
  private takenIndex: number;
  private takenAtMs: number;
  /** Of the bounds in time and bytes, for the next one (M5). */
  private share: number;
  private busy = false;
  /** It begins in the next turn, unless somebody wants nothing to be in flight before that (M7). */
  private isDue = false;
  /** Of the checkpoint under way: when it began, and whether it was said that it takes long (M4). */
  private busySinceMs = 0;
  private saidSlow = false;
  /** The next one is wanted now, even if nothing has changed. */
  private isHurried = false;
  private broken: PawlError | undefined;
  private waiting: (() => void)[] = [];

  constructor(
    state: State,
    store: StateStore,
    history: HistoryStore,
    log: RaftLog,
    bounds: LogBounds,
    system: System,
    consensus: Consensus,
    hearer: Hearer,
    timings: Timings,
  ) {
    this.timings = timings;
    this.consensus = consensus;
    this.state = state;
    this.store = store;
    this.history = history;
    this.log = log;
    this.bounds = bounds;
    this.system = system;
    this.hearer = hearer;
    this.takenIndex = state.appliedIndex;
    this.takenAtMs = system.monotonicMs();
    this.share = shareOf(system);
  }

  /** Applied index of the newest finished checkpoint. */
  get index(): number {
    return this.takenIndex;
  }

  nextWakeMs(): number {
    if (this.busy) return this.busySinceMs + (this.saidSlow ? limits.checkpointHungMs : limits.checkpointSlowMs) + 1;
    return this.isCurrent ? Number.POSITIVE_INFINITY : this.dueAtMs;
  }

  /** Fetched bodies change what a checkpoint names, although nothing was applied. */
  private get isCurrent(): boolean {
    return !this.isHurried && this.state.appliedIndex === this.takenIndex && !this.history.needsCheckpoint;
  }

  /** The loop stood still for so long (M4). */
  paused(gapMs: number, nowMs: number): void {
    if (this.busy) this.busySinceMs = Math.min(nowMs, this.busySinceMs + gapMs);
  }

  /** Asks for a checkpoint that begins after this call. The returned function tells whether it is durable. */
  hurry(): () => boolean {
    const wanted = this.stats.checkpoints + (this.busy ? 2 : 1);
    this.isHurried = true;
    return () => this.stats.checkpoints >= wanted;
  }

  /** Begins a checkpoint when enough has changed or enough time has passed. */
  maybe(nowMs: number): void {
    if (this.busy) return this.watch(nowMs);
    if (this.isCurrent) return;
    if (nowMs < this.dueAtMs && this.changedBytes() < this.share * limits.checkpointMaxBytes) return;
    if (this.isDue) return;
    this.isDue = true;
    this.system.soon(() => {
      if (this.isDue && !this.busy) this.begin(this.system.monotonicMs());
      this.isDue = false;
    });
  }

  private get dueAtMs(): number {
    if (this.isHurried && this.isLogged()) return this.takenAtMs;
    if (this.history.bodies.hasJustCompleted) return this.takenAtMs + limits.heartbeatMs;
    const isMuch = this.changedBytes() >= this.share * limits.checkpointMuchBytes;
    return this.takenAtMs + this.share * (isMuch ? limits.checkpointMuchMs : limits.checkpointMaxMs);
  }

  /** (M4) */
  private watch(nowMs: number): void {
    const sinceMs = nowMs - this.busySinceMs;
    if (this.broken || sinceMs <= limits.checkpointSlowMs) return;
    const wait = `has been stuck for ${Math.round(sinceMs / 1000)} s`;
    if (sinceMs > limits.checkpointHungMs) return this.fail(new Error(`it ${wait}`));
    if (this.saidSlow) return;
    this.saidSlow = true;
    this.hearer.alarm(`a checkpoint ${wait}: the disk is slow or hanging; this node exits after ${limits.checkpointHungMs / 1000} s`);
  }

  private changedBytes(): number {
    const { jobs, live, cold } = { jobs: this.state.jobs.rows, live: this.state.live.rows, cold: this.store.cold };
    const { fetchedBytes, appendedBytes } = this.history.bodies;
    const rowBytes = jobs.changedRows() * jobs.rowBytes + live.changedRows() * live.rowBytes + cold.pendingBytes;
    return Math.max(rowBytes + fetchedBytes / FETCHED_PER_CHANGED, appendedBytes / APPENDED_PER_CHANGED);
  }

  /** Whether the own log holds the entry that was applied last (M1). */
  private isLogged(): boolean {
    return this.consensus.durableIndex() >= this.state.appliedIndex;
  }

  private begin(nowMs: number): void {
    if (!this.isLogged()) return;
    const position = this.log.position();
    const { state } = this;
    const index = state.appliedIndex;
    this.busy = true;
    this.isHurried = false;
    this.busySinceMs = nowMs;
    this.saidSlow = false;
    const appliedTerm = this.log.term(index);
    assert(appliedTerm !== undefined, `the log knows the term of what was applied, ${index}`);
    const membership = this.consensus.membershipAt(index);
    const at = { appliedIndex: index, appliedTerm, scalars: state.encodeScalars(), position, membership };
    const fromMs = this.system.monotonicMs();
    const done = (error?: Error): void => {
      if (this.broken) return;
      if (error) this.fail(error);
      else this.finished(index, position, fromMs);
    };
    try {
      takeCheckpoint(this.store, this.history, at, done);
    } catch (error) {
      // A disk may refuse at once what it is to write.
      if (error instanceof BugError) throw error;
      return this.fail(error as Error);
    }
    this.timings.freeze.add(this.system.monotonicMs() - fromMs);
  }

  private finished(index: number, position: LogPosition, sinceMs: number): void {
    const nowMs = this.system.monotonicMs();
    this.busy = false;
    this.takenIndex = index;
    this.takenAtMs = nowMs;
    this.share = shareOf(this.system);
    this.stats.checkpoints++;
    this.timings.checkpoint.add(nowMs - sinceMs);
    this.compact(index, position.number);
    this.goOn();
  }

  /** (M3) */
  private compact(index: number, witnessedWrite: number): void {
    const { log } = this;
    const wanted = this.consensus.droppableIndex(index);
    log.compact(wanted, witnessedWrite, this.consensus.isAlone() || log.isRolling ? 0 : this.bounds.keepBytes);
  }

  private fail(cause: Error): void {
    this.broken = new PawlError("io", `can't write a checkpoint: ${cause.message}`, { outcome: "unknown", cause });
    this.goOn();
    this.hearer.fatal(this.broken);
  }

  private goOn(): void {
    const waiting = this.waiting;
    this.waiting = [];
    for (const next of waiting) next();
  }

  /** Resolves when no checkpoint is being written; where one failed, the node has heard of it. */
  idle(): Promise<void> {
    this.isDue = false;
    return new Promise((resolve) => {
      if (this.busy && !this.broken) this.waiting.push(resolve);
      else resolve();
    });
  }

  /**
   * Resolves when what is applied now is in a checkpoint, also one of later. Rejects when one could not be written (M2), and when the log
   * does not come to it, as that of a replica that has ended.
   */
  reached(): Promise<void> {
    const index = this.state.appliedIndex;
    const giveUpMs = this.system.monotonicMs() + limits.diskStallExitMs;
    return new Promise((resolve, reject) => {
      const next = (): void => {
        if (!this.broken && this.takenIndex < index && !this.busy) this.begin(this.system.monotonicMs());
        if (this.broken) return reject(this.broken);
        if (this.takenIndex >= index) return resolve();
        if (this.busy) this.waiting.push(next);
        else if (this.system.monotonicMs() >= giveUpMs) reject(new PawlError("unavailable", "the log is behind the state; try again"));
        else this.system.after(limits.heartbeatMs, next);
      };
      next();
    });
  }

  /**
   * Before an orderly end: resolves when nothing is in flight and, where the log allows it, all that was applied is in a checkpoint.
   * Rejects when a checkpoint could not be written (M2).
   */
  settle(): Promise<void> {
    this.isDue = false;
    return new Promise((resolve, reject) => {
      const next = (): void => {
        if (this.broken) return reject(this.broken);
        if (this.busy) return void this.waiting.push(next);
        if (this.isCurrent || !this.isLogged()) return resolve();
        this.waiting.push(next);
        this.begin(this.system.monotonicMs());
      };
      next();
    });
  }
}

/** (M5) */
function shareOf(system: System): number {
  return 1 - SPREAD * system.random();
}
