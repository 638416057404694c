// Runs workflows, their children and their hooks in a simulated HTTP worker, with the real library and runtime.

import { withChild } from "../../src/api/workers/children.ts";
import type { RunOutcome, StepHost } from "../../src/handler/host.ts";
import { runHandler } from "../../src/handler/run.ts";
import { defineJob, defineWorkflow, toHandlers } from "../../src/library/exports.ts";
import type { HostContext } from "../../src/library/handlers.ts";
import { limits } from "../../src/limits.ts";
import type { CallResult, StepVerdict } from "../../src/worker/remote/calls.ts";
import { detailsOf, type StartDetails } from "../../src/worker/startdetails.ts";
import type { StartBatch, StopBatch } from "../../src/worker/types.ts";
import { demand } from "./oracle.ts";
import type { WorkerSimContext } from "./remotes.ts";
import type { StepWorker } from "./stepface.ts";
import { warningOf } from "./warnings.ts";
import type { FlowAttempt } from "./workflow-ledger.ts";
import { FLOW_TYPE, LEAF_TYPE, Performer, type Action } from "./workflow-programs.ts";
import type { Workflows } from "./workflows.ts";
import { hookedSequence } from "../../src/base/abilities.ts";

export class WorkflowFace {
  readonly types: readonly string[];
  private readonly around: WorkerSimContext;
  private readonly flows: Workflows;
  private readonly worker: StepWorker;
  private readonly handlers: ReturnType<typeof toHandlers>;
  private readonly aborts = new Map<number, AbortController>();
  private readonly attempts = new Map<string, FlowAttempt>();
  /** By a hook's token, the run that it is about. Its context has the id of the first run instead. */
  private readonly hooked = new Map<string, number>();

  constructor(around: WorkerSimContext, flows: Workflows, worker: StepWorker) {
    this.around = around;
    this.flows = flows;
    this.worker = worker;
    const { ledger } = flows;
    const flow = defineWorkflow(FLOW_TYPE, {
      run: async (actions: readonly Action[] | "endless", context) => {
        const attempt = this.attempts.get(context.token) as FlowAttempt;
        await new Performer(context, {
          work: (name, key, failRate) => {
            around.guard(() => ledger.called(attempt, name, key));
            attempt.inFlight++;
            return this.work(context.token, failRate).finally(() => attempt.inFlight--);
          },
          isUnlucky: () => !flows.isCalm && around.world.chance(0.3),
          stopped: (name, outcomes) => around.guard(() => ledger.stopped(attempt, name, outcomes)),
          saw: (name, outcome, tries) => around.guard(() => ledger.saw(attempt, name, outcome, tries)),
          chose: (fork, branch) => around.guard(() => ledger.chose(attempt, fork, branch)),
        }).perform(actions);
        return `from ${context.token}`;
      },
      ...((flows.stopsOnFailure ??= around.world.chance(0.5)) && {
        stopOnFailure: true,
        onFailure: (_, { token }) => around.guard(() => ledger.failureHookRan(this.hooked.get(token) as number)),
      }),
      onCancel: (_, { token, steps }) => around.guard(() => ledger.hookRan(this.hooked.get(token) as number, steps)),
    });
    const leaf = defineJob(LEAF_TYPE, {
      run: async (_: "leaf", { token, step, sleep }) => {
        if (worker.supportsSteps) {
          const { key, by } = await step("first", async (own) => ({ key: own.key, by: (await this.work(token, 0)).trim() }));
          around.guard(() => ledger.sawInJob(key, by));
          await sleep("rest", 20);
        }
        return (await this.work(token, 0.3)).trim();
      },
    });
    this.handlers = toHandlers([flow, leaf]);
    this.types = worker.supportsSteps ? Object.keys(this.handlers) : [FLOW_TYPE, LEAF_TYPE];
  }

  start({ tokens, sequences, details }: StartBatch): void {
    for (const [i, token] of tokens.entries()) {
      const sequence = sequences[i] as number;
      const own = detailsOf(details, i, sequence) as StartDetails;
      const hook = /~on[A-Za-z]+/.exec(own.jobId)?.[0];
      if (hook !== undefined) this.hooked.set(String(token), hookedSequence(own.jobId));
      const type = hook ? FLOW_TYPE + hook : own.payload === "leaf" ? LEAF_TYPE : FLOW_TYPE;
      if (this.worker.supportsSteps || type === LEAF_TYPE) void this.attempt(type, own, sequence, token);
      else {
        demand(own.steps?.workflow === undefined && !own.steps?.stored.length, "I53", `${own.jobId} went to a worker without workflows`);
        this.worker.report({ token, outcome: "declined", retryAfterMs: 10 });
      }
    }
    this.around.world.drain();
  }

  stop({ tokens }: StopBatch): void {
    for (const token of tokens) this.aborts.get(token)?.abort();
    this.around.world.drain();
  }

  holds(_sequence: number, token: number): boolean {
    return this.aborts.has(token);
  }

  private async attempt(type: string, details: StartDetails, sequence: number, token: number): Promise<void> {
    const { around, worker } = this;
    const abort = new AbortController();
    this.aborts.set(token, abort);
    around.started({ sequence, token, node: worker.node, atMs: around.world.nowMs });
    const own = type === FLOW_TYPE ? this.flows.ledger.began(details, sequence, token) : undefined;
    if (own !== undefined) this.attempts.set(String(token), own);
    const host = this.hostOf(details, token, own);
    const output = { write: () => undefined };
    const hosted = { ...details, namespace: details.namespace ?? "default", attempt: 1, token: String(token), scheduledAtMs: 0, output };
    const handler = this.handlers[type] as (context: HostContext) => unknown;
    const outcome = await runHandler({ ...hosted, stepHost: () => host }, abort, handler);
    if (own !== undefined && !outcome.ok) own.seen = outcome.snooze?.seen;
    worker.report({ token, ...(abort.signal.aborted ? { outcome: "interrupted" } : resultOf(outcome, token)) });
  }

  private hostOf({ steps: atStart, jobId }: StartDetails, token: number, attempt: FlowAttempt | undefined): StepHost {
    const { worker, flows } = this;
    const { world } = this.around;
    const system = world.systemOf(worker.process, () => 0, world.random);
    return {
      atStart,
      system: { ...system, after: (delayMs, run) => system.after(delayMs, () => (run(), world.drain())) },
      renew: () => undefined,
      isLeaving: () => worker.isLeaving(),
      async store(step, sync) {
        const wasCancelled = sync !== undefined && attempt !== undefined && flows.ledger.isDeleted(jobId, attempt);
        const verdict = await new Promise<StepVerdict>((resolve) => worker.store(withChild({ token, step, ...sync }), resolve));
        if (attempt !== undefined) attempt.hasHeard ||= wasCancelled;
        return verdict === "stored" ? undefined : verdict;
      },
    };
  }

  /** It ignores the abort signal, and returns a different value in each attempt. */
  private async work(token: string, failRate: number): Promise<string> {
    const { world } = this.around;
    const byBadLuck = (probability: number): boolean => !this.flows.isCalm && world.chance(probability);
    await new Promise<void>((resolve) => {
      world.at(world.between(0, byBadLuck(0.2) ? 2_000 : 20), () => resolve(world.drain()), this.worker.process);
    });
    if (byBadLuck(failRate)) throw new Error(`declined in ${token}`);
    return `from ${token}`.padEnd(world.pick([0, 0, limits.stepPageBytes]));
  }
}

function resultOf(outcome: RunOutcome, token: number): Omit<CallResult, "token"> {
  const warning = [warningOf(token), outcome.ok && outcome.warning].filter(Boolean).join("; ") || undefined;
  if (outcome.ok) return { outcome: "completed", result: outcome.result, warning };
  const { snooze, error, isFinal, isGivenBack } = outcome;
  if (isGivenBack) return { outcome: "declined", retryAfterMs: 1_000 };
  return snooze === undefined ? { outcome: "failed", error, isFinal } : { outcome: "snoozed", snooze };
}
