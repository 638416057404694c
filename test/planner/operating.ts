// Runs bulk operations with the real runner and state machine.

import assert from "node:assert/strict";
import { dueTimes } from "../../src/cluster/answers/duetimes.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import { endExecution } from "../../src/jobs/apply/executions.ts";
import type { Command } from "../../src/jobs/command.ts";
import { endings } from "../../src/jobs/history.ts";
import type { OperationRow } from "../../src/jobs/operations/table.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import type { Change, DueTimesView } from "../../src/jobs/views.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import type { DiskPace } from "../../src/cluster/upkeep/reclaimer.ts";
import { Machine } from "../jobs/machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

export type OperateChange = Extract<Change, { kind: "operate" }>;

/** A cluster whose leaders come and go. */
export class Cluster {
  readonly machine: Machine;
  nowMs = 0;
  runner: OperationRunner;

  constructor(machine = new Machine({ jobsMax: 20_000, liveMax: 1_000 })) {
    this.machine = machine;
    this.runner = this.elected();
  }

  elected(low?: { readonly diskPace: DiskPace }): OperationRunner {
    const { state, cold } = this.machine;
    const page = async ({ gt = "", lt = "", limit }: { gt?: string; lt?: string; limit: number }): Promise<[string, Uint8Array][]> => {
      const keys = [...cold.rows.keys()]
        .filter((key) => key > gt && key < lt)
        .sort()
        .slice(0, limit);
      return keys.map((key) => [key, cold.rows.get(key) as Uint8Array]);
    };
    const failed = (error: unknown): never => assert.fail(String(error));
    return new OperationRunner({ state, cold: { page }, ...low }, new ScheduleBook(state), { monotonicMs: () => this.nowMs }, failed);
  }

  change(change: Plannable): number {
    const { state } = this.machine;
    const { settle, command } = planChange(state, new ScheduleBook(state), change, undefined, this.machine.clockMs);
    const commands: Command[] = settle === undefined ? [command] : [{ kind: "plan", items: settle }, command];
    const reply = this.machine.entry(commands).at(-1);
    assert.equal(reply?.kind, "done", reply?.kind === "refused" ? `${reply.code}: ${wording(reply)}` : JSON.stringify(reply));
    return Number(reply?.kind === "done" ? reply.jobId : 0);
  }

  begin(request: Omit<OperateChange, "kind">): number {
    return this.change({ kind: "operate", ...request });
  }

  of(number: number): OperationRow {
    return this.machine.state.operations.rows.get(number) as OperationRow;
  }

  /** Returns the commands of the next step, or undefined if none is ready. */
  async step(): Promise<Command[] | undefined> {
    return (await this.found()) ? this.take() : undefined;
  }

  /** Ticks the runner until it has found the jobs for its next step. Returns false if it doesn't find any. */
  async found(): Promise<boolean> {
    for (let turns = 0; turns < 50 && !this.runner.isReady; turns++) {
      this.nowMs += 50;
      this.runner.tick(this.nowMs, this.machine.clockMs);
      await Promise.resolve();
      await Promise.resolve();
    }
    return this.runner.isReady;
  }

  take(): Command[] {
    return this.runner.take(this.machine.clockMs, Number.NEGATIVE_INFINITY);
  }

  apply(commands: readonly Command[]): void {
    this.machine.entry(commands);
    this.runner.settled(1);
  }

  async finish(number: number): Promise<OperationRow> {
    for (let steps = 0; steps < 1_000 && this.of(number).endedAtMs === 0; steps++) this.apply((await this.step()) ?? []);
    return this.of(number);
  }

  /** Returns the scheduled times that a backfill of the job would run. */
  async missing(jobId: string, fromMs: number, toMs: number, isAll = false): Promise<DueTimesView> {
    const { state, history } = this.machine;
    const slices = new Slices({ monotonicMs: () => this.nowMs, soon: (run) => setImmediate(run) });
    const found = await dueTimes(state, { record: (ordinal) => history[ordinal - 1] }, slices, { jobId, fromMs, toMs, isAll });
    assert.ok(found !== undefined);
    return found;
  }

  async backfill(jobId: string, fromMs: number, toMs: number, most = 1): Promise<number> {
    const { times, uid } = await this.missing(jobId, fromMs, toMs);
    return this.change({ kind: "backfill", jobId, times, fromMs, toMs, most, uid });
  }

  /** Completes every live execution and returns their scheduled times. */
  complete(): number[] {
    const { state } = this.machine;
    const due: number[] = [];
    for (let slot = state.live.pool.nextUsed(0); slot !== 0; slot = state.live.pool.nextUsed(slot)) {
      due.push(state.live.scheduledAtMs[slot] as number);
      endExecution(state, slot, endings.indexOf("completed"), this.machine.clockMs, "");
    }
    return due;
  }

  paused(): number[] {
    const { jobs } = this.machine.state;
    return [...jobs.withFlag(jobFlags.used | jobFlags.paused, 1, jobs.rows.rowCount())];
  }
}
