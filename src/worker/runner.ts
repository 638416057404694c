// Owns: the attempts that this node runs: starting, stopping, the timeout, and that each of them is reported once. What they do
// is the executors' business; which of them may start is decided by the state machine and passed on by the core thread, with
// the session and its lease; re-sending results until they are acknowledged is the session's.
// (R1) Exactly one result of each (sequence, token) ever leaves. What user code says after that is dropped.
// (R2) A token starts at most once. Tokens rise in the order in which batches arrive (P7), so that a token that is not above all
//      of the earlier batches is a repetition: ignored without a memory of single attempts.
// (R3) Nothing starts after the batch's `notAfterMs`, looked at for every single start, nor after its stop has arrived, even when
//      the stop came first: it is reported as not_started.
// (R4) A newer token of a held execution makes the older attempt void: it is aborted and reported before the newer one starts.
// (R5) At any moment a token that was taken is held, or its result has been handed to `report`: `held` reports what is pending first.
// (R7) What is cut off since this node leaves is given back, once it has ended: it runs again elsewhere and has used up no try. Nothing is
//      said of what may run only once, nor of what does not end: the cluster learns that from the end of the session.
// (R8) An attempt with a pod is released rather than stopped when it is void or this node leaves. It can come back with the same token,
//      as an adoption, to which R1 and R2 apply anew (H31).
// (R6) A start without details of an instant type costs no promise, no timer and no object.

import type { System } from "../system.ts";
import type { Investigate } from "./alerts/context.ts";
import { Checkpoints, stepDisplay, throttledProgress, type SendCheckpoint } from "./checkpoints.ts";
import type { Executor, Logger, RunContext, RunOutcome, StepHost } from "./executor.ts";
import { failureOf, invoke, listening, silenceOf, verdictOn, type RunnerAttempt as Attempt } from "./invoke.ts";
import { replayNumber } from "./output/replays.ts";
import type { OutputStore } from "./outputs.ts";
import { PodLink, type WritePod } from "./pod-link.ts";
import type { StartDetails } from "./startdetails.ts";
import type { ResultBatch, StartBatch, StopBatch } from "./types.ts";
import type { Vault } from "./secrets/vault.ts";
import { assert } from "../base/errors.ts";
import { Histogram } from "../base/histogram.ts";
import { NODE_LEFT } from "../base/notstarted.ts";
import { parseExecutionId, tokenText } from "../base/token.ts";
import type { HeldAttempt } from "../jobs/attach.ts";
import { resultOutcome, withCause } from "../jobs/items.ts";
import { warnedText } from "../jobs/warnings.ts";
import { limits } from "../limits.ts";
import { failedWith, NODE_IS_LEAVING } from "./executor.ts";
import { ResultColumns, snoozeText } from "./results.ts";
import { detailsOf, hasDetails, runIdsOf } from "./startdetails.ts";
import type { LiveReport } from "../jobs/results.ts";
import { StepBatches, type SendSteps } from "../handler/step-batches.ts";
import { stopReason } from "../handler/stops.ts";
import { targetLimits } from "../limits/targets.ts";

export type RunnerOptions = {
  readonly executors: ReadonlyMap<string, Executor>;
  /** What the leader plans with. Here at most twice as many run, counting a job's own attempts that never ended. */
  readonly slots: number;
  readonly shard: number;
  readonly system: System;
  readonly report: (batch: ResultBatch) => void;
  readonly saveCheckpoint: SendCheckpoint;
  readonly storeSteps: SendSteps;
  readonly writePod?: WritePod;
  /** Schedules the batches of steps, if `system` stands still while a handler runs. */
  readonly stepSystem?: System;
  readonly reportProgress?: ((report: LiveReport) => void) | undefined;
  readonly outputs: Pick<OutputStore, "open">;
  readonly vault: Pick<Vault, "isOpen" | "decrypt">;
  /** Without it, alerts go out with their news alone. */
  readonly investigate?: Investigate | undefined;
  readonly logger: Logger;
};

export class Runner {
  /** Of first attempts, from the due time to the call of the executor, in whole milliseconds. */
  readonly lateness = new Histogram(1, 60_000);
  /** Attempts that were ended because nothing was heard of them. */
  silenced = 0;
  private readonly options: RunnerOptions;
  private readonly results: ResultColumns;
  private readonly steps: StepBatches;
  /** By sequence: only one attempt of an execution is held at a time (R4). */
  private readonly attempts = new Map<number, Attempt>();
  /** Tokens whose stop came before their start, oldest first (R3). */
  private readonly stopsAhead = new Set<number>();
  /** The highest token of all batches so far (R2). */
  private newestToken = -1;
  /** Calls of `run` that have not returned, with those whose attempt was already reported. */
  private running = 0;
  /** How many of those were reported without their end, in all and by job. They hold back only their own job. */
  private hung = 0;
  private readonly hungByJob = new Map<string, number>();
  /** How many of the running calls are requests, which may have freed their slots (H58). */
  private requests = 0;
  private refusing = false;
  /** For how long it was waited already for what was aborted at the end. */
  private waitedMs = 0;
  /** Called when nothing is held, and when nothing runs any more. */
  private idle: (() => void) | undefined;
  private still: (() => void) | undefined;

  constructor(options: RunnerOptions) {
    this.options = options;
    this.results = new ResultColumns(options.system, options.report);
    const { system, stepSystem = system, storeSteps } = options;
    this.steps = new StepBatches(stepSystem, storeSteps, ({ sequence, token, step }) => {
      return step?.kind === "stray" ? !this.refusing : this.attempts.get(sequence)?.token === token;
    });
  }

  /** Starts what the batch holds, as far as it still may start; results come by `report`, never from within this call's turn
   *  unless a batch of results is full. */
  start(batch: StartBatch): void {
    if (batch.isAdoption === true) return this.adopt(batch);
    const { system, executors } = this.options;
    const types = batch.typeNames.map((name) => executors.get(name));
    const instant = types.map((executor) => executor?.instant === true);
    const { count, sequences, tokens, attempts: attemptColumn, types: typeColumn, details, notAfterMs } = batch;
    const { results, attempts, stopsAhead } = this;
    const before = this.newestToken;
    let newest = before;
    let late = this.refusing || system.monotonicMs() > notAfterMs;
    let wallMs = system.wallMs();
    results.reserve(count);
    for (let i = 0; i < count; i++) {
      const sequence = sequences[i] as number;
      const token = tokens[i] as number;
      if (token <= newest && (token <= before || tokens.indexOf(token) < i)) continue;
      if (token > newest) newest = token;
      if (attempts.size > 0 && attempts.has(sequence)) this.supersede(sequence);
      if (late || (stopsAhead.size > 0 && stopsAhead.has(token))) {
        results.add(sequence, token, resultOutcome.notStarted, 0, 0, undefined);
      } else if (instant[typeColumn[i] as number] === true && !hasDetails(details, i)) {
        if (attemptColumn[i] === 1) this.noteLateness(batch, i, wallMs);
        results.add(sequence, token, resultOutcome.completed, wallMs, wallMs, undefined);
      } else {
        this.launch(batch, i, types[typeColumn[i] as number]);
        // User code has run meanwhile: the clocks are looked at again (R3).
        late = this.refusing || system.monotonicMs() > notAfterMs;
        wallMs = system.wallMs();
      }
    }
    this.newestToken = newest;
    this.forgetStops();
  }

  private adopt(batch: StartBatch): void {
    for (let i = 0; i < batch.count; i++) {
      const [sequence, token] = [batch.sequences[i] as number, batch.tokens[i] as number];
      const held = this.attempts.get(sequence);
      // A report about the same token would count for the adoption.
      if (held?.token === token) this.letGo(held);
      else if (held !== undefined) this.supersede(sequence);
      const isLate = this.refusing || this.options.system.monotonicMs() > batch.notAfterMs;
      if (isLate) this.results.add(sequence, token, resultOutcome.notStarted, 0, 0, undefined);
      else this.launch(batch, i, this.options.executors.get(batch.typeNames[batch.types[i] as number] as string));
    }
  }

  /** Leaves the pods to other workers (R8). */
  releasePods(): void {
    for (const attempt of this.attempts.values()) if (attempt.pod !== undefined) this.release(attempt);
  }

  private release(attempt: Attempt): void {
    if (attempt.reported) return;
    this.letGo(attempt);
    this.results.add(attempt.sequence, attempt.token, resultOutcome.notStarted, 0, 0, undefined);
  }

  private letGo(attempt: Attempt): void {
    const reason = new Error("stopped: the attempt no longer belongs to this worker");
    attempt.reported = true;
    attempt.timer?.cancel();
    this.attempts.delete(attempt.sequence);
    attempt.pod?.release(reason);
    attempt.controller.abort(reason);
  }

  /** Aborts what is held; what is not yet known here will not start. What has ended is left as it is. */
  stop(batch: StopBatch): void {
    for (let i = 0; i < batch.sequences.length; i++) {
      const token = batch.tokens[i] as number;
      const attempt = this.attempts.get(batch.sequences[i] as number);
      if (attempt?.token === token && attempt.pod !== undefined && batch.reason === "void") this.release(attempt);
      else if (attempt?.token === token) this.abort(attempt, "cancelled", `stopped: ${batch.reason}`);
      else if (token > this.newestToken) this.stopsAhead.add(token);
    }
    this.forgetStops();
  }

  /** What comes now is of another cluster, whose tokens begin again. */
  countAnew(): void {
    this.newestToken = -1;
    this.stopsAhead.clear();
  }

  /** Somebody else says that an attempt is alive. What has ended is left as it is. */
  heard(executionId: string, token: number): void {
    const [space = ""] = executionId.split("-");
    const attempt = this.attempts.get(parseExecutionId(space, executionId) ?? 0);
    if (attempt?.token === token && attempt.pulse !== undefined) attempt.pulse.heardAtMs = this.options.system.monotonicMs();
  }

  /** What runs and has not been reported (R5). */
  held(): HeldAttempt[] {
    this.results.flush();
    return [...this.attempts.values()].map(({ sequence, token }) => ({ sequence, token }));
  }

  /** Starts nothing more and waits until nothing is held, or for `timeoutMs`. What is left then is left running, for `close`. */
  drain(timeoutMs: number): Promise<void> {
    this.refusing = true;
    this.releasePods();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.idle = undefined;
        this.results.flush();
        resolve();
      };
      const timer = this.options.system.after(timeoutMs, end);
      this.idle = end;
      if (this.attempts.size === 0) end();
    });
  }

  /** Ends what still runs, and gives it back (R7). */
  async giveBack(): Promise<void> {
    this.refusing = true;
    for (const attempt of this.attempts.values()) this.abort(attempt, "given_back", NODE_IS_LEAVING);
    // So that they share the grace; `close` waits for them.
    void this.stopBackground();
    if (this.running > 0) await this.untilNothingRuns(limits.killGraceMs);
    this.waitedMs = limits.killGraceMs;
    if ([...this.attempts.values()].some(({ isHandler }) => isHandler)) await this.drain(limits.overrunMaxMs - limits.killGraceMs);
    this.results.flush();
  }

  /** Aborts everything, and ends at once what has not ended by itself within limits.killGraceMs. Reports nothing of it: the cluster
   *  learns it from the end of the session. */
  async close(): Promise<void> {
    this.releasePods();
    this.results.flush();
    this.refusing = true;
    for (const attempt of this.attempts.values()) {
      attempt.timer?.cancel();
      attempt.reported = true;
      attempt.controller.abort(new Error("the node is stopping"));
    }
    this.attempts.clear();
    this.idle?.();
    const background = this.stopBackground();
    if (this.running > 0) await this.untilNothingRuns(limits.killGraceMs - this.waitedMs);
    if (background !== undefined) await background;
    for (const executor of this.options.executors.values()) executor.close?.();
  }

  private stopBackground(): Promise<unknown> | undefined {
    return this.options.executors.get("shell")?.stopBackground?.();
  }

  /** After close(): whether a plugin or handler has ignored its abort. */
  get isBusy(): boolean {
    return this.running > 0;
  }

  private untilNothingRuns(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.options.system.after(timeoutMs, resolve);
      this.still = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  private launch(batch: StartBatch, i: number, executor: Executor | undefined): void {
    const { system, logger } = this.options;
    const sequence = batch.sequences[i] as number;
    const token = batch.tokens[i] as number;
    if (batch.isAdoption !== true && this.isFull(batch, i)) {
      const { jobId, executionId } = runIdsOf(batch.details, i, sequence);
      logger.warn({ jobId, executionId, sequence, running: this.running }, "no free slot: too many aborted handlers are still running");
      this.results.add(sequence, token, resultOutcome.notStarted, 0, 0, undefined);
      return;
    }
    const startAtMs = system.wallMs();
    if (executor === undefined) {
      const type = batch.typeNames[batch.types[i] as number];
      const unknown = `no handler for job_type "${type}" on this node: add its plugin, or use tags to run the job elsewhere`;
      this.add(sequence, token, givenBack(unknown), startAtMs);
      return;
    }
    const details = detailsOf(batch.details, i, sequence);
    if (details === undefined) {
      const { jobId, executionId } = runIdsOf(batch.details, i, sequence);
      logger.error({ jobId, executionId, sequence }, "this node doesn't have the job definition that this run uses");
      this.results.add(sequence, token, resultOutcome.notStarted, 0, 0, undefined);
      return;
    }
    if (details.secrets !== undefined && !this.options.vault.isOpen) {
      this.add(sequence, token, givenBack("this node doesn't have the cluster key yet"), startAtMs);
      return;
    }
    if (batch.attempts[i] === 1 && batch.isAdoption !== true) this.noteLateness(batch, i, startAtMs);
    this.run(batch, i, executor, details, details.takeover?.startAtMs ?? startAtMs);
  }

  private run(batch: StartBatch, i: number, executor: Executor, details: StartDetails, startAtMs: number): void {
    const { system, writePod: write } = this.options;
    const [sequence, token, timeoutMs] = [batch.sequences[i] as number, batch.tokens[i] as number, batch.timeoutsMs[i] as number];
    const { takeover, isPod, alternative } = details;
    const leftMs = takeover === undefined ? timeoutMs : Math.max(Math.min(takeover.leftMs, timeoutMs), limits.adoptionGraceMs);
    const deadlineMs = system.monotonicMs() + leftMs;
    const controller = new AbortController();
    const { signal } = controller;
    const start = { sequence, token, timeoutMs, takeover, alternative };
    const pod = isPod && write && new PodLink(start, { system, write, signal, refused: () => this.release(attempt) });
    const context = this.contextOf(batch, i, details, signal);
    const checkpoints = this.checkpointsOf(context);
    const { heartbeatMs } = details;
    const pulse = heartbeatMs === undefined ? undefined : { heardAtMs: system.monotonicMs(), silentMaxMs: heartbeatMs };
    const progress = throttledProgress(system, (text) => this.options.reportProgress?.({ executionId: details.executionId, token, text }));
    const saving = { ...context, ...(pod && { pod: pod.host }), progress, save: (text: string) => checkpoints.save(text) };
    const answer = invoke(this.options, executor, pulse === undefined ? saving : listening(this.options, saving, pulse), details);
    if (!(answer instanceof Promise)) {
      pod?.end();
      this.add(sequence, token, answer, startAtMs);
      return;
    }
    const attempt: Attempt = {
      sequence, token, startAtMs, deadlineMs, timeoutMs, pulse, controller, pod, deliverOnce: details.deliverOnce,
      timer: undefined, verdict: undefined, reported: false, jobId: details.jobId, executionId: details.executionId,
      isWorkflow: details.steps?.workflow !== undefined, isAlert: details.news !== undefined,
      isHandler: executor.isHandler === true, isRequest: executor.type === "http",
    };
    this.attempts.set(sequence, attempt);
    this.running++;
    if (attempt.isRequest) this.requests++;
    this.watch(attempt);
    if (takeover?.isCancelled === true) this.abort(attempt, "cancelled", "stopped: cancelled");
    void answer.catch(failureOf).then(async (outcome) => {
      if (outcome.ok) checkpoints.end();
      else await checkpoints.settle();
      this.settle(attempt, outcome);
    });
  }

  private isFull({ details, sequences }: StartBatch, i: number): boolean {
    const freed = Math.min(this.requests, targetLimits.freedMax);
    const mostRunning = 2 * this.options.slots + freed;
    if (this.running < mostRunning) return false;
    // With one slot, the spare ones for alerts are more than that (H58).
    const hasAlert = (): boolean => detailsOf(details, i, 0)?.news !== undefined || [...this.attempts.values()].some((one) => one.isAlert);
    if (this.running < this.options.slots + freed + limits.spareAlertSlots && hasAlert()) return false;
    const ownHung = this.hungByJob.get(runIdsOf(details, i, sequences[i] as number).jobId ?? "") ?? 0;
    return this.running - this.hung + ownHung >= mostRunning || this.hung >= limits.hungHandlersMax;
  }

  private countHung(attempt: Attempt, change: 1 | -1): void {
    const count = (this.hungByJob.get(attempt.jobId) ?? 0) + change;
    attempt.isHung = change === 1;
    this.hung += change;
    if (count === 0) this.hungByJob.delete(attempt.jobId);
    else this.hungByJob.set(attempt.jobId, count);
  }

  private checkpointsOf({ executionId, redriveId = executionId, tokenCounter, output }: RunContext): Checkpoints {
    const { system, saveCheckpoint } = this.options;
    const warn = (text: string): void => output.write("log", `warn not saved: ${text}\n`);
    return new Checkpoints(system, (progress) => saveCheckpoint(redriveId, tokenCounter, progress), warn);
  }

  private stepHost(sequence: number, token: number, { steps: atStart, executionId }: StartDetails): StepHost {
    const { system } = this.options;
    const own = (): Attempt | undefined => (this.attempts.get(sequence)?.token === token ? this.attempts.get(sequence) : undefined);
    const store: StepHost["store"] = async (step, sync) => {
      if (step !== undefined || sync === undefined) this.heard(executionId, token);
      const verdict = await this.steps.store({ sequence, token, step, ...sync });
      const attempt = own();
      if (verdict !== undefined && "code" in verdict && attempt) this.abort(attempt, "cancelled", `stopped: ${verdict.message}`);
      return verdict;
    };
    const display = stepDisplay(system, (step) => this.options.reportProgress?.({ executionId, token, step }));
    const renew = (timeoutMs: number, attempt = own()): void => {
      if (attempt === undefined || attempt.verdict !== undefined) return;
      attempt.isWorkflow = true;
      attempt.deadlineMs = system.monotonicMs() + timeoutMs;
      attempt.timer?.cancel();
      this.watch(attempt);
    };
    // A first step may begin before the attempt is held.
    const renewSoon = (timeoutMs: number): void => queueMicrotask(() => renew(timeoutMs));
    return { system, atStart, store, display, renew: renewSoon, isLeaving: () => this.refusing };
  }

  private contextOf(batch: StartBatch, i: number, details: StartDetails, signal: AbortSignal): RunContext {
    const attempt = batch.attempts[i] as number;
    const token = batch.tokens[i] as number;
    const sequence = batch.sequences[i] as number;
    return {
      executionId: details.continues ?? details.executionId,
      ...(details.continues !== undefined && { redriveId: details.executionId }),
      jobId: details.jobId,
      namespace: details.namespace,
      labels: details.labels,
      settings: details.settings,
      traceparent: details.traceparent,
      attempt,
      token: tokenText(token, this.options.shard),
      tokenCounter: token,
      scheduledAtMs: batch.scheduledAtMs[i] as number,
      payload: details.payload,
      signal,
      timeoutMs: batch.timeoutsMs[i] as number,
      deliverOnce: details.deliverOnce,
      ...(details.lastAttempt && { lastAttempt: details.lastAttempt }),
      stepHost: () => this.stepHost(sequence, token, details),
      ...(details.memoryMib === undefined ? {} : { memoryMib: details.memoryMib }),
      ...(details.cpu === undefined ? {} : { cpu: details.cpu }),
      ...(details.keepsResult === undefined ? {} : { keepsResult: details.keepsResult }),
      ...(details.codes === undefined ? {} : { codes: details.codes }),
      ...(details.waitsForTarget && { waitsForTarget: true }),
      ...(details.inputs === undefined ? {} : { inputs: details.inputs }),
      ...(details.eventMs === undefined ? {} : { eventTimeMs: details.eventMs }),
      ...(details.upstream === undefined ? {} : { upstream: details.upstream }),
      ...(details.checkpoint === undefined ? {} : { checkpoint: details.checkpoint }),
      output: this.options.outputs.open(details.executionId, replayNumber(attempt, details.takeover?.adoptions ?? 0), details.keepOutputMs),
      logger: this.options.logger,
    };
  }

  /** Wakes at the deadline, or when it may have been silent for too long; looks at the clock, because a timer may be cut short. */
  private watch(attempt: Attempt): void {
    const { system } = this.options;
    const { deadlineMs, timeoutMs, pulse } = attempt;
    const silentAtMs = (): number => (pulse === undefined ? Number.POSITIVE_INFINITY : pulse.heardAtMs + pulse.silentMaxMs);
    attempt.timer = system.after(Math.min(deadlineMs, silentAtMs()) - system.monotonicMs(), () => {
      const nowMs = system.monotonicMs();
      if (nowMs >= deadlineMs) return this.abort(attempt, "timeout", `timed out after ${timeoutMs} ms`);
      if (pulse !== undefined && attempt.pod?.isWaiting === true) pulse.heardAtMs = nowMs;
      if (nowMs < silentAtMs()) return this.watch(attempt);
      this.silenced++;
      this.abort(attempt, "silent", silenceOf(attempt));
    });
  }

  /** Tells the user code to end, and ends the attempt without it when it does not within the grace (R1). */
  private abort(attempt: Attempt, verdict: NonNullable<Attempt["verdict"]>, reason: string): void {
    if (attempt.verdict !== undefined) return;
    attempt.verdict = verdict;
    attempt.timer?.cancel();
    const usualMs = attempt.isHandler ? limits.overrunMaxMs : limits.abortMaxMs;
    const waitMs = attempt.isWorkflow ? limits.overrunMaxMs + limits.workflowIdleMs : usualMs;
    // A pod holds its concurrency key until it has stopped, or the leader's deadline ends the attempt.
    if (verdict !== "given_back" && attempt.pod?.mayBeBound !== true) attempt.timer = this.options.system.after(waitMs, () => {
      const { jobId, executionId, sequence } = attempt;
      const { logger } = this.options;
      logger.warn({ jobId, executionId, sequence, verdict }, "the attempt is still running after its abort; its result will be dropped");
      this.countHung(attempt, 1);
      this.finish(attempt, failedWith(`${reason}, and didn't stop within ${waitMs} ms`));
    });
    attempt.controller.abort(attempt.isHandler ? stopReason(reason, verdict === "timeout" || verdict === "silent") : new Error(reason));
  }

  private supersede(sequence: number): void {
    const attempt = this.attempts.get(sequence);
    assert(attempt !== undefined, "only a held attempt is superseded");
    if (attempt.pod !== undefined) return this.release(attempt);
    this.abort(attempt, "cancelled", "stopped: an attempt with a newer fencing token started");
    this.finish(attempt, failedWith("stopped: an attempt with a newer fencing token started"));
  }

  private settle(attempt: Attempt, outcome: RunOutcome): void {
    this.running--;
    if (attempt.isRequest) this.requests--;
    if (attempt.isHung === true) this.countHung(attempt, -1);
    if (this.running === 0) this.still?.();
    this.finish(attempt, outcome);
  }

  private finish(attempt: Attempt, outcome: RunOutcome): void {
    if (attempt.reported) return;
    attempt.reported = true;
    attempt.timer?.cancel();
    this.attempts.delete(attempt.sequence);
    const { sequence, token, startAtMs, timeoutMs } = attempt;
    const verdict = verdictOn(attempt, outcome);
    attempt.pod?.end();
    const timeoutText = !outcome.ok && outcome.deadline === "missed" ? outcome.error : `timed out after ${timeoutMs} ms`;
    if (verdict === "timeout") this.addCutOff(sequence, token, startAtMs, timeoutText);
    else if (verdict === "silent") this.addCutOff(sequence, token, startAtMs, silenceOf(attempt));
    else if (verdict === "given_back" && !outcome.ok && outcome.snooze?.name === undefined) this.addGivenBack(attempt);
    else if (verdict === "given_back") this.add(sequence, token, outcome, startAtMs);
    else this.add(sequence, token, outcome, startAtMs, verdict);
    if (this.attempts.size === 0) this.idle?.();
  }

  /** A deadline that passed, of the whole or of its silence, is a timeout whatever failure came after it. */
  private addCutOff(sequence: number, token: number, startAtMs: number, error: string): void {
    this.results.add(sequence, token, resultOutcome.timeout, startAtMs, this.options.system.wallMs(), error);
  }

  /** (R7) */
  private addGivenBack({ sequence, token, deliverOnce }: Attempt): void {
    const endAtMs = this.options.system.wallMs();
    const outcome = withCause(resultOutcome.notStarted, "stopping");
    if (!deliverOnce) this.results.add(sequence, token, outcome, 0, endAtMs, NODE_LEFT, endAtMs + 1);
  }

  private noteLateness({ past, scheduledAtMs }: StartBatch, i: number, startAtMs: number): void {
    if (past?.[i] !== 1) this.lateness.add(startAtMs - (scheduledAtMs[i] as number));
  }

  /** A cancellation that came too late changes nothing: done is done. */
  private add(sequence: number, token: number, outcome: RunOutcome, startAtMs: number, verdict?: "cancelled"): void {
    const endAtMs = this.options.system.wallMs();
    if (outcome.ok && outcome.warning !== undefined) {
      this.results.add(sequence, token, resultOutcome.warned, startAtMs, endAtMs, warnedText(outcome.warning, outcome.result));
    } else if (outcome.ok) {
      this.results.add(sequence, token, resultOutcome.completed, startAtMs, endAtMs, outcome.result);
    } else if (outcome.snooze !== undefined && verdict === undefined) {
      this.results.add(sequence, token, resultOutcome.snoozed, startAtMs, endAtMs, snoozeText(outcome.snooze, outcome.error));
    } else if (outcome.isLost === true && verdict === undefined) {
      this.results.add(sequence, token, resultOutcome.lost, startAtMs, endAtMs, outcome.error);
    } else if (outcome.isUnsent === true && verdict === undefined) {
      this.results.add(sequence, token, resultOutcome.unsent, startAtMs, endAtMs, outcome.error);
    } else {
      const failed = outcome.isFinal === true ? resultOutcome.gaveUp : resultOutcome.failed;
      const unsuccessful = verdict === "cancelled" ? resultOutcome.cancelled : failed;
      const retryAtMs = outcome.waitMs === undefined ? 0 : endAtMs + outcome.waitMs;
      const isGivenBack = outcome.isGivenBack === true && verdict === undefined;
      const how = withCause(isGivenBack ? resultOutcome.notStarted : unsuccessful, outcome.cause);
      this.results.add(sequence, token, how, isGivenBack ? 0 : startAtMs, endAtMs, outcome.error, retryAtMs);
    }
  }

  /** A stop whose token cannot start any more (R2) need not be remembered; beyond the bound the oldest go first. */
  private forgetStops(): void {
    if (this.stopsAhead.size === 0) return;
    for (const token of this.stopsAhead) {
      if (token <= this.newestToken || this.stopsAhead.size > limits.stopsAheadMax) this.stopsAhead.delete(token);
    }
  }
}

/** For a moment after a node has joined or restarted. */
function givenBack(error: string): RunOutcome {
  return { ok: false, error, waitMs: 1_000, isGivenBack: true };
}
