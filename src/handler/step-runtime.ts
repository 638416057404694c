// The bookkeeping of one attempt's steps (H30): names, limits, values, and replay in stored order.
// A suspended handler waits for a promise that never settles. Unlike an exception, this can't be intercepted by a `catch` block. The
// handler is eventually garbage collected.

import { AsyncLocalStorage } from "node:async_hooks";
import { nextTick as currentNextTick } from "node:process";
import { durationMsOf } from "../base/duration.ts";
import { markingLosses, parseMarked } from "../base/lost-values.ts";
import { orElse } from "../base/values.ts";
import {
  stepLabel,
  stepNameProblem,
  stepSizeProblem,
  type FinishedStep,
  type LastAttempt,
  type Snooze,
  type StoredStep,
} from "../definition/steps.ts";
import { limits } from "../limits.ts";
import { GiveUp } from "./errors.ts";
import type { OutputSink, RunningStep, RunOutcome, StepDisplay, StepHost } from "./host.ts";
import { stepErrorOf } from "./step-errors.ts";
import { thrownText } from "./thrown.ts";
import type { HeardStop } from "./stops.ts";
import type { Timer } from "../system.ts";

export type Unfinished = Extract<RunOutcome, { ok: false }>;
export type HandlerEnd = { readonly value: unknown } | { readonly error: unknown };
export type NumberedStep = StoredStep & { readonly position: number };
/** The step that an error came from. */
export type Fault = { readonly name: string };

export type StepOptions = {
  readonly host: StepHost;
  readonly executionId: string;
  readonly attempt: number;
  readonly deliverOnce: boolean;
  readonly lastAttempt?: LastAttempt | undefined;
  readonly signal: AbortSignal;
  readonly handlerStop?: HeardStop | undefined;
  readonly output: OutputSink;
  readonly advise?: ((message: string) => void) | undefined;
  readonly mask?: ((text: string) => string) | undefined;
  /** As JSON. */
  readonly lastProgress?: () => string | undefined;
};

const CAUSES_MAX = 20;
const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;
/** Captured now, because Jest's fake timers replace it. */
const nextTick = currentNextTick;
export const ignore = (): void => undefined;

/**
 * Tracks which step the current code is running in. It is created on first use, because AsyncLocalStorage slows down every promise on older
 * versions of Node.js.
 */
let enclosing: AsyncLocalStorage<{ owner: StepRuntime | undefined; readonly name: string }> | undefined;

export abstract class StepRuntime {
  suspension: Unfinished | undefined;
  refusal: Unfinished | undefined;
  /** Marks the run if it completes. */
  warning: string | undefined;
  readonly current: CurrentStep | undefined;
  protected readonly options: StepOptions;
  protected readonly settle: (ending: HandlerEnd) => void;
  /** All keyed by `stepLabel`: what the log holds, what the handler has called and awaited, and the calls that were rejected. */
  protected readonly stored = new Map<string, NumberedStep>();
  readonly used = new Set<string>();
  protected readonly awaited = new Set<string>();
  protected readonly rejections = new Map<string, { readonly error: unknown }>();
  protected readonly faults = new Map<unknown, Fault>();
  /** Callbacks that resume the steps waiting to be replayed, keyed by each step's position in the stored order. */
  private readonly replays = new Map<number, () => void>();
  private lastReplay = Promise.resolve();
  protected count = 0;
  private bytes = 0;
  private inFlight = 0;
  /** Once this is set, no step starts, and the attempt fails whatever the handler does. */
  protected halted: { readonly error: unknown } | undefined;
  protected ending: HandlerEnd | undefined;
  protected hasEnded: boolean;
  private isCheckQueued = false;

  constructor(options: StepOptions, settle: (ending: HandlerEnd) => void, hasEnded: boolean) {
    this.options = options;
    this.settle = settle;
    this.hasEnded = hasEnded;
    this.current = options.host.display && new CurrentStep(options.host.display);
    for (const step of options.host.atStart?.stored ?? []) {
      this.stored.set(stepLabel(step.kind, step.name), { ...step, position: this.count++ });
      if (step.kind === "step" || step.kind === "failure") this.bytes += Buffer.byteLength(step.value);
    }
  }

  /** Called when no step is in flight and the handler has had a chance to start another. */
  protected abstract whenIdle(): void;

  end(ending: HandlerEnd): void {
    this.ending = ending;
    this.hasEnded = true;
    this.checkSoon();
  }

  /** Finds the step that `thrown` came from, even if the handler has wrapped its error. */
  faultOf(thrown: unknown): Fault | undefined {
    const pending = [thrown];
    for (const error of pending) {
      if (this.faults.has(error)) return this.faults.get(error);
      const inner = orElse(() => [(error as Error).cause, ...((error as AggregateError).errors ?? [])], []);
      pending.push(...inner.filter((each) => each !== undefined).slice(0, CAUSES_MAX - pending.length));
    }
    return undefined;
  }

  protected get unawaitedError(): { readonly error: unknown } | undefined {
    return [...this.rejections].find(([label]) => !this.awaited.has(label))?.[1];
  }

  /** Validates a call, and returns what the log holds for it, if anything. */
  protected claim(kind: StoredStep["kind"], name: string, isCounted = false): NumberedStep | undefined {
    this.needRunning();
    const badName = stepNameProblem(name);
    if (badName !== undefined) this.giveUp(`${stepLabel(kind, thrownText(name).replaceAll(/[\p{Cc}\uFEFF]/gu, "?"))}: ${badName}`);
    const label = stepLabel(kind, name);
    const outer = enclosing?.getStore();
    if (outer?.owner === this) this.giveUp(`${label} is inside step "${outer.name}", but steps can't be nested; move it out`);
    const isRepeated = this.used.has(label);
    this.used.add(label);
    if (isRepeated) this.giveUp(`${label} is used twice in one attempt; ${this.renamingAdvice(label)}`);
    const stored = this.stored.get(label);
    if (stored === undefined && !isCounted) this.needRoom(name, 0, this.count++);
    return stored;
  }

  private renamingAdvice(label: string): string {
    if (!this.rejections.has(label)) return "in a loop, add the item's id or index to the name";
    return "it has just failed, and another name would change its key. To try it more often, give it a `retry` option";
  }

  /** Resolves when it is this outcome's turn. Outcomes return in the order they were stored, so a race always has the same winner. */
  protected async inOrder({ position }: NumberedStep): Promise<void> {
    this.lastReplay = this.lastReplay.then(promisesSettled).then(() => {
      const first = Math.min(...this.replays.keys());
      this.replays.get(first)?.();
      this.replays.delete(first);
    });
    await new Promise<void>((resolve) => this.replays.set(position, resolve));
  }

  /** Returns a stored value, or throws a stored failure. */
  protected valueOf({ name, kind, value }: StoredStep): unknown {
    const parsed: unknown =
      value === ""
        ? undefined
        : this.orGiveUp(`${stepLabel(kind, name)}: its stored value isn't JSON`, () => parseMarked(value, stepLabel(kind, name)));
    if (kind !== "failure") return parsed;
    const error = stepErrorOf(name, parsed);
    this.faults.set(error, { name });
    throw error;
  }

  /** The name of the step whose function has led to the current code. */
  protected get enclosingStep(): string | undefined {
    const scope = enclosing?.getStore();
    return scope?.owner === this ? scope.name : undefined;
  }

  protected keyOf(name: string): string {
    return `${this.options.host.atStart?.key ?? this.options.executionId}:${encodeURIComponent(name)}`;
  }

  protected async runInside<Context>(name: string, run: (context: Context) => unknown, context: Context): Promise<unknown> {
    const scope = { owner: this as StepRuntime | undefined, name };
    try {
      return await (enclosing ??= new AsyncLocalStorage()).run(scope, run, context);
    } finally {
      // Mark the step as finished. A socket or timer that it created keeps this scope alive, which could make later steps look nested.
      scope.owner = undefined;
    }
  }

  protected needFunction(name: string, run: unknown): void {
    if (typeof run !== "function") this.giveUp(`step "${name}": expected a function, like step("${name}", () => work())`);
  }

  protected finishedStep(name: string, result: unknown, durationMs: number): FinishedStep {
    const value = this.orGiveUp(
      `step "${name}" returned a value that JSON can't hold`,
      () => JSON.stringify(result, markingLosses()) ?? "",
    );
    this.needRoom(name, Buffer.byteLength(value), 0);
    return { name, kind: "step", value, durationMs };
  }

  protected refused({ message }: { readonly message: string }): never {
    this.refusal ??= { ok: false, error: message };
    this.halted ??= { error: new Error(message) };
    throw this.halted.error;
  }

  protected async track<T>(work: Promise<T>): Promise<T> {
    this.inFlight++;
    try {
      return await work;
    } finally {
      if (--this.inFlight === 0) this.checkSoon();
    }
  }

  protected checkSoon(): void {
    if (this.isCheckQueued) return;
    this.isCheckQueued = true;
    void promisesSettled().then(() => {
      this.isCheckQueued = false;
      if (this.inFlight === 0) this.whenIdle();
    });
  }

  protected needRunning(): void {
    const { signal } = this.options;
    if (signal.aborted) this.halted ??= { error: signal.reason };
    if (this.halted !== undefined) throw this.halted.error;
  }

  protected needRoom(name: string, valueBytes: number, count: number): void {
    const problem = stepSizeProblem(name, valueBytes, count, this.bytes);
    if (problem !== undefined) this.giveUp(problem);
    this.bytes += valueBytes;
  }

  protected orGiveUp<T>(what: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      return this.giveUp(`${what}: ${thrownText(error)}`);
    }
  }

  protected giveUp(problem: string): never {
    this.halted ??= { error: new GiveUp(problem) };
    throw this.halted.error;
  }
}

/** Resolves once the microtask queue is empty. It needs no timer, so it works while a test's clock stands still. */
export async function promisesSettled(): Promise<void> {
  await Promise.resolve();
  await new Promise((resolve) => nextTick(resolve));
}

export function wakeOf(until: unknown, field = "until"): Pick<Snooze, "forMs" | "untilMs"> {
  if (until instanceof Date || (typeof until === "string" && INSTANT.test(until))) {
    const untilMs = new Date(until).getTime();
    if (Number.isNaN(untilMs)) throw new TypeError("the date is invalid");
    return { untilMs };
  }
  // Treat a negative number as 0, since the caller may have computed the time left until a deadline that has passed.
  const forMs = durationMsOf(typeof until === "number" ? Math.max(0, until) : (until as string), field);
  if (forMs > limits.sleepMaxMs) throw new RangeError("must end within a year");
  return { forMs };
}

// Tells the host which step an attempt is in: the oldest in flight, once it has taken a while. All steps of an attempt share one timer, and
// a quick step causes no report.

class CurrentStep {
  private readonly display: StepDisplay;
  /** Oldest first. */
  private readonly running = new Set<RunningStep>();
  private shown: RunningStep | undefined;
  private timer: Timer | undefined;

  constructor(display: StepDisplay) {
    this.display = display;
  }

  begin(name: string): RunningStep {
    const step = { name, sinceMs: this.display.system.monotonicMs() };
    this.running.add(step);
    if (this.timer === undefined && this.shown === undefined) this.update();
    return step;
  }

  end(step: RunningStep | undefined): void {
    if (step !== undefined && this.running.delete(step) && step === this.shown) this.update();
  }

  /** The cluster forgets the step when its attempt ends. */
  close(): void {
    this.timer?.cancel();
    this.running.clear();
  }

  private update(): void {
    const { system, show } = this.display;
    const [oldest] = this.running;
    const waitMs = oldest === undefined ? 0 : oldest.sinceMs + limits.stepShownAfterMs - system.monotonicMs();
    this.timer = waitMs > 0 ? system.after(Math.ceil(waitMs), () => this.update()) : undefined;
    const slow = waitMs > 0 ? undefined : oldest;
    if (slow !== this.shown) show((this.shown = slow));
  }
}
