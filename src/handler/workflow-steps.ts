// Runs the steps and waits of one attempt (H39). The handler only ever sees outcomes that are in the step log, in the log's order.
// - The run of a job becomes a workflow at its first call. Nothing begins until the cluster has answered that.
// - A call first asks for its outcome. If the log has none, the work that leads to one starts in the background.
// - A cancellation or a broken rule throws nothing. The handler's calls just never return, so no `catch` can swallow it.
// - The attempt ends once no step is in flight, and the handler has ended or awaits an open wait.

import { bindContext, captureContext, type InContext } from "../base/async-context.ts";
import { stepLabel, type StoredStep } from "../definition/steps.ts";
import { waitLabel, type CallOutcome, type SignalOutcome, type StoppedCall, type WaitRequest } from "../definition/workflows.ts";
import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import { CallPromise, listed } from "./call-history.ts";
import { errorJson } from "./step-errors.ts";
import { afterFailure, knownOptions, policyOf, StepTry, type StepPolicy } from "./step-try.ts";
import { ignore, wakeOf, type HandlerEnd, type NumberedStep } from "./step-runtime.ts";
import { thrownOutcome, thrownText } from "./thrown.ts";
import { NEVER, WorkflowLink } from "./workflow-link.ts";
import type { WaitOptions, WorkflowStepContext, WorkflowStepOptions } from "./workflow-types.ts";
import { lostValue } from "../base/lost-values.ts";
import { lostKindIn } from "./values.ts";

type Opening = Omit<WaitRequest, "value" | "durationMs">;
/** `describe` returns the child as JSON, with the API's fields. It is called only if the run has no such child yet. */
export type ChildRequest = {
  readonly wantsResult: boolean;
  readonly deadline: unknown;
  readonly describe: () => Promise<string>;
  readonly errorOf: (outcome: CallOutcome) => Error;
};
type StepFunction = (step: WorkflowStepContext) => unknown;
/** Each try begins in the async context of the call, although another call or a timer may be what lets it begin. */
type StepCall = { readonly name: string; readonly run: StepFunction; readonly policy: StepPolicy; readonly inCaller: InContext };

export class WorkflowSteps extends WorkflowLink {
  /** The label of the stop that is under way. Until it returns, every other call is stopped as well. */
  private stopping: string | undefined;
  private readonly backoffs = new Set<Timer>();
  /** The position after the newest outcome that the handler got before it ended. */
  private given = 0;
  /** The handler has made no call since its last outcome, or since an earlier one. So it may be busy outside a step. */
  private isQuiet = false;
  private wasQuiet = false;
  /** The handler has made a call that a stop keeps from ever returning. */
  private isBlocked = false;
  private isHandedBack = false;
  /** Set once the run is suspended on its waits. It lets this attempt fail the run afterward. */
  private ticket: string | undefined;

  /** Calls the function of a declared workflow. */
  async run(handler: () => unknown, stopsOnFailure = false): Promise<unknown> {
    this.stopsOnFailure = stopsOnFailure;
    try {
      return await handler();
    } catch (error) {
      // The run's earlier writes may come from code without the option.
      if (stopsOnFailure) this.poll();
      throw error;
    }
  }

  /** Called when the handler has returned or thrown, even after its attempt has ended. */
  noteReturn(): void {
    this.reportStray();
  }

  step(name: string, run: StepFunction, options?: WorkflowStepOptions, more: readonly unknown[] = []): Promise<unknown> {
    const inCaller = captureContext();
    return this.ask("step", name, (label) => {
      this.needFunction(name, run);
      const policy = this.orGiveUp(label, () => {
        if (more.some((each) => each !== undefined)) throw new TypeError("put all options into the third argument");
        return policyOf(this.job, options);
      });
      this.nextTry({ name, run, policy, inCaller });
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
    const child = bindContext(describe);
    const begin = (label: string): void => {
      const when = deadline === undefined ? {} : this.orGiveUp(label, () => wakeOf(deadline, "deadline"));
      this.open({ kind: "call", name, ...when }, () => child().catch((error: unknown) => this.giveUp(`${label}: ${thrownText(error)}`)));
    };
    return this.ask("call", name, begin, (stored) => {
      const outcome = this.read(stored) as CallOutcome;
      const { status, result = "", result_omitted: omitted } = outcome;
      if (status !== "completed") {
        const error = errorOf(outcome);
        this.faults.set(error, { name });
        throw error;
      }
      if (!wantsResult) return undefined;
      // Many parents never look at such a result, like the response that a child's last call has returned.
      const lost = omitted && lostKindIn(omitted);
      if (lost) return lostValue(lost, `the result of call "${name}"`);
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
      this.held.clear();
    }
    return this.ask(
      "sleep",
      name,
      () => this.open({ kind: "sleep", name, stops }),
      () => calls.outcomes(),
    );
  }

  private watched(label: string, work: () => Promise<unknown>): Promise<unknown> {
    const promise = new CallPromise((resolve, reject) => void work().then(resolve, reject));
    void promise.observe(undefined, (error) => this.rejections.set(label, { error }));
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
          this.isBlocked ||= this.isStopped;
          if (this.isStopped || this.hasEnded) return this.reportStray();
          const stored = this.claim(kind, name, this.waits.has(label));
          this.calls.made.set(label, { kind, name, after: this.given });
          if (this.calls.stopped.has(label)) return this.held.add(label, undefined, true);
          if ((this.stopping ?? label) !== label) return this.calls.stop([{ kind, name }]);
          this.pending.set(label, resolve);
          this.promote();
          if (stored !== undefined) this.deliver(label, stored);
          this.held.add(label, stored === undefined ? () => this.beginIfOpen(label, begin) : undefined, this.waits.has(label));
        });
        // Otherwise the enclosing step would hang until its timeout.
        if (this.enclosingStep !== undefined) reject(this.halted?.error ?? new Error("steps can't be nested"));
      });
      try {
        return read(outcome);
      } catch (error) {
        this.held.noteFailure();
        if (this.halted === undefined) throw error;
        this.checkSoon();
        return new Promise(ignore);
      }
    });
  }

  private readonly read = (outcome: StoredStep): unknown => this.valueOf(outcome);

  /** A wait from an earlier attempt may have ended while it was held. */
  private beginIfOpen(label: string, begin: (label: string) => void): void {
    if (!this.stored.has(label)) this.guarded(() => begin(label));
  }

  /** Whatever throws here has halted the attempt. */
  private guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.halted ??= { error };
    }
    this.checkSoon();
  }

  protected deliver(label: string, outcome: NumberedStep): void {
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
      this.family = undefined;
      this.held.noteOutcome(label);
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

  private nextTry(call: StepCall, minMs = 0): void {
    const { name, inCaller } = call;
    const begin = (): void => {
      if (!this.isStopped && !this.isAbandoned(name)) inCaller(() => this.background(() => this.tryOnce(call)));
    };
    const leftMs = Math.max(minMs, (this.waits.get(stepLabel("step", name))?.dueAtMs ?? 0) - this.nowMs);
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
    const label = stepLabel("step", name);
    return this.ending !== undefined && this.waits.has(label) && ("error" in this.ending || this.awaited.has(label));
  }

  private async tryOnce(call: StepCall): Promise<void> {
    const { name, run, policy } = call;
    if (this.host.atStart?.mustAsk === true) await this.hasRoom();
    this.isHandedBack ||= this.host.isLeaving();
    const label = stepLabel("step", name);
    if (this.isStopped || this.isHandedBack || this.calls.stopped.has(label)) return;
    const before = this.waits.get(label);
    const { retry } = policy;
    const own = new StepTry(this.host, policy.timeoutMs, this.options.deliverOnce || (before?.tries ?? 0) + 1 >= retry.maxAttempts);
    this.tries.set(label, own);
    this.renewDeadline();
    if (own.timeoutAtMs > this.coveredUntilMs + limits.workflowDeadlineSlackMs / 2) this.poll();
    this.schedulePoll();
    const running = this.current?.begin(name);
    const ending = await own.run(this.keyOf(name), (context) => this.runInside(name, run, context), this.options.handlerStop);
    this.current?.end(running);
    this.tries.delete(label);
    this.renewDeadline();
    if ("value" in ending) return this.sync(this.finishedStep(name, ending.value, own.durationMs));
    // The abort may be what made it fail, so the error says nothing about the step.
    if (this.options.signal.aborted || this.halted !== undefined) return;
    const isUnknown = ending.isTimeout || before?.isUnknown === true;
    const { tries, forMs } = afterFailure(retry, before?.tries ?? 0, ending.error, this.host.system.random());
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
    this.nextTry(call, tries + 1 >= retry.maxAttempts ? limits.lastTryDelayMinMs : 0);
  }

  private noteAwaited(label: string): void {
    this.awaited.add(label);
    // The handler may get to a failure long after it came.
    if (this.rejections.has(label)) this.held.noteFailure();
    if (!this.waits.has(label)) return;
    this.noteActivity();
    this.schedulePoll();
    this.checkSoon();
  }

  private noteActivity(): void {
    this.isQuiet = false;
    this.family = undefined;
    this.stopIdling();
  }

  protected whenIdle(): void {
    const { ending, options } = this;
    if (this.isOver) {
      // The `around` hook has returned.
      this.ending = undefined;
      return ending && this.settle(this.halted ?? ending);
    }
    // A handler that is busy outside its steps is waited for like any other, and may still complete (H7).
    const isOnItsOwn = this.pending.size === 0 && !this.isBlocked && !this.isCancelled;
    if (options.signal.aborted && isOnItsOwn && this.halted === undefined && ending === undefined) return;
    if (options.signal.aborted && !(isOnItsOwn && ending && "value" in ending)) this.halted ??= { error: options.signal.reason };
    if (this.halted !== undefined) return this.close(this.halted);
    if (this.isCancelled) return this.suspend("the run was cancelled");
    if (this.held.unasked?.size && (ending === undefined || "value" in ending)) return this.failReplay([...this.held.unasked]);
    if (this.held.size > 0 && this.held.unasked?.size === 0 && this.beginReactions()) return;
    if (ending !== undefined) return this.finish(ending);
    if (this.isHandedBack) return this.suspend("its worker is stopping", 0);
    if (this.stopping !== undefined && this.stored.has(this.stopping)) return this.endStop(this.stopping);
    const waits = [...this.awaitedWaits()];
    const [first] = waits;
    if (first === undefined && this.held.size === 0) return this.failIfStuck();
    const mayBeBusy = this.isQuiet || this.wasQuiet || !waits.some((wait) => this.calls.promises.get(waitLabel(wait))?.hasWaiter);
    if (mayBeBusy && !this.hasIdled) return this.idle(limits.workflowIdleMs);
    this.ticket = this.host.system.random().toString(36).slice(2);
    this.suspend(first === undefined ? "waits for its descendants" : `waits for ${waitLabel(first)}`);
  }

  /** Returns false while the run's other work holds them back. */
  private beginReactions(): boolean {
    const isInBackoff = (label: string): boolean => label.startsWith("step") && !this.held.has(label);
    if ([...this.pending.keys()].some(isInBackoff) || this.family === "at_work") return false;
    if (this.family === undefined && this.calls.hasChildren) {
      this.family = "asked";
      this.background(() => this.sync(undefined, "family"));
    } else this.held.release(true);
    return true;
  }

  /** The handler has taken another way than the attempt that failed, which may have undone the run's work in a `catch`. */
  private failReplay(unasked: readonly string[]): void {
    if (this.ending === undefined && !this.hasIdled) return this.idle(limits.workflowStuckMs);
    const problem = `after an error outside a step, the retry didn't ask for ${listed(unasked)} again`;
    this.guarded(() => this.giveUp(`${problem}, so it can't safely go on; keep whatever can fail in steps`));
  }

  private endStop(label: string): void {
    this.stopping = undefined;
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
    this.renew(this.job.timeoutMs + forMs);
    this.schedulePoll();
  }

  private finish(ending: HandlerEnd): void {
    if ("error" in ending) return this.close(ending);
    const forgotten = [...this.pending.keys()].filter((label) => !this.awaited.has(label));
    const step = forgotten.find((label) => label.startsWith("step"));
    if (step !== undefined) return this.suspend(`waits for ${step}`, this.isHandedBack ? 0 : undefined);
    this.warning ??= this.leftBehind();
    this.close(this.unawaitedError ?? ending);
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
    const rest = this.family === "at_work" && { awaitsRest: true };
    const snooze = { seen: this.stored.size, forMs, note, ticket: this.ticket, progress: this.options.lastProgress?.(), ...rest };
    this.suspension = { ok: false, error: reason, snooze };
    this.close({ value: undefined });
  }

  private close(ending: HandlerEnd): void {
    this.isOver = true;
    this.ending = undefined;
    for (const timer of [this.polling, this.idling, ...this.backoffs]) timer?.cancel();
    // Otherwise a context that is kept would keep the suspended handler alive.
    for (const calls of [this.pending, this.held, this.calls.promises]) calls.clear();
    this.settle(ending);
  }

  /** The handler was busy outside a step when its run was suspended. Left alone, the run would sleep until the loser of its race ends. */
  private reportStray(): void {
    if (this.ticket === undefined || this.suspension === undefined) return;
    void this.host.store({ kind: "stray", name: this.options.executionId, value: this.ticket, durationMs: 0 });
    this.ticket = undefined;
  }
}
