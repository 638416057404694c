// What one attempt knows of its run's step log, and how it learns more (H39). It sends the attempt's writes, takes in the outcomes that
// come back, polls for those of open waits, and keeps the attempt's deadline ahead of its steps. workflow-steps.ts adds the calls.

import { OLDEST_SERVED_RELEASE } from "../base/state-versions.ts";
import { stepLabel, type FinishedStep, type LastAttempt } from "../definition/steps.ts";
import {
  PROMOTION,
  waitLabel,
  type WaitAtStart,
  type WaitRequest,
  type WorkflowAtStart,
  type WorkflowNews,
} from "../definition/workflows.ts";
import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import type { StepHost } from "./host.ts";
import { promisesSettled, StepRuntime, type HandlerEnd, type NumberedStep, type StepOptions } from "./step-runtime.ts";
import { StepTry } from "./step-try.ts";
import { CallHistory, isWorkLabel } from "./call-history.ts";

/** `dueAtMs` is on the worker's monotonic clock. */
export type KnownWait = Omit<WaitAtStart, "inMs"> & { readonly dueAtMs: number };

export const NEVER = Number.POSITIVE_INFINITY;

/** Stands in for the job's policies until the cluster has sent them. No step begins before that. */
const UNKNOWN_JOB: WorkflowAtStart = {
  retry: { maxAttempts: 1, backoff: "fixed", initialMs: 0, maxMs: 0, multiplier: 1, jitter: 0 },
  timeoutMs: limits.timeoutMaxMs,
  waits: [],
};
const SERVER_TOO_OLD = `steps need a server with Pawl ${OLDEST_SERVED_RELEASE} or later; upgrade the members first`;

export abstract class WorkflowLink extends StepRuntime {
  protected readonly host: StepHost;
  protected job: WorkflowAtStart = UNKNOWN_JOB;
  private hasAskedToPromote = false;
  private lastAttempt: LastAttempt | undefined;
  protected readonly held = new HeldCalls();
  /** What the cluster has said about the descendants since the handler's last call or outcome. */
  protected family: "asked" | "at_work" | "at_rest" | undefined;
  /** All keyed by label: the open waits, the calls that have no outcome yet, and the values that this attempt has sent. */
  protected readonly waits = new Map<string, KnownWait>();
  protected readonly pending = new Map<string, (outcome: NumberedStep) => void>();
  private readonly sent = new Map<string, string>();
  protected readonly tries = new Map<string, StepTry>();
  protected readonly calls: CallHistory;
  protected stopsOnFailure = false;
  private room: Promise<void> | undefined;
  /** Steps that end by this time are within the deadline that the cluster has for the attempt. */
  protected coveredUntilMs = 0;
  protected pollMs: number = limits.workflowPollFirstMs;
  protected polling: Timer | undefined;
  private pollAtMs = NEVER;
  protected idling: Timer | undefined;
  protected hasIdled = false;
  protected isCancelled = false;
  protected isOver = false;

  /** Gives the handler an outcome that it has asked for. */
  protected abstract deliver(label: string, outcome: NumberedStep): void;

  constructor(options: StepOptions, settle: (ending: HandlerEnd) => void, hasEnded: boolean) {
    super(options, settle, hasEnded);
    this.host = options.host;
    this.lastAttempt = options.lastAttempt;
    const workflow = this.host.atStart?.workflow;
    const waits = workflow?.waits ?? [];
    for (const { inMs = NEVER, ...wait } of waits) this.waits.set(waitLabel(wait), { ...wait, dueAtMs: this.nowMs + inMs });
    this.count += waits.length;
    this.calls = new CallHistory(this.stored, this.waits);
    if (workflow !== undefined) this.adopt(workflow);
    options.signal.addEventListener("abort", () => {
      for (const each of this.tries.values()) each.abort(options.signal.reason);
      this.checkSoon();
    });
  }

  /** Whether an error would be final: in a step, its own. Elsewhere, a step's failure that the handler has got counts too. */
  get isLastAttempt(): boolean {
    const own = this.enclosingStep === undefined ? undefined : this.tries.get(stepLabel("step", this.enclosingStep));
    return own?.isLast ?? (this.lastAttempt !== undefined || this.faults.size > 0);
  }

  private adopt(workflow: WorkflowAtStart | undefined): void {
    if (workflow?.failures === undefined) return void (this.halted ??= { error: new Error(SERVER_TOO_OLD) });
    const { retry, timeoutMs, failures, mustReplay } = workflow;
    this.job = workflow;
    this.coveredUntilMs = this.nowMs + timeoutMs;
    if (retry.maxAttempts > 1 && !this.options.deliverOnce) {
      this.lastAttempt = failures + 1 >= retry.maxAttempts ? "unless_step" : undefined;
    }
    this.held.unasked = new Set(mustReplay === true ? this.calls.unaskedWork() : []);
  }

  protected promote(): void {
    if (this.held.unasked !== undefined || this.hasAskedToPromote) return;
    this.hasAskedToPromote = true;
    this.background(async () => {
      const verdict = await this.host.store(PROMOTION, { seen: this.stored.size });
      if (verdict !== undefined && "code" in verdict) this.refused(verdict);
      this.adopt(verdict?.workflow);
      if (verdict !== undefined) this.hear(verdict);
      this.renewDeadline();
      this.held.release(false);
    });
  }

  protected get nowMs(): number {
    return this.host.system.monotonicMs();
  }

  protected get isStopped(): boolean {
    return this.isOver || this.isCancelled || this.halted !== undefined || this.options.signal.aborted;
  }

  protected background(work: () => Promise<void>, isPoll = false): void {
    if (!isPoll) this.stopIdling();
    const flight = this.host.simulation?.supervise(work) ?? work();
    void this.track(flight.catch((error: unknown) => void (this.halted ??= { error })));
  }

  /** A run's first write may have to ask whether its namespace has room for steps. */
  protected hasRoom(): Promise<void> | undefined {
    return this.host.atStart?.mustAsk === true ? (this.room ??= this.sync(undefined, "room")) : undefined;
  }

  /** How long the steps in flight may still take before they time out. */
  private get longestMs(): number {
    let untilMs = 0;
    for (const { timeoutAtMs } of this.tries.values()) untilMs = Math.max(untilMs, timeoutAtMs);
    return Math.max(0, Math.ceil(untilMs - this.nowMs));
  }

  protected renewDeadline(): void {
    const stepsMs = this.longestMs + limits.overrunMaxMs + limits.workflowDeadlineSlackMs / 2;
    this.renew(this.tries.size === 0 ? this.job.timeoutMs : stepsMs);
  }

  protected renew(timeoutMs: number): void {
    if (this.job !== UNKNOWN_JOB) this.host.renew(timeoutMs);
  }

  /** Sends a write, and takes in the outcomes that come back. */
  protected async sync(record: FinishedStep | WaitRequest | undefined, purpose?: "room" | "family"): Promise<void> {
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
    if ((record?.kind === "step" || record?.kind === "failure") && this.lastAttempt === "unless_step") this.lastAttempt = undefined;
    if (purpose === "family" && this.family === "asked") this.family = verdict && (verdict.isFamilyAtWork === true ? "at_work" : "at_rest");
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

  protected poll(): void {
    if (!this.isStopped) this.background(() => this.sync(undefined), true);
  }

  protected *awaitedWaits(): Generator<KnownWait, void> {
    for (const [label, wait] of this.waits) {
      // A held call waits for all other work, whether or not the handler does.
      if (this.pending.has(label) && (this.awaited.has(label) || (this.held.size > 0 && isWorkLabel(label)))) yield wait;
    }
  }

  /** Only the cluster can end a wait, so an attempt that is busy with other things asks it now and then. */
  protected schedulePoll(): void {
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

  protected stopIdling(): void {
    this.idling?.cancel();
    this.idling = undefined;
    this.hasIdled = false;
  }
}

// Decides which calls of a workflow have to wait before they begin (H39g, H39h). It knows nothing of the cluster or the clock.
// - A reaction is a step or child that the handler calls because it got a failure. It waits for the run's other work.
// - After an error outside a step, every call waits until the handler has asked for all earlier work again.

type HeldCall = { readonly begin: () => void; readonly isReaction: boolean };

class HeldCalls {
  /** The earlier work that the handler has yet to ask for. Undefined until the run is known to be a workflow. */
  unasked: Set<string> | undefined;
  private readonly held = new Map<string, HeldCall>();
  /** The waits that were called in reaction. What follows one is a reaction too. */
  private readonly pauses = new Set<string>();
  private isReacting = false;
  private isUnanswered = false;
  private turn = 0;

  get size(): number {
    return this.held.size;
  }

  has(label: string): boolean {
    return this.held.has(label);
  }

  clear(): void {
    this.held.clear();
  }

  /** Outcomes arrive one at a time, so whatever is called before the next one follows from this one. */
  noteOutcome(label: string): void {
    const turn = ++this.turn;
    this.isReacting = this.pauses.has(label);
    // A `catch` may do other things before its first call.
    if (this.isUnanswered) void promisesSettled().then(() => (this.isReacting ||= this.isUnanswered && turn === this.turn));
  }

  noteFailure(): void {
    this.isReacting = this.isUnanswered = true;
  }

  /** Without `begin`, the call has its outcome. With `hasBegun`, an earlier attempt has let it go. */
  add(label: string, begin: (() => void) | undefined, hasBegun: boolean): void {
    const isWork = isWorkLabel(label);
    if (this.isReacting && !isWork) this.pauses.add(label);
    if (this.isReacting) this.isUnanswered = false;
    this.unasked?.delete(label);
    const isReaction = this.isReacting && isWork && !hasBegun;
    if (begin !== undefined) this.held.set(label, { begin, isReaction });
    this.release(false);
  }

  /** Begins the calls that are free to, in their order. */
  release(withReactions: boolean): void {
    if (this.unasked?.size !== 0) return;
    for (const [label, { begin, isReaction }] of this.held) {
      if (isReaction && !withReactions) continue;
      this.held.delete(label);
      begin();
    }
  }
}
