// Runs job handlers that consist of durable steps and sleeps in a simulated HTTP worker, using the real step runtime. Everything the
// handlers do is reported to the checker in stepledger.ts.

import type { StepRecord } from "../../src/definition/steps.ts";
import { limits } from "../../src/limits.ts";
import type { CallResult, CallStep, StepVerdict } from "../../src/worker/remote/calls.ts";
import { detailsOf, type StartDetails } from "../../src/worker/startdetails.ts";
import { AttemptSteps } from "../../src/handler/run.ts";
import type { StartBatch, StopBatch } from "../../src/worker/types.ts";
import { demand } from "./oracle.ts";
import type { WorkerSimContext } from "./remotes.ts";
import type { LedgerAttempt } from "./stepledger.ts";
import type { Action, StepPrograms } from "./steps.ts";
import { warningOf } from "./warnings.ts";
import type { Process } from "./world.ts";
import { PROMOTION } from "../../src/definition/workflows.ts";

export type StepWorker = {
  readonly node: string;
  readonly process: Process;
  readonly supportsSteps: boolean;
  isLeaving(): boolean;
  store(step: CallStep, answered: (verdict: StepVerdict) => void): void;
  report(result: CallResult): void;
};

export class StepFace {
  private readonly around: WorkerSimContext;
  private readonly programs: StepPrograms;
  private readonly worker: StepWorker;
  private readonly aborts = new Map<number, AbortController>();

  constructor(around: WorkerSimContext, programs: StepPrograms, worker: StepWorker) {
    this.around = around;
    this.programs = programs;
    this.worker = worker;
  }

  start({ tokens, sequences, details }: StartBatch): void {
    for (const [i, token] of tokens.entries()) {
      const sequence = sequences[i] as number;
      const own = detailsOf(details, i, sequence) as StartDetails;
      if (this.worker.supportsSteps) void this.attempt(own, sequence, token).then((result) => this.worker.report({ token, ...result }));
      else {
        demand(!own.steps?.stored.length, "I33", `${own.jobId} has steps, but went to a worker that ignores them`);
        this.worker.report({ token, outcome: "declined", retryAfterMs: 10 });
      }
    }
    this.around.world.drain();
  }

  stop({ tokens }: StopBatch): void {
    for (const token of tokens) this.aborts.get(token)?.abort();
  }

  holds(_sequence: number, token: number): boolean {
    return this.aborts.has(token);
  }

  private async attempt(
    { jobId, executionId, steps: atStart, lastAttempt }: StartDetails,
    sequence: number,
    token: number,
  ): Promise<Omit<CallResult, "token">> {
    const { around, worker } = this;
    const { world } = around;
    const abort = new AbortController();
    this.aborts.set(token, abort);
    around.started({ sequence, token, node: worker.node, atMs: world.nowMs });
    const [attempt, actions] = this.programs.began(jobId, sequence, token);
    if (!attempt.isOnce && this.byBadLuck(0.05)) return { outcome: "snoozed", snooze: { forMs: 200, reason: "429" } };
    const store = async (step: StepRecord | undefined): Promise<Exclude<StepVerdict, "stored"> | undefined> => {
      // This worker stands for those that know only the protocol of plain steps.
      if (step === PROMOTION) return undefined;
      const verdict = await new Promise<StepVerdict>((resolve) => worker.store({ token, step }, resolve));
      return verdict === "stored" ? undefined : verdict;
    };
    const system = world.systemOf(worker.process, () => 0, world.random);
    const after: typeof system.after = (delayMs, run) => system.after(delayMs, () => (run(), world.drain()));
    const host = { atStart, store, system: { ...system, after }, renew: () => undefined, isLeaving: () => false };
    const options = {
      host,
      executionId,
      attempt: 1,
      deliverOnce: attempt.isOnce,
      lastAttempt,
      signal: abort.signal,
      output: { write: () => undefined },
    };
    const steps = new AttemptSteps(options, () => options);
    try {
      await steps.supervise(() => this.handler(steps, attempt, actions));
    } catch (error) {
      return { outcome: "failed", error: String(error) };
    }
    const snooze = (attempt.snooze = steps.suspension?.snooze);
    return snooze === undefined ? { outcome: "completed", warning: warningOf(token) || undefined } : { outcome: "snoozed", snooze };
  }

  private async handler({ step, sleep }: AttemptSteps, attempt: LedgerAttempt, actions: readonly Action[]): Promise<void> {
    const {
      around,
      programs: { ledger },
    } = this;
    const { world } = around;
    const passed = (name: string, outcome: string): void => around.guard(() => ledger.passed(attempt, name, outcome));
    const caught: string[] = [];
    const run = async (name: string, failRate = 0.1): Promise<void> => {
      const value = await step(name, ({ key }) => {
        around.guard(() => ledger.called(attempt, name, key));
        for (const failed of caught.splice(0)) passed(failed, "failure");
        return this.work(attempt, failRate);
      });
      passed(name, JSON.stringify(value));
    };
    for (const [i, action] of actions.entries()) {
      const name = `${action} ${i}`;
      if (action === "step") await run(name);
      else if (action === "parallel") await Promise.all([run(`${name}a`), run(`${name}b`).then(() => run(`${name}c`))]);
      else if (action === "caught") await run(name, 0.6).catch(() => caught.push(name));
      else {
        const ms = Math.round(world.between(0, this.programs.isCalm ? 100 : 4_000));
        await sleep(name, action === "sleep" ? ms : new Date(world.wallMs + ms));
        for (const failed of caught.splice(0)) passed(failed, "failure");
        passed(name, "sleep");
      }
    }
  }

  /** The body of a simulated step. It ignores the abort signal, and returns a different value in each attempt. */
  private async work({ token }: LedgerAttempt, failRate: number): Promise<string> {
    const { world } = this.around;
    await new Promise<void>((resolve) => {
      world.at(world.between(0, this.byBadLuck(0.1) ? 2_000 : 20), () => resolve(world.drain()), this.worker.process);
    });
    if (this.byBadLuck(failRate)) throw new Error("declined");
    return `from ${token}`.padEnd(world.pick([0, 0, limits.stepPageBytes]));
  }

  private byBadLuck(probability: number): boolean {
    return !this.programs.isCalm && this.around.world.chance(probability);
  }
}
