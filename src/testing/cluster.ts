// A cluster in simulated time, with the real state machine, leader and planner but no processes or consensus. Proposals commit immediately,
// and there is a leader whenever any node is up.
// (S1) Scheduling counts as uninterrupted while any node is up, so a clock jump over idle time isn't treated as an outage (H9).
// (S2) As in a real cluster, a dead node is declared lost when its lease expires. Until then, the clock advances one heartbeat at a time.

import { DAY_MS } from "../base/duration.ts";
import { assert, PawlError } from "../base/errors.ts";
import { Queries } from "../cluster/answers/queries.ts";
import { Timings } from "../cluster/figures/timings.ts";
import { Leadership } from "../cluster/leading/leadership.ts";
import { Proposals } from "../cluster/leading/proposals.ts";
import { fingerprintOf } from "../cluster/members/clusterkey.ts";
import { TrustedClock } from "../cluster/time/clock.ts";
import { usualPace } from "../cluster/time/pace.ts";
import type { WorkerMessage } from "../dispatch/messages.ts";
import { applyEntry } from "../jobs/apply/apply.ts";
import { findJob } from "../jobs/apply/applychanges.ts";
import type { KeyUse } from "../jobs/command.ts";
import { ignoring, lane, State, timerMemory } from "../jobs/state.ts";
import { findEnded } from "../jobs/tables/endedrows.ts";
import { settingNames } from "../jobs/tables/settings.ts";
import { maxStateVersion } from "../jobs/versions.ts";
import type { Change, ChangeReply, Waits } from "../jobs/views.ts";
import { limits } from "../limits.ts";
import { testingLimits } from "../limits/testing.ts";
import { entryKinds } from "../raft/wire.ts";
import { Wheel } from "../wheel/wheel.ts";
import { OutputStore } from "../worker/outputs.ts";
import type { CallingWorker } from "../worker/remote/calls.ts";
import type { Vault } from "../worker/secrets/vault.ts";
import type { SimulatedClock } from "./clock.ts";
import { SimulatedMember, type MemberIo, type SimulatedMachine } from "./member.ts";
import { withChild } from "../api/workers/children.ts";
import { nextTendingMs } from "../planner/workflows.ts";
import type { HistoryReader } from "../cluster/answers/stores.ts";
import type { HistoryRow, HistorySink } from "../jobs/history.ts";
import type { ColdRows } from "../jobs/tables/cold.ts";
import type { KvRange } from "../storage/disk.ts";
import { verdictsOf } from "../jobs/reply.ts";

const never = Number.POSITIVE_INFINITY;
/** This is long enough to mean "never", but still a small integer to V8. That lets `pace` share a hidden class with `usualPace`. */
const SELDOM_MS = 2 ** 30 - 1;
/** Removing the bodies whose `keep` has passed takes the leader several rounds. */
const KEEP_ROUNDS_MS = 5 * limits.upkeepMs;
/** Effectively disables state hash checks and history cleanup: a simulation has no replicas and keeps all history. */
const pace = {
  ...usualPace,
  firstMarkMs: SELDOM_MS,
  markMs: SELDOM_MS,
  agingPageMs: SELDOM_MS,
  filingMs: SELDOM_MS,
  historyDropMs: SELDOM_MS,
  lookoutMs: 60_000,
};

/** A clock that is always trusted and never reports an outage (S1). */
class GaplessClock extends TrustedClock {
  private readonly wallMs: () => number;
  private readonly sinceMs: number;

  constructor(clock: SimulatedClock) {
    super(clock, "", () => undefined);
    this.wallMs = () => clock.wallMs();
    this.sinceMs = clock.wallMs();
  }

  override read(): { readonly nowMs: number; readonly trusted: boolean } {
    return { nowMs: this.wallMs(), trusted: true };
  }

  override servedSinceMs(): number {
    return this.sinceMs;
  }

  /** All simulated nodes share one clock, so there is nothing to compare. */
  override heard(): void {}
}

export type ClusterOptions = {
  readonly clock: SimulatedClock;
  readonly machines: readonly SimulatedMachine[];
  /** The limit on both jobs and live executions. Memory for them is allocated up front. */
  readonly jobsMax: number;
  readonly vault: Vault;
  /** Which types of jobs each node runs. */
  readonly types: readonly string[];
  readonly executorsOf: MemberIo["executorsOf"];
};

export class SimulatedCluster {
  readonly state: State;
  readonly wheel: Wheel;
  readonly queries: Queries;
  readonly outputs = new OutputStore();
  /** Whether the clock stops when a `keep` passes. Only Pawl's own tests set it, since users' tests read results long afterward. */
  stopsForKeep = false;
  private readonly options: ClusterOptions;
  private readonly cold = new MemoryRows();
  private readonly history = new MemoryHistory();
  private readonly proposals = new Proposals(1);
  private readonly members = new Map<string, SimulatedMember>();
  private readonly incarnations = new Map<string, number>();
  private leadership: Leadership | undefined;
  private isDown = false;
  private term = 0;
  private entry: Uint8Array | undefined;
  private restMs: number = limits.rereadMs;
  private startsSeen = 0;

  constructor(options: ClusterOptions) {
    this.options = options;
    const { clock, jobsMax } = options;
    const capacity = { jobsMax, liveMax: jobsMax };
    const memory = timerMemory(capacity);
    this.wheel = new Wheel(memory.items, memory.dueAtMs, memory.lanes, lane.count, 0);
    this.state = new State(capacity, memory, this.wheel, this.cold);
    this.state.historySink = this.history;
    this.state.groups.hasExactTimers = true;
    this.watch();
    this.queries = new Queries(this.state, this.history, this.cold, clock.reading());
  }

  private watch(): void {
    const {
      state,
      members,
      options: { clock },
    } = this;
    const each = (notify: (member: SimulatedMember) => void): void => members.forEach(notify);
    state.watcher = {
      ...ignoring,
      started: (slot, session) => each((member) => member.session.started(slot, session)),
      stopped: (sequence, token, _, reason) => each((member) => member.session.stopped(sequence, token, reason)),
      settled: (sequence, token) => each((member) => member.session.settled(sequence, token)),
      sessionOpened: (node, incarnation, session) => {
        each((member) => member.session.sessionOpened(node, incarnation, session));
        this.leadership?.desk.sessionOpened(node, session, clock.monotonicMs());
      },
      sessionClosed: (session) => {
        each((member) => member.session.sessionClosed(session));
        this.leadership?.desk.sessionClosed(session);
      },
    };
  }

  /** Starts accepting changes. Due jobs wait until a node is up. */
  async open(): Promise<void> {
    const { machines, types, vault } = this.options;
    this.leadership = this.elected();
    this.turn();
    const fingerprint = fingerprintOf(vault.clusterKeys[0] ?? "");
    await this.set(settingNames.key, { fingerprint });
    const offer = { cpuMilli: testingLimits.simulatedCpus * 1_000, memoryMib: testingLimits.simulatedMemoryMib, types };
    for (const { id } of machines) await this.set(settingNames.offer(id), offer);
  }

  private set(name: string, value: object): Promise<ChangeReply> {
    return this.change({ kind: "set", name, value, what: "setting" }, undefined);
  }

  up(): void {
    this.isDown = false;
    for (const { id } of this.options.machines) this.restart(id);
  }

  /** Attaches a worker like that of `work`, and returns a function that drains and detaches it. */
  attach(worker: CallingWorker, executorsOf: MemberIo["executorsOf"], graceMs: number): () => Promise<void> {
    const { clock, machines } = this.options;
    const { node: id, slots, tags } = worker;
    if (this.members.has(id)) throw new PawlError("conflict", `a worker named ${id} is already running: choose another name`);
    const relay = (message: WorkerMessage): void => this.leadership?.desk.receive(id, message, clock.monotonicMs(), machines[0]?.id);
    const toLeader: MemberIo["toLeader"] = (_, message) => {
      if (message.kind === "join") {
        const { incarnation: connection, known, held } = message;
        relay({ ...worker, kind: "attach", connection, known, held, turn: 0, newest: 0 });
      } else relay(message);
      return true;
    };
    const member = this.start({ id, slots, tags }, { executorsOf, toLeader });
    this.turn();
    return async () => {
      await member.drain(graceMs);
      // Apply its last results first, or those attempts would count as lost.
      this.turn();
      relay({ kind: "bye", session: member.session.number });
      this.crash(id);
      this.turn();
    };
  }

  private start(machine: SimulatedMachine, own?: Partial<MemberIo>): SimulatedMember {
    const { clock, executorsOf, vault } = this.options;
    const incarnation = (this.incarnations.get(machine.id) ?? 0) + 1;
    this.incarnations.set(machine.id, incarnation);
    const io: MemberIo = {
      clock,
      executorsOf,
      vault,
      state: this.state,
      outputs: this.outputs,
      saveCheckpoint: async (executionId, token, progress) => {
        await this.change({ kind: "save", executionId, token, ...progress }, undefined);
      },
      storeSteps: async (writes) =>
        verdictsOf(await this.change({ kind: "store_steps", writes: writes.map((each) => withChild(each)) }, undefined)),
      reportProgress: (report) => this.queries.progress.report(report),
      toLeader: (from, message) => {
        this.leadership?.desk.receive(from, message, clock.monotonicMs());
        return this.leadership !== undefined;
      },
      recordOf: (ordinal) => this.history.record(ordinal),
    };
    const member = new SimulatedMember(machine, incarnation, { ...io, ...own });
    this.members.set(machine.id, member);
    this.leadership ??= this.elected();
    return member;
  }

  /** Like kill -9. Scheduling stops when the last node crashes. */
  crash(id: string): void {
    const member = this.members.get(id);
    if (member === undefined) return;
    member.isAlive = false;
    this.members.delete(id);
    if (this.members.size === 0) this.leadership = undefined;
  }

  /** Crashes all nodes and keeps them down until up() is called. */
  crashAll(): void {
    this.isDown = true;
    for (const { id } of this.options.machines) this.crash(id);
  }

  restart(id: string): void {
    const machine = this.options.machines.find((each) => each.id === id);
    if (machine !== undefined && !this.members.has(id) && !this.isDown) this.start(machine);
  }

  private elected(): Leadership {
    const {
      state,
      history,
      cold,
      members,
      options: { clock, machines },
    } = this;
    const self = machines[0]?.id ?? "";
    const membership = { voters: [machines.map(({ id }) => id)], learners: [], places: new Map<string, string>() };
    const failed = (error: unknown): never => {
      throw error;
    };
    return new Leadership(state, clock, new GaplessClock(clock), this.proposals, this.wheel, ++this.term, {
      steward: { isLowering: false, tick: () => undefined, whyUnfit: () => undefined },
      housekeeping: {
        self,
        pace,
        state,
        history,
        cold,
        retentionDays: () => limits.historyRetentionMaxDays,
        raft: { membership: () => ({ index: 0, membership }) },
        capabilitiesOf: () => ({ stateVersion: maxStateVersion, entryKinds }),
      },
      timings: new Timings(),
      send: (node, message) => {
        if (message.kind !== "reconcile") return;
        clock.soon(() => members.get(node)?.session.reconciled(message.term, message.session, message.index));
      },
      refuse: undefined,
      alarm: () => undefined,
      failed,
    });
  }

  /** Resolves when the change is applied, and rejects if it is refused. */
  change(change: Change, key: KeyUse | undefined): Promise<ChangeReply> {
    return new Promise((resolve, reject) => {
      this.proposals.submit(change, key, 0, this.options.clock.monotonicMs(), (outcome: ChangeReply | PawlError) => {
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      });
      queueMicrotask(() => {
        try {
          this.turn();
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** Whether the job exists, even if it has finished. */
  has(jobId: string): boolean {
    return findJob(this.state, jobId) !== 0 || findEnded(this.state, jobId) !== undefined;
  }

  heard(node: string, executionId: string, token: number): void {
    this.members.get(node)?.heard(executionId, token);
  }

  waits(): Waits | undefined {
    return this.leadership?.waits();
  }

  /** Does all the work that is possible at the current instant. */
  turn(): void {
    const { clock } = this.options;
    while (this.leadership !== undefined) {
      for (const member of this.members.values()) member.tick();
      this.leadership.desk.tick(clock.monotonicMs());
      while (this.wheel.advance(clock.nowMs));
      this.leadership.tick(clock.monotonicMs());
      if (!this.propose(this.leadership)) return;
    }
  }

  private propose(leadership: Leadership): boolean {
    const { clock } = this.options;
    const { wheel } = this;
    const offer = (data: Uint8Array): { index: number; term: number } => {
      this.entry = data;
      return { index: this.state.appliedIndex + 1, term: this.term };
    };
    clock.hurry(leadership.pacedUntilMs);
    let isProposed = leadership.propose(offer, wheel.hasDue);
    if (!isProposed && (wheel.hasDue || leadership.desk.resultsWaiting > 0)) {
      clock.hurry(clock.monotonicMs() + (wheel.hasDue ? limits.rereadMs : limits.commitRideSlackMs));
      isProposed = leadership.propose(offer, wheel.hasDue);
    }
    if (isProposed) this.apply();
    return isProposed;
  }

  private apply(): void {
    const {
      state,
      term,
      proposals,
      options: { clock },
    } = this;
    const index = state.appliedIndex + 1;
    const replies = applyEntry(state, index, this.entry as Uint8Array);
    for (const member of this.members.values()) member.session.entryApplied(clock.monotonicMs());
    proposals.applied(index, term, replies, state.idSpace, 0);
  }

  /** Returns the next time that the cluster must wake up, even if no event fires before then. */
  nextLookMs(): number {
    const {
      state,
      wheel,
      options: {
        clock: { nowMs },
      },
    } = this;
    if (this.leadership === undefined) return never;
    const { alerts, nodes, operations, groups } = state;
    // This is true while we are waiting for a dead node's lease to expire (S2).
    const isLosing = nodes.rows.some(({ id, session }) => session !== 0 && !this.members.has(id));
    const times = [
      wheel.nextWakeMs(),
      Math.max(nowMs, nextTendingMs(state)),
      this.stopsForKeep ? Math.max(nowMs + limits.upkeepMs, state.segments.nextDueMs(nowMs - KEEP_ROUNDS_MS)) : never,
      isLosing ? nowMs + limits.beatMs : never,
      operations.running > 0 ? nowMs + limits.rereadMs : never,
      alerts.hears("overdue") || alerts.hears("cluster") ? nowMs + pace.lookoutMs : never,
    ];
    if (!wheel.hasDue) return Math.min(...times);
    for (const queue of groups.rows) if (queue.opensAtMs() > nowMs) times.push(queue.opensAtMs());
    times.push(...[this.leadership.keyOpensAtMs, this.leadership.nextExpiryMs].filter((atMs) => atMs > nowMs));
    return Math.min(...times, nowMs + this.rest());
  }

  /** Returns the delay before rechecking blocked runs. It doubles while nothing starts, as time alone rarely unblocks a run. */
  private rest(): number {
    const { tokenCounter } = this.state;
    this.restMs = tokenCounter === this.startsSeen ? Math.min(DAY_MS, 2 * this.restMs) : limits.rereadMs;
    this.startsSeen = tokenCounter;
    return this.restMs;
  }
}

// In-memory cold rows and history. Writes are never lost or delayed. To simulate such faults, use test/support/simdisk.ts.

export class MemoryRows implements ColdRows {
  readonly rows: Map<string, Uint8Array>;

  constructor(rows: Iterable<[string, Uint8Array]> = []) {
    this.rows = new Map(rows);
  }

  get(key: string): Uint8Array | undefined {
    return this.rows.get(key);
  }

  put(key: string, value: Uint8Array): void {
    this.rows.set(key, value);
  }

  add(key: string, value: Uint8Array): void {
    assert(!this.rows.has(key), `${key} is added, but is there`);
    this.put(key, value);
  }

  del(key: string): void {
    this.rows.delete(key);
  }

  under(prefix: string): string[] {
    return [...this.rows.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  async page({ gt = "", gte = "", lt = "\u{10ffff}", limit }: KvRange): Promise<[string, Uint8Array][]> {
    const keys = [...this.rows.keys()].filter((key) => key > gt && key >= gte && key < lt).sort();
    return keys.slice(0, limit).map((key) => [key, this.rows.get(key) as Uint8Array]);
  }
}

/** Stores records by ordinal, starting at 1. */
export class MemoryHistory implements HistorySink, HistoryReader {
  /** Nothing ages out. */
  readonly oldestDay = undefined;
  private readonly rows: HistoryRow[] = [];
  private readonly bySequence = new Map<number, HistoryRow>();

  append(row: HistoryRow): void {
    const copy = { ...row };
    this.rows.push(copy);
    if (copy.sequence !== 0) this.bySequence.set(copy.sequence, copy);
  }

  dropBefore(): void {
    // Do nothing, because a simulation keeps its entire history.
  }

  record(ordinal: number): HistoryRow | undefined {
    return this.rows[ordinal - 1];
  }

  find(sequence: number): { readonly row: HistoryRow } | undefined {
    const row = this.bySequence.get(sequence);
    return row && { row };
  }

  scan(query: Parameters<HistoryReader["scan"]>[0]): { readonly rows: readonly HistoryRow[]; readonly next: number | undefined } {
    const { endingMask = -1, jobType, job, fromMs = -Infinity, toMs = Infinity, limit } = query;
    const rows: HistoryRow[] = [];
    for (let ordinal = Math.min(query.beforeOrdinal ?? Infinity, this.rows.length + 1) - 1; ordinal > 0; ordinal--) {
      const row = this.rows[ordinal - 1] as HistoryRow;
      const matchesJob = (jobType ?? row.jobType) === row.jobType && (job ?? row.job) === row.job;
      const isInRange = row.scheduledAtMs < toMs && Math.max(row.scheduledAtMs, row.rangeToMs) >= fromMs;
      if (matchesJob && isInRange && ((1 << row.ending) & endingMask) !== 0) rows.push(row);
      if (rows.length === limit) return { rows, next: ordinal };
    }
    return { rows, next: undefined };
  }
}
