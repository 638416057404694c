// Checks workflows by comparing what their handlers saw with the commands and events of the Raft log.
//   I53  Every attempt of a run sees the same outcomes in the same order, each only once it is stored. No run takes two branches.
//   I54  A step keeps its key, uses its tries before it fails, and never begins once it is stored or a cancellation was heard.
//   I55  (signal-ledger.ts) Each confirmed signal is read once or reported.
//   I56  A parent sees how its child really ended, no completed child is created again, and no child is orphaned.
//   I57  Each cancelled run gets its hook, after its descendants have ended, with every value that exists.
//   I58  A run that suspends with an outcome still to see is due at once.
//   I80  Once a stop returns, no step is in flight, no descendant is left, and no stopped step begins. Its outcomes never change.
//   I81  With stopOnFailure, the hook of a failed run starts after its descendants have ended.
//   I140 A step that reacts to a failure begins only once the other branch has run all its steps.
//   I141 A job's stored step keeps its value in every attempt, after the job has become a workflow.
//   I115 No two hooks of one job run at once.

import { hookedJobId } from "../../src/base/abilities.ts";
import { supports } from "../../src/base/state-versions.ts";
import { executionId } from "../../src/base/token.ts";
import type { StepWrite, StepsAtStart } from "../../src/definition/steps.ts";
import type { Replies } from "../../src/jobs/apply/apply.ts";
import { commandKind, commandsOf, takeKey } from "../../src/jobs/command.ts";
import type { SignalOrder } from "../../src/jobs/commandtypes.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { logOf } from "../../src/jobs/workflows/rules.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { stepCount } from "../../src/jobs/workflows/step-logs.ts";
import { JobFailed, StepError, type ReceivedSignal, type WorkOutcome } from "../../src/library/exports.ts";
import type { StartDetails } from "../../src/worker/startdetails.ts";
import { liveSlots } from "../jobs/stepplay.ts";
import { demand } from "./oracle.ts";
import { FLOW_TYPE } from "./workflow-programs.ts";
import { SignalLedger } from "./signal-ledger.ts";

type Outcome = { readonly value: unknown } | { readonly error: unknown };

/** A redrive that resumes a run continues its `key`, and may try its failures again. */
type Run = {
  readonly key: string;
  readonly jobId: string;
  readonly sequence: number;
  readonly order: string[];
  readonly branches: Map<string, string>;
  readonly calls: Map<string, number>;
  /** By name: what the log has for a step, and what handlers have seen of anything. */
  readonly stored: Map<string, { readonly token: number; readonly value?: string }>;
  readonly outcomes: Map<string, Outcome>;
  /** By name: the token of the first attempt that saw a stop return after this call. */
  readonly stopped: Map<string, number>;
};

export type FlowAttempt = {
  readonly run: Run;
  readonly token: number;
  position: number;
  inFlight: number;
  hasHeard: boolean;
  seen?: number | undefined;
};

const ENDINGS = ["completed", "failed", "cancelled", "unknown"];

export class WorkflowLedger {
  // oxfmt-ignore
  readonly counts = {
    replays: 0, refunds: 0, unknownOutcomes: 0, wonByStep: 0, wonBySleep: 0, wonBySignal: 0, wonByCall: 0,
    resumed: 0, heardCancellations: 0, stops: 0, stoppedChildren: 0, failureHooks: 0, reactions: 0, promotedReplays: 0,
    completedChildren: 0, failedChildren: 0, cancelledChildren: 0, hooks: 0, hooksAfterChildren: 0, lateResults: 0, missedOutcomes: 0,
  };
  readonly signals: SignalLedger;
  private readonly state: State;
  private readonly jobSteps = new Map<string, string>();
  private readonly losses = new Map<number, number>();
  private readonly attempts = new Map<number, FlowAttempt>();
  private readonly bySequence = new Map<number, Run>();
  private readonly byKey = new Map<string, Run>();
  /** By job number and generation, because the state soon forgets those of jobs that have left. */
  private readonly jobIds = new Map<string, string>();
  /** By job id: how its runs ended, and the newest token when it was deleted. */
  private readonly ends = new Map<string, { readonly status: string; readonly token: number; readonly isRedrive: boolean }[]>();
  private readonly deletions = new Map<string, number>();
  /** By execution id: the cancelled runs whose hook hasn't run, and the children that they had left. */
  private readonly owedHooks = new Map<string, { readonly run: Run; readonly children: readonly string[] }>();
  /** By execution id: the failed runs, and the descendants that they had left. */
  private readonly failures = new Map<string, { readonly run: Run; readonly children: readonly string[] }>();

  constructor(state: State) {
    this.state = state;
    this.signals = new SignalLedger(state);
  }

  began({ jobId, steps }: StartDetails, sequence: number, token: number): FlowAttempt {
    const run = this.bySequence.get(sequence) ?? this.newRun(steps as StepsAtStart, jobId, sequence);
    const attempt = { run, token, position: 0, inFlight: 0, hasHeard: false };
    this.attempts.set(token, attempt);
    return attempt;
  }

  private newRun({ key, stored: log }: StepsAtStart, jobId: string, sequence: number): Run {
    const before = this.byKey.get(key);
    const stays = (name: string): boolean => log.some((step) => step.name === name && step.kind === "failure");
    const stored = new Map([...(before?.stored ?? [])].filter(([name, { value }]) => value !== undefined || stays(name)));
    const outcomes = new Map([...(before?.outcomes ?? [])].filter(([name, outcome]) => "value" in outcome || stays(name)));
    const run = {
      key,
      jobId,
      sequence,
      order: [],
      branches: new Map(),
      calls: before?.calls ?? new Map(),
      stored,
      outcomes,
      stopped: new Map(),
    };
    this.counts.resumed += Number(before !== undefined);
    this.bySequence.set(sequence, run);
    if (sequence > (before?.sequence ?? 0)) this.byKey.set(key, run);
    return run;
  }

  isDeleted(jobId: string, { token }: FlowAttempt): boolean {
    return token <= (this.deletions.get(jobId) ?? 0);
  }

  called({ run, token, hasHeard }: FlowAttempt, name: string, key: string): void {
    const step = `${name} of ${run.jobId}`;
    demand(key === `${run.key}:${name}`, "I54", `${step} has the key ${key}`);
    demand((run.stored.get(name)?.token ?? Number.POSITIVE_INFINITY) > token, "I54", `${step} runs again, although it is stored`);
    demand((run.stopped.get(name) ?? Number.POSITIVE_INFINITY) > token, "I80", `${step} begins, although it was stopped`);
    demand(!hasHeard, "I54", `${step} begins after its worker has heard of the cancellation`);
    if (name.endsWith("-undo")) {
      // An at-most-once job tries each step once, so its parcel can fail before it ships.
      const pack = run.stored.get(name.replace("-undo", "-pack"));
      const hasFailed = pack !== undefined && pack.value === undefined;
      demand(hasFailed || run.stored.has(name.replace("-undo", "-ship")), "I140", `${step} begins before the parcel has shipped`);
      this.counts.reactions++;
    }
    run.calls.set(name, (run.calls.get(name) ?? 0) + 1);
  }

  sawInJob(key: string, value: string): void {
    const before = this.jobSteps.get(key);
    demand((before ?? value) === value, "I141", `the step ${key} was ${before}, and is ${value}`);
    this.counts.promotedReplays += Number(before !== undefined);
    this.jobSteps.set(key, value);
  }

  saw(attempt: FlowAttempt, name: string, outcome: Outcome, tries: number | undefined): void {
    const { run } = attempt;
    const expected = (run.order[attempt.position++] ??= name);
    demand(expected === name, "I53", `${run.jobId} sees ${name}, where an earlier attempt saw ${expected}`);
    const before = run.outcomes.get(name);
    run.outcomes.set(name, outcome);
    if (before !== undefined) {
      this.counts.replays++;
      return demand(textOf(before) === textOf(outcome), "I53", `${name} of ${run.jobId} was ${textOf(before)}, and is ${textOf(outcome)}`);
    }
    if (tries !== undefined) return this.sawStep(run, name, outcome, tries);
    const isHandled = (): boolean => name.startsWith("wait") && [...run.stored.keys()].some((step) => actionOf(step) > actionOf(name));
    if (/^(?:wait|race)-\d+$/.test(name))
      return this.signals.read(run.jobId, name, (outcome as { value?: ReceivedSignal }).value, isHandled);
    if (!name.endsWith("-sleep")) this.sawChild(`${run.key}:${name}`, outcome);
  }

  private sawStep({ jobId, stored, calls }: Run, name: string, outcome: Outcome, tries: number): void {
    const own = "value" in outcome ? JSON.stringify(outcome.value) : undefined;
    demand(stored.has(name) && stored.get(name)?.value === own, "I53", `${jobId} sees ${name} as ${textOf(outcome)}, which isn't stored`);
    if ("value" in outcome) return;
    demand(outcome.error instanceof StepError, "I54", `${name} of ${jobId} throws ${textOf(outcome)}`);
    this.counts.unknownOutcomes += Number((outcome.error as StepError).outcome === "unknown");
    const isOnce = jobId.endsWith("once");
    demand(isOnce || (calls.get(name) ?? 0) >= tries, "I54", `${name} of ${jobId} fails after ${calls.get(name)} of ${tries} tries`);
  }

  private sawChild(jobId: string, outcome: Outcome): void {
    const status = "value" in outcome ? "completed" : outcome.error instanceof JobFailed && outcome.error.status;
    const isIt = (end: { status: string; token: number }): boolean =>
      end.status === status && ("error" in outcome || outcome.value === `from ${end.token}`);
    // The deadline of a call may pass before there is room for its child.
    const isReal = this.ends.get(jobId)?.some(isIt) ?? status === "cancelled";
    demand(isReal, "I56", `the parent of ${jobId} sees ${textOf(outcome)}, but it ended as ${JSON.stringify(this.ends.get(jobId))}`);
    this.counts[status === "completed" ? "completedChildren" : status === "cancelled" ? "cancelledChildren" : "failedChildren"]++;
  }

  chose({ run }: FlowAttempt, fork: string, branch: string): void {
    const before = run.branches.get(fork);
    demand((before ?? branch) === branch, "I53", `at ${fork}, ${run.jobId} has taken both ${before} and ${branch}`);
    run.branches.set(fork, branch);
    const counted = { refund: "refunds", step: "wonByStep", sleep: "wonBySleep", signal: "wonBySignal", call: "wonByCall" } as const;
    if (before === undefined && branch in counted) this.counts[counted[branch as keyof typeof counted]]++;
  }

  stopped({ run, token, inFlight }: FlowAttempt, name: string, outcomes: Readonly<Record<string, WorkOutcome>>): void {
    const { live, idSpace } = this.state;
    const [stop, text, before] = [`${name} of ${run.jobId}`, JSON.stringify(outcomes), run.branches.get(name)];
    demand(inFlight === 0, "I80", `${stop} returns with a step in flight`);
    demand((before ?? text) === text, "I80", `${stop} has returned both ${before} and ${text}`);
    run.branches.set(name, text);
    // A resumed run may already have children from after this stop.
    if (before !== undefined || run.key !== executionId(idSpace, run.sequence) || live.token[live.find(run.sequence)] !== token) return;
    const [left] = this.descendantsOf(run.key);
    demand(left === undefined, "I80", `${stop} returns before ${left} has ended`);
    for (const [call, { status }] of Object.entries(outcomes)) {
      const child = this.ends.get(`${run.key}:${call}`)?.[0];
      const hasSucceeded = run.stored.get(call)?.value !== undefined || child?.status === "completed";
      demand(!hasSucceeded || status === "completed", "I80", `${stop} reports ${call} as ${status}, although it succeeded`);
      if (!run.stopped.has(call)) run.stopped.set(call, token);
      this.counts.stoppedChildren += Number(child?.status === "cancelled");
    }
    this.counts.stops++;
  }

  failureHookRan(sequence: number): void {
    const id = executionId(this.state.idSpace, sequence);
    const failure = this.failures.get(id);
    const left = failure && this.descendantsOf(failure.run.key).find((each) => failure.children.includes(each));
    demand(left === undefined, "I81", `the hook of ${id} runs before ${left} has ended`);
    this.counts.failureHooks++;
  }

  hookRan(sequence: number, values: Readonly<Record<string, unknown>>): void {
    const id = executionId(this.state.idSpace, sequence);
    const owed = this.owedHooks.get(id);
    if (owed === undefined) return;
    const { run, children } = owed;
    const [left] = this.descendantsOf(run.key);
    demand(left === undefined, "I57", `the hook of ${run.jobId} runs before ${left} has ended`);
    for (const [name, { value }] of run.stored) demand(JSON.stringify(values[name]) === value, "I57", `the hook of ${id} lacks ${name}`);
    for (const child of children.filter((each) => each.startsWith(`${run.key}:`))) {
      const end = this.ends.get(child)?.findLast(({ status, isRedrive }) => status === "completed" && !isRedrive);
      const isGiven = end === undefined || values[child.slice(run.key.length + 1)] === `from ${end.token}`;
      demand(isGiven, "I57", `the hook of ${id} lacks the result of ${child}`);
      this.counts.lateResults += Number(end !== undefined);
    }
    this.counts.hooks++;
    this.counts.hooksAfterChildren += Number(children.length > 0);
    this.owedHooks.delete(id);
  }

  /** Leaves out what somebody has redriven, which may be after its ancestors have ended. */
  private descendantsOf(key: string): string[] {
    const { state } = this;
    const isBelow = (jobId: string): boolean => {
      const [parentKey = "", name] = jobId.split(":");
      if (name === undefined || jobId.includes("~") || this.ends.has(jobId)) return false;
      const parentId = this.byKey.get(parentKey)?.jobId ?? "";
      return parentKey === key || isAbove(parentId);
    };
    const isAbove = (jobId: string): boolean => {
      const [parentKey = "", name] = jobId.split(":");
      const isAdopted = this.ends.get(jobId)?.some(({ isRedrive }) => isRedrive) !== true && (this.ends.get(jobId)?.length ?? 0) < 2;
      return name !== undefined && isAdopted && (parentKey === key || isAbove(this.byKey.get(parentKey)?.jobId ?? ""));
    };
    return liveSlots(state)
      .map((slot) => definitionOf(state, state.live.job[slot] as number).jobId)
      .filter(isBelow);
  }

  entry(
    data: Uint8Array,
    replies: Replies,
    events: readonly StoredEvent[],
    recordOf: (event: StoredEvent) => HistoryRow | undefined,
  ): void {
    for (const [position, { kind, body }] of (replies.length === 0 ? [] : [...commandsOf(data)]).entries()) {
      const reply = replies[position];
      if (reply?.kind !== "done" || (kind !== commandKind.storeSteps && kind !== commandKind.signal)) continue;
      takeKey(body);
      if (kind === commandKind.signal) this.signals.confirmed(JSON.parse(body.string()) as SignalOrder);
      else {
        body.u32();
        const writes = JSON.parse(body.string()) as StepWrite[];
        for (const [at, write] of writes.entries()) this.written(write, reply.refused?.find((each) => each.at === at)?.code);
      }
    }
    for (const event of events) this.event(event, recordOf(event));
    this.checkHooks();
  }

  private checkHooks(): void {
    const { state } = this;
    if (state.hooks.count < 2 || !supports(state, "hooksInTurn")) return;
    const running = liveSlots(state).flatMap((slot) => (state.occupies(slot) ? (state.live.job[slot] as number) : []));
    const owners = running.flatMap((job) => hookedJobId(definitionOf(state, job).jobId) ?? []).filter((id) => id.startsWith(FLOW_TYPE));
    demand(new Set(owners).size === owners.length, "I115", `two hooks of one of ${owners.join(", ")} run at once`);
  }

  private written({ token, step }: StepWrite, refusal: string | undefined): void {
    const attempt = this.attempts.get(token);
    // A resumed run fails rather than start such a child over (H44).
    if (refusal === "invalid" && step?.kind === "call" && this.isAbandoned(`${attempt?.run.key}:${step.name}`)) return;
    demand([undefined, "stale_token", "capacity"].includes(refusal), "I53", `${step?.name} of ${attempt?.run.jobId} is ${refusal}`);
    if (refusal !== undefined || attempt === undefined || step === undefined) return;
    const { stored, jobId } = attempt.run;
    if (step.kind === "signal") this.signals.opened(jobId, step);
    if ((step.kind !== "step" && step.kind !== "failure") || stored.has(step.name)) return;
    stored.set(step.name, { token, ...(step.kind === "step" && { value: step.value }) });
  }

  /** Whether the job has failed, and a caller has since deleted its dead letter or set it aside. */
  private isAbandoned(jobId: string): boolean {
    return this.ends.get(jobId)?.at(-1)?.status === "failed" && findDeadLetter(this.state, jobId) === undefined;
  }

  private event({ type, job, generation, sequence, token }: StoredEvent, record: HistoryRow | undefined): void {
    const { state } = this;
    if (job === 0) return;
    const isHere = state.jobs.pool.has(job) && state.jobs.generation[job] === generation;
    const key = `${job} ${generation}`;
    const jobId = this.jobIds.get(key) ?? (isHere ? definitionOf(state, job).jobId : state.departed.get(job, generation)) ?? "";
    this.jobIds.set(key, jobId);
    const status = type.slice("execution.".length);
    if (type === "job.cancelled") this.deletions.set(jobId, state.tokenCounter);
    else if (type === "job.submitted" && jobId.includes(":")) {
      const isRepeated = this.ends.get(jobId)?.some((end) => end.status === "completed") === true;
      demand(!isRepeated, "I56", `${jobId} has completed, and is created again`);
    } else if (status === "sleeping" || status === "retrying") this.suspended(sequence, token);
    if (!type.startsWith("execution.") || !ENDINGS.includes(status) || record === undefined) return;
    this.ends.set(jobId, [...(this.ends.get(jobId) ?? []), { status, token, isRedrive: record.origin !== 0 }]);
    this.signals.ended(jobId, status, record);
    const run = this.bySequence.get(sequence);
    this.counts.heardCancellations += Number(this.attempts.get(token)?.hasHeard === true);
    if (status === "completed" || run === undefined) return;
    (status === "cancelled" ? this.owedHooks : this.failures).set(executionId(state.idSpace, sequence), {
      run,
      children: this.descendantsOf(run.key),
    });
  }

  private suspended(sequence: number, token: number): void {
    const { live, clockMs } = this.state;
    const [slot, seen] = [live.find(sequence), this.attempts.get(token)?.seen];
    // An attempt that was lost or given back never asked to sleep, and its run waits a moment whatever it saw.
    const losses = slot === 0 ? 0 : live.lossesOf(slot);
    if (losses > (this.losses.get(sequence) ?? 0)) return void this.losses.set(sequence, losses);
    const log = slot === 0 || !live.isSuspended(slot) ? undefined : logOf(this.state, slot);
    if (log === undefined || seen === undefined || seen === stepCount(log)) return;
    this.counts.missedOutcomes++;
    demand((live.timerAtMs[slot] as number) <= clockMs, "I58", `run ${sequence} sleeps after ${seen} of its ${stepCount(log)} outcomes`);
  }

  finished(): void {
    const [owed] = this.owedHooks.keys();
    demand(owed === undefined, "I57", `${owed} was cancelled, and got no hook`);
  }
}

/** The position of a call's action in its program. */
function actionOf(name: string): number {
  return Number(/\d+/.exec(name)?.[0]);
}

function textOf(outcome: Outcome): string {
  return "value" in outcome
    ? String(JSON.stringify(outcome.value)).replace(/ +"/, '"')
    : JSON.stringify([String(outcome.error), outcome.error]);
}
