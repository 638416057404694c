// A simulated node or worker: the real runner and session, without a process or network.
// (M1) While the node is idle, its lease is renewed without heartbeats. Simulating two heartbeats a second would take most of a test's
//      time.

import type { State } from "../jobs/state.ts";
import type { HistoryRow } from "../jobs/history.ts";
import type { System } from "../system.ts";
import type { Executor } from "../worker/executor.ts";
import type { OutputStore } from "../worker/outputs.ts";
import { Runner, type RunnerOptions } from "../worker/runner.ts";
import { WorkerSession, type SessionMessage } from "../worker/session.ts";
import type { Vault } from "../worker/secrets/vault.ts";
import { allRefused } from "../handler/step-batches.ts";
import type { StartBatch } from "../worker/types.ts";
import type { SimulatedClock } from "./clock.ts";

export type SimulatedMachine = { readonly id: string; readonly slots: number; readonly tags: readonly string[] };

export type MemberIo = {
  readonly clock: SimulatedClock;
  readonly state: State;
  executorsOf(node: string, system: System): ReadonlyMap<string, Executor>;
  readonly outputs: OutputStore;
  readonly vault: Vault;
  readonly saveCheckpoint: RunnerOptions["saveCheckpoint"];
  readonly storeSteps: RunnerOptions["storeSteps"];
  readonly reportProgress: RunnerOptions["reportProgress"];
  toLeader(from: string, message: SessionMessage): boolean;
  recordOf(ordinal: number): HistoryRow | undefined;
};

const noop = (): void => undefined;
const silent = { debug: noop, info: noop, warn: noop, error: noop };

export class SimulatedMember {
  readonly machine: SimulatedMachine;
  readonly session: WorkerSession;
  isAlive = true;
  private readonly runner: Runner;
  private readonly system: System;
  /** Starts that reach the runner when the clock next runs its events. */
  private readonly arriving = new Set<StartBatch>();

  constructor(machine: SimulatedMachine, incarnation: number, io: MemberIo) {
    const { clock, outputs, vault, saveCheckpoint } = io;
    const { id, slots, tags } = machine;
    this.machine = machine;
    this.system = clock.systemOf(() => this.isAlive);
    this.runner = new Runner({
      executors: io.executorsOf(id, this.system),
      slots,
      shard: 0,
      system: this.system,
      outputs,
      vault,
      logger: silent,
      saveCheckpoint: (...sent) => (this.isAlive ? saveCheckpoint(...sent) : new Promise(noop)),
      // On a dead node, refuse the steps instead of hanging. The handler must end, because the simulated clock waits for it.
      storeSteps: async (writes) => (this.isAlive ? io.storeSteps(writes) : allRefused(writes)),
      stepSystem: clock.reading(),
      reportProgress: io.reportProgress,
      report: (batch) => {
        if (this.isAlive) this.session.results(batch, this.system.monotonicMs());
      },
    });
    this.session = new WorkerSession({ node: id, incarnation, slots, tags }, io.state, {
      toLeader: (message) => this.isAlive && io.toLeader(id, message),
      start: (batch) => {
        this.arriving.add(batch);
        this.system.soon(() => this.arrive(batch));
      },
      stop: (batch) => this.system.soon(() => this.runner.stop(batch)),
      recordOf: (ordinal) => io.recordOf(ordinal),
      wantsDetails: true,
    });
  }

  private arrive(batch: StartBatch): void {
    if (this.arriving.delete(batch)) this.runner.start(batch);
  }

  /** Gives running attempts `graceMs` to finish, and hands back all others. */
  async drain(graceMs: number): Promise<void> {
    const { session, runner, system } = this;
    session.leave(system.monotonicMs(), system.wallMs());
    const drained = runner.drain(graceMs);
    for (const batch of this.arriving) this.arrive(batch);
    await drained;
    await runner.giveBack();
  }

  /** Renews the lease without a heartbeat round trip (M1). */
  tick(): void {
    const { session, system } = this;
    const nowMs = system.monotonicMs();
    if (session.number !== 0) session.beatReply(session.number, nowMs, true);
    session.tick(nowMs, system.wallMs());
  }

  heard(executionId: string, token: number): void {
    this.runner.heard(executionId, token);
  }
}
