// Runs one attempt of a workflow (H39). The handler only ever sees outcomes that are in the step log, in the log's order.
// - A call first asks for its outcome. If the log has none, the work that leads to one starts in the background.
// - A cancellation or a broken rule throws nothing. The handler's calls just never return, so no `catch` can swallow it.
// - The attempt ends once no step is in flight, and the handler has ended or awaits an open wait.

import { stepLabel, type FinishedStep, type StoredStep } from "../definition/steps.ts";
import {
  waitLabel,
  type CallOutcome,
  type SignalOutcome,
  type StoppedCall,
  type WaitAtStart,
  type WaitRequest,
  type WorkflowAtStart,
  type WorkflowNews,
} from "../definition/workflows.ts";
import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import { CallPromise } from "./call-promise.ts";
import type { WorkflowHost } from "./host.ts";
import { errorJson } from "./step-errors.ts";
import { afterFailure, knownOptions, policyOf, type StepPolicy } from "./step-policy.ts";
import { StepRuntime, ignore, wakeOf, type HandlerEnd, type NumberedStep, type StepOptions } from "./step-runtime.ts";
import { StepTry } from "./step-try.ts";
import { thrownOutcome, thrownText } from "./thrown.ts";
import { CallHistory } from "./call-history.ts";
import type { WaitOptions, WorkflowStepContext, WorkflowStepOptions } from "./workflow-types.ts";

/** `dueAtMs` is on the worker's monotonic clock. */
type OpenWait = Omit<WaitAtStart, "inMs"> & { readonly dueAtMs: number };
type Opening = Omit<WaitRequest, "value" | "durationMs">;
/** `describe` returns the child as JSON, with the API's fields. It is called only if the run has no such child yet. */
export type ChildRequest = {
  readonly wantsResult: boolean;
  readonly deadline: unknown;
  readonly describe: () => Promise<string>;
  readonly errorOf: (outcome: CallOutcome) => Error;
};
type StepFunction = (step: WorkflowStepContext) => unknown;

const NEVER = Number.POSITIVE_INFINITY;

export class WorkflowSteps extends StepRuntime {
  /** Whether the handler itself has thrown, rather than the code around it. */
  hasThrown = false;
  private readonly host: WorkflowHost;
  private readonly job: StepPolicy;
  /** All keyed by label: the open waits, the calls that have no outcome yet, and the values that this attempt has sent. */
  private readonly waits = new Map<string, OpenWait>();
  private readonly pending = new Map<string, (outcome: NumberedStep) => void>();
  private readonly sent = new Map<string, string>();
  private readonly tries = new Map<string, StepTry>();
  private readonly calls: CallHistory;
  private stopsOnFailure = false;
  private hasOnFailure = false;
  /** The label of the stop that is under way. Until it returns, every other call is stopped as well. */
  private stopping: string | undefined;
  private readonly backoffs = new Set<Timer>();
  /** The position after the newest outcome that the handler got before it ended. */
  private given = 0;
  private room: Promise<void> | undefined;
  /** Steps that end by this time are within the deadline that the cluster has for the attempt. */
  private coveredUntilMs: number;
  private pollMs: number = limits.workflowPollFirstMs;
  private polling: Timer | undefined;
  private pollAtMs = NEVER;
  private idling: Timer | undefined;
  private hasIdled = false;
  /** The handler has made no call since its last outcome, or since an earlier one. So it may be busy outside a step. */
  private isQuiet = false;
  private wasQuiet = false;
  private isCancelled = false;
  private isHandedBack = false;
  private isOver = false;
  /** Set once the run is suspended on its waits. It lets this attempt fail the run afterward. */
  private ticket: string | undefined;

  constructor(options: StepOptions, settle: (ending: HandlerEnd) => void, { retry, timeoutMs, waits }: WorkflowAtStart) {
    super(options, settle, false);
    this.host = options.host as WorkflowHost;
    this.job = { retry, timeoutMs };
    this.coveredUntilMs = this.nowMs + timeoutMs;
    for (const { inMs = NEVER, ...wait } of waits) this.waits.set(waitLabel(wait), { ...wait, dueAtMs: this.nowMs + inMs });
    this.count += waits.length;
    this.calls = new CallHistory(this.stored, this.waits);
    options.signal.addEventListener("abort", () => {
      for (const each of this.tries.values()) each.abort(options.signal.reason);
      this.checkSoon();
    });
  }

  private get nowMs(): number {
    return this.host.system.monotonicMs();
  }

  private get isStopped(): boolean {
    return this.isOver || this.isCancelled || this.halted !== undefined || this.options.signal.aborted;
  }

  /** Calls the user's function. */
  async run(handler: () => unknown, stopsOnFailure = false, hasOnFailure = false): Promise<unknown> {
    this.stopsOnFailure = stopsOnFailure;
    this.hasOnFailure = hasOnFailure;
    try {
      return await handler();
    } catch (error) {
      this.hasThrown = true;
      // The run's earlier writes may come from code without the option.
      if (stopsOnFailure) this.poll();
      throw error;
    } finally {
      this.reportStray();
    }
  }

  step(name: string, run: StepFunction, options?: WorkflowStepOptions): Promise<unknown> {
    return this.ask("step", name, (label) => {
      this.needFunction(name, run);
      const policy = this.orGiveUp(label, () => policyOf(this.job, options));
      this.nextTry(name, run, policy);
    });
  }

  sleep(name: string, until: unknown): Promise<unknown> {
    return this.ask("sleep", name, (label) => this.open({ kind: "sleep", name, ...this.orGiveUp(label, () => wakeOf(until)) }));
  }

  waitFor(name: string, options: WaitOptions): Promise<unknown> {
    const request = (): Opening => {
      const { on = name, timeout } = knownOptions(options ?? {}, ["on", "timeout"]);
      if (timeout === undefined) throw new TypeError('expected a timeout, like waitFor("approved", { timeout: "3d" })');
      const topics = [on].flat();
      if (topics.some((topic) => typeof topic !== "string")) throw new TypeError("on: expected a topic, or a list of them");
      return { kind: "signal", name, topics, ...wakeOf(timeout, "timeout") };
    };
    const read = (outcome: StoredStep): unknown => {
      const signal = this.read(outcome) as SignalOutcome | undefined;
      return signal && { topic: signal.topic, value: this.read({ ...outcome, value: signal.value }) };
    };
    return this.ask("signal", name, (label) => this.open(this.orGiveUp(label, request)), read);
  }

  call(name: string, { wantsResult, deadline, describe, errorOf }: ChildRequest): Promise<unknown> {
    const begin = (label: string): void => {
      const when = deadline === undefined ? {} : this.orGiveUp(label, () => wakeOf(deadline, "deadline"));
      this.open({ kind: "call", name, ...when }, () => describe().catch((error: unknown) => this.giveUp(`${label}: ${thrownText(error)}`)));
    };
    return this.ask("call", name, begin, (stored) => {
      const outcome = this.read(stored) as CallOutcome;
      const { status, result = "", result_omitted: omitted } = outcome;
      if (status !== "completed") {
        const error = errorOf(outcome);
        this.faults.set(error, { name, durationMs: 0 });
        throw error;
      }
      if (!wantsResult) return undefined;
      // The child has done its work, so a `catch` must not compensate for it.
      if (omitted !== undefined)
        this.giveUp(`call "${name}": the child's result was omitted (${omitted}); to ignore it, pass result: false`);
      return this.read({ ...stored, value: result });
    });
  }

  stop(name: string): Promise<unknown> {
    const { calls, pending } = this;
    const label = stepLabel("sleep", thrownText(name));
    const open = [...new Set([...pending.keys(), ...this.waits.keys()])].filter((each) => each !== label && !calls.stopped.has(each));
    // If the stop is already stored, the open waits are later ones, and only changed code has calls that it doesn't list.
    const isReplayed = this.stored.has(label) || this.waits.has(label);
    const labels = isReplayed ? open.filter((each) => pending.has(each)) : open;
    const stops = labels.map((each) => ({ ...calls.toStop(each, this.tries.has(each)), ...(isReplayed && { unknown: true }) }));
    if (this.stopping === undefined) {
      this.stopping = label;
      this.wasQuiet = false;
      calls.stop(stops);
      pending.clear();
    }
    return this.ask(
      "sleep",
      name,
      () => this.open({ kind: "sleep", name, stops }),
      () => calls.outcomes(),
    );
  }

  protected override watched(label: string, work: () => Promise<unknown>): Promise<unknown> {
    const promise = new CallPromise((resolve, reject) => void work().then(resolve, reject));
    void promise.observe(undefined, (error) => this.rejections.set(label, { error }));
    promise.isWork = label.startsWith("step") || label.startsWith("call");
    promise.onAwait = () => this.noteAwaited(label);
    this.calls.promises.set(label, promise);
    return promise;
  }

  private ask(kind: StoppedCall["kind"], name: string, begin: (label: string) => void, read = this.read): Promise<unknown> {
    const label = stepLabel(kind, thrownText(name));
    return this.watched(label, async () => {
      this.noteActivity();
      const outcome = await new Promise<NumberedStep>((resolve, reject) => {
        this.guarded(() => {
          const isDropped = this.hasEnded && (kind === "step" || kind === "call") && !this.stored.has(label);
          if (isDropped) this.warning ??= `the handler returned before ${label} began`;
          if (this.isStopped || this.hasEnded) return this.reportStray();
          const stored = this.claim(kind, name, this.waits.has(label));
          this.calls.made.set(label, { kind, name, after: this.given });
          if (this.calls.stopped.has(label)) return;
          if ((this.stopping ?? label) !== label) return this.calls.stop([{ kind, name }]);
          this.pending.set(label, resolve);
          if (stored === undefined) begin(label);
          else this.deliver(label, stored);
        });
        // Otherwise the enclosing step would hang until its timeout.
        if (this.isInsideStep) reject(this.halted?.error ?? new Error("steps can't be nested"));
      });
      try {
        return read(outcome);
      } catch (error) {
        if (this.halted === undefined) throw error;
        this.checkSoon();
        return new Promise(ignore);
      }
    });
  }

  private readonly read = (outcome: StoredStep): unknown => this.valueOf(outcome, false);

  /** Whatever throws here has halted the attempt. */
  private guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.halted ??= { error };
    }
    this.checkSoon();
  }

  private background(work: () => Promise<void>, isPoll = false): void {
    if (!isPoll) this.stopIdling();
    const flight = this.host.simulation?.supervise(work) ?? work();
    void this.track(flight.catch((error: unknown) => void (this.halted ??= { error })));
  }

  private deliver(label: string, outcome: NumberedStep): void {
    const resolve = this.pending.get(label);
    if (resolve === undefined || label === this.stopping) return;
    this.background(async () => {
      await this.inOrder(outcome);
      if (this.isStopped || !this.pending.delete(label)) return;
      if (!this.hasEnded) this.given = Math.max(this.given, outcome.position + 1);
      this.wasQuiet ||= this.isQuiet;
      this.isQuiet = this.awaitedWaits().next().done === false;
      this.pollMs = limits.workflowPollFirstMs;
      this.renewDeadline();
      resolve(outcome);
    });
  }

  private open(request: Opening, describe?: () => Promise<string>): void {
    const { kind, name, forMs = NEVER, untilMs } = request;
    const label = waitLabel(request);
    if (this.waits.has(label)) return this.calls.compareTopics(label, request.topics);
    this.waits.set(label, { kind, name, dueAtMs: this.nowMs + (untilMs === undefined ? forMs : untilMs - this.host.system.wallMs()) });
    this.background(async () => {
      const [value = ""] = await Promise.all([describe?.(), this.hasRoom()]);
      if (!this.isStopped && !this.calls.stopped.has(label)) await this.sync({ ...request, value, durationMs: 0 });
    });
  }

  /** A run's first write may have to ask whether its namespace has room for steps. */
  private hasRoom(): Promise<void> | undefined {
    return this.host.atStart.mustAsk ? (this.room ??= this.sync(undefined, "room")) : undefined;
  }

  private nextTry(name: string, run: StepFunction, policy: StepPolicy): void {
    const begin = (): void => {
      if (!this.isStopped && !this.isAbandoned(name)) this.background(() => this.tryOnce(name, run, policy));
    };
    const leftMs = (this.waits.get(stepLabel("step", name))?.dueAtMs ?? 0) - this.nowMs;
    if (leftMs <= 0 || !this.waits.has(stepLabel("step", name))) return begin();
    const timer = this.host.system.after(leftMs, () => {
      this.backoffs.delete(timer);
      begin();
    });
    this.backoffs.add(timer);
    this.schedulePoll();
  }

  /** A step that lost a race gets no further try once the handler has ended. One that nobody awaited still has to succeed. */
  private isAbandoned(name: string): boolean {
    return this.ending !== undefined && ("error" in this.ending || this.awaited.has(stepLabel("step", name)));
  }

  private async tryOnce(name: string, run: StepFunction, policy: StepPolicy): Promise<void> {
    if (this.host.atStart.mustAsk) await this.hasRoom();
    this.isHandedBack ||= this.host.isLeaving();
    const label = stepLabel("step", name);
    if (this.isStopped || this.isHandedBack || this.calls.stopped.has(label)) return;
    const own = new StepTry(this.host, policy.timeoutMs);
    this.tries.set(label, own);
    this.renewDeadline();
    if (own.timeoutAtMs > this.coveredUntilMs + limits.workflowDeadlineSlackMs / 2) this.poll();
    this.schedulePoll();
    const running = this.current?.begin(name);
    const ending = await own.run(this.keyOf(name), (context) => this.runInside(name, run, context));
    this.current?.end(running);
    this.tries.delete(label);
    this.renewDeadline();
    if ("value" in ending) return this.sync(this.finishedStep(name, ending.value, own.durationMs));
    // The abort may be what made it fail, so the error says nothing about the step.
    if (this.options.signal.aborted || this.halted !== undefined) return;
    const before = this.waits.get(label);
    const isUnknown = ending.isTimeout || before?.isUnknown === true;
    const { tries, forMs } = afterFailure(policy.retry, before?.tries ?? 0, ending.error, this.host.system.random());
    const { mask = String, output, deliverOnce } = this.options;
    output.write("log", `warn ${label} failed\n`);
    const { error: text } = thrownOutcome(ending.error, output) as { error: string };
    if (forMs === undefined || deliverOnce || this.calls.stopped.has(label)) {
      const value = errorJson(ending.error, mask, { count: Math.max(1, tries), isUnknown });
      this.needRoom(name, Buffer.byteLength(value), 0);
      return this.sync({ name, kind: "failure", value, durationMs: own.durationMs });
    }
    this.waits.set(label, { kind: "retry", name, tries, isUnknown, dueAtMs: this.nowMs + forMs });
    const value = mask(text).slice(0, limits.errorTextMaxBytes).toWellFormed().replaceAll("\0", "");
    await this.sync({ name, kind: "retry", value, durationMs: own.durationMs, forMs, tries, isUnknown });
    this.nextTry(name, run, policy);
  }

  /** How long the steps in flight may still take before they time out. */
  private get longestMs(): number {
    let untilMs = 0;
    for (const { timeoutAtMs } of this.tries.values()) untilMs = Math.max(untilMs, timeoutAtMs);
    return Math.max(0, Math.ceil(untilMs - this.nowMs));
  }

  private renewDeadline(): void {
    const stepsMs = this.longestMs + limits.overrunMaxMs + limits.workflowDeadlineSlackMs / 2;
    this.host.renew(this.tries.size === 0 ? this.job.timeoutMs : stepsMs);
  }

  /** Sends a write, and takes in the outcomes that come back. */
  private async sync(record: FinishedStep | WaitRequest | undefined, purpose?: "room"): Promise<void> {
    const timeoutMs = Math.max(this.longestMs, this.job.timeoutMs);
    this.coveredUntilMs = Math.max(this.coveredUntilMs, this.nowMs + timeoutMs);
    if (record?.kind === "step" || record?.kind === "failure") this.sent.set(stepLabel("step", record.name), record.value);
    const write = record && {
      ...record,
      after: this.calls.made.get(stepLabel(record.kind === "retry" ? "step" : record.kind, record.name))?.after,
    };
    const sync = { seen: this.stored.size, timeoutMs, ...(this.stopsOnFailure && { stopsOnFailure: true }) };
    const verdict = await this.host.store(write, purpose === "room" ? undefined : sync);
    if (verdict !== undefined && "code" in verdict) this.refused(verdict);
    if (verdict !== undefined) this.hear(verdict);
    this.schedulePoll();
  }

  private hear({ from, count, outcomes, isCancelled = false }: WorkflowNews): void {
    this.isCancelled ||= isCancelled;
    for (const { name, kind, value } of outcomes.slice(this.stored.size - from)) {
      const label = stepLabel(kind, name);
      const outcome = { name, kind, value: value ?? this.sent.get(label) ?? "", position: this.stored.size };
      this.stored.set(label, outcome);
      this.waits.delete(label);
      this.sent.delete(label);
      this.deliver(label, outcome);
    }
    if (this.stored.size < count) this.poll();
  }

  private poll(): void {
    if (!this.isStopped) this.background(() => this.sync(undefined), true);
  }

  private *awaitedWaits(): Generator<OpenWait, void> {
    for (const [label, wait] of this.waits) if (this.awaited.has(label) && this.pending.has(label)) yield wait;
  }

  /** Only the cluster can end a wait, so an attempt that is busy with other things asks it now and then. */
  private schedulePoll(): void {
    if (this.isStopped || (this.tries.size === 0 && this.idling === undefined)) return;
    let inMs = NEVER;
    for (const { kind, dueAtMs } of this.awaitedWaits()) {
      if (kind !== "retry") inMs = Math.min(inMs, kind === "sleep" && dueAtMs > this.nowMs ? dueAtMs - this.nowMs : this.pollMs);
    }
    if (this.polling !== undefined && this.pollAtMs <= this.nowMs + inMs) return;
    this.polling?.cancel();
    this.polling = undefined;
    if (inMs === NEVER) return;
    this.pollAtMs = this.nowMs + inMs;
    this.polling = this.host.system.after(inMs, () => {
      this.polling = undefined;
      this.pollMs = Math.min(2 * this.pollMs, limits.workflowPollMaxMs);
      this.poll();
    });
  }

  protected override noteAwaited(label: string): void {
    super.noteAwaited(label);
    if (!this.waits.has(label)) return;
    this.noteActivity();
    this.schedulePoll();
    this.checkSoon();
  }

  private noteActivity(): void {
    this.isQuiet = false;
    this.stopIdling();
  }

  private stopIdling(): void {
    this.idling?.cancel();
    this.idling = undefined;
    this.hasIdled = false;
  }

  protected whenIdle(): void {
    const { ending, options } = this;
    if (this.isOver) {
      // The `around` hook has returned.
      this.ending = undefined;
      return ending && this.settle(this.halted ?? ending);
    }
    if (options.signal.aborted) this.halted ??= { error: options.signal.reason };
    if (this.halted !== undefined) return this.close(this.halted);
    if (this.isCancelled) return this.suspend("the run was cancelled");
    if (ending !== undefined) return this.finish(ending);
    if (this.isHandedBack) return this.suspend("its worker is stopping", 0);
    if (this.stopping !== undefined && this.stored.has(this.stopping)) return this.endStop(this.stopping);
    const waits = [...this.awaitedWaits()];
    const [first] = waits;
    if (first === undefined) return this.failIfStuck();
    const mayBeBusy = this.isQuiet || this.wasQuiet || !waits.some((wait) => this.calls.promises.get(waitLabel(wait))?.hasWaiter);
    if (mayBeBusy && !this.hasIdled) return this.idle(limits.workflowIdleMs);
    this.ticket = this.host.system.random().toString(36).slice(2);
    this.suspend(`waits for ${waitLabel(first)}`);
  }

  private endStop(label: string): void {
    this.stopping = undefined;
    this.calls.reportLateSuccesses(this.options.advise);
    this.given = Math.max(this.given, this.calls.reach);
    this.deliver(label, this.stored.get(label) as NumberedStep);
  }

  private failIfStuck(): void {
    const label = [...this.calls.stopped.keys()].findLast((each) => this.awaited.has(each));
    if (label === undefined) return;
    if (!this.hasIdled) return this.idle(limits.workflowStuckMs);
    const advice = "use the outcomes of stopWork, and keep I/O in steps";
    this.guarded(() => this.giveUp(`the handler seems to await a stopped call, such as ${label}; ${advice}`));
  }

  /** The wait may just have lost a race, while the handler is busy outside a step. */
  private idle(forMs: number): void {
    const over = (): void => {
      this.hasIdled = true;
      this.checkSoon();
    };
    this.idling ??= this.host.simulation?.idle(over) ?? this.host.system.after(forMs, over);
    this.host.renew(this.job.timeoutMs + forMs);
    this.schedulePoll();
  }

  private finish(ending: HandlerEnd): void {
    if ("error" in ending) return this.close(ending);
    const forgotten = [...this.pending.keys()].filter((label) => !this.awaited.has(label));
    const step = forgotten.find((label) => label.startsWith("step"));
    if (step !== undefined) return this.suspend(`waits for ${step}`, this.isHandedBack ? 0 : undefined);
    this.warning ??= this.leftBehind();
    const { unawaitedError } = this;
    this.hasThrown = unawaitedError !== undefined;
    this.close(unawaitedError ?? ending);
  }

  private leftBehind(): string | undefined {
    const unread = this.calls.unfinished(this.pending.keys(), this.awaited, this.given) ?? this.calls.unread(this.awaited, this.given);
    const advice = "to choose between signals, or a signal and a deadline, use one waitFor with `on` and `timeout`";
    if (unread?.endsWith("arrived, but was never read")) this.options.output.write("log", `warn ${unread}; ${advice}\n`);
    return unread;
  }

  private suspend(reason: string, forMs?: number): void {
    const unasked = [...this.waits].filter(([label, { kind }]) => kind === "retry" && !this.used.has(label));
    if (unasked.length >= limits.workflowUnaskedRetriesMax && this.backoffs.size > 0) {
      const problem = `${unasked.length} steps that failed, such as ${unasked[0]?.[0]}, weren't called again`;
      return this.guarded(() => this.giveUp(`${problem}; names must be the same in every attempt`));
    }
    const mismatch = this.ticket === undefined ? undefined : this.calls.mismatch();
    if (mismatch !== undefined) this.options.output.write("log", `warn ${mismatch}\n`);
    const note = mismatch?.slice(0, limits.errorTextMaxBytes).toWellFormed();
    const snooze = { seen: this.stored.size, forMs, note, ticket: this.ticket, progress: this.options.lastProgress?.() };
    this.suspension = { ok: false, error: reason, snooze };
    this.close({ value: undefined });
  }

  private close(ending: HandlerEnd): void {
    const isFinal = "error" in ending && !this.isCancelled && !this.options.signal.aborted && this.refusal === undefined;
    if (isFinal && this.hasOnFailure && !this.stopsOnFailure) this.calls.reportChildrenBesideHook(this.options.advise);
    this.isOver = true;
    this.ending = undefined;
    for (const timer of [this.polling, this.idling, ...this.backoffs]) timer?.cancel();
    this.settle(ending);
  }

  /** The handler was busy outside a step when its run was suspended. Left alone, the run would sleep until the loser of its race ends. */
  private reportStray(): void {
    if (this.ticket === undefined || this.suspension === undefined) return;
    void this.host.store({ kind: "stray", name: this.options.executionId, value: this.ticket, durationMs: 0 });
    this.ticket = undefined;
  }
}
