// Fixture for tests of skips, inputs and after-end intervals: a leader with one node, plus helpers for changes and history.

import { PawlError } from "../../src/base/errors.ts";
import type { ClassSpec, JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import type { Command } from "../../src/jobs/command.ts";
import { limits } from "../../src/limits.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";
import { wording } from "../../src/jobs/refusals.ts";

export const MINUTE = 60 * SECOND;

/** The time `count` minutes after noon. */
export const minute = (count: number): number => NOON + count * MINUTE;

export class Bench {
  leader: Leader;

  constructor(version = 3) {
    const machine = new Machine();
    machine.entry([{ kind: "raiseVersion", to: version }]);
    machine.up("n");
    this.leader = new Leader(machine);
    this.leader.servedSinceMs = NOON;
  }

  get machine(): Machine {
    return this.leader.machine;
  }

  add(jobId: string, schedule: WhenSpec, part: Partial<ClassSpec> = {}, rest: Partial<JobSpec> = {}): this {
    const answer = this.ask({ kind: "create", jobId, spec: spec(schedule, { timeoutMs: 600 * MINUTE, ...part }, rest) });
    if (answer !== "submitted") throw new Error(answer);
    return this;
  }

  /** Submits a change. Returns the reply's status, or the error code and message. */
  ask(change: Plannable, key?: string): string {
    const { state, clockMs } = this.machine;
    const used = key === undefined ? undefined : { scope: key, bodyHash: "h" };
    try {
      const judged = judge(state, change, () => false);
      const { settle, command } = planChange(state, new ScheduleBook(state), change, used, clockMs, this.leader.servedSinceMs);
      const before: Command[] = settle === undefined ? [] : [{ kind: "plan", items: settle }];
      const reply = this.machine.entry([...before, judged === undefined ? command : { kind: "as", ...judged, command }]).at(-1);
      return reply?.kind === "done" ? reply.status : reply?.kind === "refused" ? `${reply.code}: ${wording(reply)}` : "stale";
    } catch (error) {
      if (error instanceof PawlError) return `${error.code}: ${error.message}`;
      throw error;
    }
  }

  skip(jobId: string, atMinute?: number, more: { readonly isUndo?: boolean; readonly reason?: string } = {}): string {
    const window = atMinute === undefined ? undefined : { fromMs: minute(atMinute), toMs: minute(atMinute + 1) };
    return this.ask({ kind: "skip", jobId, window, ...more });
  }

  /** Advances the clock to `count` minutes after noon, and lets the leader plan. */
  at(count: number): void {
    this.leader.pass(minute(count) - this.machine.clockMs);
    this.leader.settle();
  }

  /** Simulates an outage until minute `count`, followed by a restart from a checkpoint. */
  backAt(count: number): void {
    this.leader = new Leader(this.machine.restarted());
    this.leader.servedSinceMs = minute(count);
    this.at(count);
  }

  /** Completes the job's live runs, including any that start as a result. */
  complete(jobId: string): void {
    for (let [slot] = this.machine.liveOf(jobId); slot !== undefined; [slot] = this.machine.liveOf(jobId)) {
      this.machine.result(slot, "completed");
      this.leader.monotonicMs += limits.rereadMs;
      this.leader.settle();
    }
  }

  /** Returns when the job is next due, in minutes after noon, or undefined if it isn't scheduled. */
  dueOf(jobId: string): number | undefined {
    const dueMs = this.machine.state.jobs.dueAtMs[this.machine.job(jobId)] as number;
    return dueMs === 0 ? undefined : (dueMs - NOON) / MINUTE;
  }

  /** Returns the history since the last restart, such as "10 completed" or "20-40 missed: misfire". */
  records(): string[] {
    return this.machine.history.map(({ scheduledAtMs, rangeToMs, how, note }) => {
      const [from, to] = [scheduledAtMs, rangeToMs].map((atMs) => (atMs - NOON) / MINUTE);
      return `${from}${rangeToMs > scheduledAtMs ? `-${to}` : ""} ${how}${note === "" ? "" : `: ${note}`}`;
    });
  }
}
