// Runs durable steps and sleeps in a simulated HTTP worker that knows only the protocol of plain steps (H30). Everything that its handlers
// do is reported to the checker in stepledger.ts.

import type { Snooze, StepRecord, StepsAtStart } from "../../src/definition/steps.ts";
import { limits } from "../../src/limits.ts";
import type { CallResult, CallStep, StepVerdict } from "../../src/worker/remote/calls.ts";
import { detailsOf, type StartDetails } from "../../src/worker/startdetails.ts";
import type { StartBatch, StopBatch } from "../../src/worker/types.ts";
import { demand } from "./oracle.ts";
import type { WorkerSimContext } from "./remotes.ts";
import type { LedgerAttempt } from "./stepledger.ts";
import type { Action, StepPrograms } from "./steps.ts";
import { warningOf } from "./warnings.ts";
import type { Process } from "./world.ts";

export type StepWorker = {
  readonly node: string;
  readonly process: Process;
  readonly supportsSteps: boolean;
  isLeaving(): boolean;
  store(step: CallStep, answered: (verdict: StepVerdict) => void): void;
  report(result: CallResult): void;
};

/** `store` rejects if the step is refused, or the attempt has been stopped. */
type PlainLog = StepsAtStart & { readonly signal: AbortSignal; store(step: StepRecord | undefined): Promise<void> };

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
    { jobId, executionId, steps: atStart }: StartDetails,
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
    const store = async (step: StepRecord | undefined): Promise<void> => {
      if ((await new Promise<StepVerdict>((resolve) => worker.store({ token, step }, resolve))) !== "stored") abort.abort();
      abort.signal.throwIfAborted();
    };
    const log = { ...(atStart ?? { key: executionId, stored: [], mustAsk: false }), store, signal: abort.signal };
    try {
      attempt.snooze = await this.handler(log, attempt, actions);
    } catch (error) {
      return { outcome: "failed", error: String(error) };
    }
    const { snooze } = attempt;
    return snooze === undefined ? { outcome: "completed", warning: warningOf(token) || undefined } : { outcome: "snoozed", snooze };
  }

  /** Returns the sleep at which the attempt ends, if there is one. */
  private async handler(log: PlainLog, attempt: LedgerAttempt, actions: readonly Action[]): Promise<Snooze | undefined> {
    const { around, programs } = this;
    const { world } = around;
    const passed = (name: string, outcome: string): void => around.guard(() => programs.ledger.passed(attempt, name, outcome));
    let room: Promise<void> | undefined;
    const needRoom = (): Promise<void> | undefined => (log.mustAsk ? (room ??= log.store(undefined)) : undefined);
    const begin = async (name: string, isCaught: boolean): Promise<StepRecord> => {
      await needRoom();
      log.signal.throwIfAborted();
      around.guard(() => programs.ledger.called(attempt, name, `${log.key}:${encodeURIComponent(name)}`));
      const step = await this.work(attempt, isCaught ? 0.6 : 0.1).then(
        (value): StepRecord => ({ name, kind: "step", value: JSON.stringify(value), durationMs: 0 }),
        (error: Error): StepRecord => {
          if (!isCaught) throw error;
          return { name, kind: "failure", value: JSON.stringify({ message: error.message }), durationMs: 0 };
        },
      );
      await log.store(step);
      return step;
    };
    const run = async (name: string, isCaught = false): Promise<void> => {
      const { kind, value } = log.stored.find((each) => each.name === name) ?? (await begin(name, isCaught));
      passed(name, kind === "step" ? value : kind);
    };
    for (const [i, action] of actions.entries()) {
      const name = `${action} ${i}`;
      if (action === "step" || action === "caught") await run(name, action === "caught");
      else if (action === "parallel") {
        const branches = await Promise.allSettled([run(`${name}a`), run(`${name}b`).then(() => run(`${name}c`))]);
        for (const branch of branches) if (branch.status === "rejected") throw branch.reason;
      } else if (log.stored.some((each) => each.name === name)) passed(name, "sleep");
      else {
        await needRoom();
        const ms = Math.round(world.between(0, programs.isCalm ? 100 : 4_000));
        return action === "sleep" ? { name, forMs: ms } : { name, untilMs: Math.trunc(world.wallMs + ms) };
      }
    }
    return undefined;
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
