// Implements `step` and `sleep` for one attempt (H30). Everything that runs TypeScript handlers shares this code, and supplies only the
// connection to the cluster.
// - A suspended handler waits for a promise that never settles. Unlike an exception, this can't be intercepted by a `catch` block. The
//   handler is eventually garbage collected.
// - A step's error isn't thrown to the handler until no other step is in flight. By then, parallel branches have run their steps, so if
//   another step starts, the handler must have caught the error. Only then is the failure stored, and only if the step was awaited.

import { AsyncLocalStorage } from "node:async_hooks";
import { nextTick as currentNextTick } from "node:process";
import { durationMsOf } from "../base/duration-option.ts";
import { orElse } from "../base/values.ts";
import { stepNameProblem, stepSizeProblem, type FinishedStep, type Snooze, type StoredStep } from "../definition/steps.ts";
import { limits } from "../limits.ts";
import type { OutputSink, RunOutcome, StepHost } from "./host.ts";
import { thrownOutcome, thrownText } from "./thrown.ts";
import { GiveUp, IS_UNCOUNTED, StepError } from "./errors.ts";
import type { StepContext, StepFunctions } from "./step-types.ts";

export type Unfinished = Extract<RunOutcome, { ok: false }>;
type Ending = { readonly value: unknown } | { readonly error: unknown };
type NumberedStep = StoredStep & { readonly position: number };
type Failure = { readonly name: string; readonly error: unknown; readonly durationMs: number };

export type StepOptions = {
  readonly host: StepHost | undefined;
  readonly executionId: string;
  readonly attempt: number;
  readonly deliverOnce: boolean;
  readonly signal: AbortSignal;
  readonly output: OutputSink;
  readonly mask?: ((text: string) => string) | undefined;
};

const UPGRADE_WAIT_MAX_MS = 90_000;
const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;
/** Captured now, because Jest's fake timers replace it. */
const nextTick = currentNextTick;
const ignore = (): void => undefined;

/**
 * Tracks which step the current code is running in. It is created on first use, because AsyncLocalStorage slows down every promise on older
 * versions of Node.js.
 */
let enclosing: AsyncLocalStorage<{ owner: StepRuntime | undefined; readonly name: string }> | undefined;

/** A thin wrapper that creates the StepRuntime on first use, so that attempts without steps stay cheap. */
export class AttemptSteps {
  private readonly options: () => StepOptions;
  private runtime: StepRuntime | undefined;
  /** Settles the innermost open call of `supervise`. */
  private settle: ((ending: Ending) => void) | undefined;

  constructor(options: () => StepOptions) {
    this.options = options;
  }

  readonly step = ((name, run) => this.started().watchedStep(name, run)) as StepFunctions["step"];
  readonly sleep: StepFunctions["sleep"] = (name, until) => handled(this.started().sleep(name, until));

  /**
   * Calls the handler, and waits for both the handler and its steps. Resolves with undefined if the run is suspended. Calls to `supervise`
   * are nested when the job has an `around` hook.
   */
  readonly supervise = (handler: () => unknown): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const outer = this.settle;
      this.settle = (ending) => {
        this.settle = outer;
        if ("error" in ending) reject(ending.error);
        else resolve(ending.value);
      };
      const own = this.settle;
      const end = (ending: Ending): void => {
        if (this.runtime === undefined) own(ending);
        else if (this.settle === own) this.runtime.end(ending);
      };
      try {
        Promise.resolve(handler()).then(
          (value) => end({ value }),
          (error: unknown) => end({ error }),
        );
      } catch (error) {
        end({ error });
      }
    });

  /** The outcome to report if the run was suspended before its handler finished. Check this after `supervise` resolves. */
  get suspension(): Unfinished | undefined {
    return this.runtime?.suspension;
  }

  /** The outcome of an attempt for which `supervise` has rejected. */
  failure(thrown: unknown): Unfinished {
    if (this.runtime?.refusal !== undefined) return this.runtime.refusal;
    const { output, host, attempt, deliverOnce } = this.options();
    const outcome = thrownOutcome(thrown, output) as Unfinished;
    if (!orElse(() => IS_UNCOUNTED in (thrown as object), false)) return outcome;
    const { error, waitMs = limits.takeGivenBackMs } = outcome;
    if (deliverOnce) return { ok: false, error: `an at-most-once job can't be retried, even with count: false: ${error}`, isFinal: true };
    if (host === undefined) return untilUpgraded(attempt, waitMs);
    return { ok: false, error, snooze: { forMs: Math.min(waitMs, limits.sleepMaxMs) } };
  }

  private started(): StepRuntime {
    return (this.runtime ??= new StepRuntime(this.options(), (ending) => this.settle?.(ending), this.settle === undefined));
  }
}

/** A promise that calls `onAwait` when it is awaited. It must be a subclass, because `await` bypasses a plain promise's `then`. */
class WatchedPromise extends Promise<unknown> {
  static override readonly [Symbol.species] = Promise;
  onAwait: () => void = ignore;

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A, B>(
    onValue?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.onAwait();
    return super.then(onValue, onError);
  }
}

class StepRuntime {
  suspension: Unfinished | undefined;
  refusal: Unfinished | undefined;
  private readonly options: StepOptions;
  private readonly settle: (ending: Ending) => void;
  /** The steps that earlier attempts stored, and the steps that this attempt has called. Both are keyed by `labelOf`. */
  private readonly stored = new Map<string, NumberedStep>();
  private readonly used = new Set<string>();
  /** The steps that the handler has awaited, and the steps whose promises were rejected. Both are keyed by step name. */
  private readonly awaited = new Set<string>();
  private readonly rejections = new Map<string, { readonly error: unknown }>();
  /** Callbacks that resume the steps waiting to be replayed, keyed by each step's position in the stored order. */
  private readonly replays = new Map<number, () => void>();
  private lastReplay = Promise.resolve();
  private count = 0;
  private bytes = 0;
  private inFlight = 0;
  private lateCalls = 0;
  private mustAsk: boolean;
  /** Resolves once the writes started by `prepare` are stored. No further step's function may run until then. */
  private prepared: Promise<void> | undefined;
  /**
   * `failures` holds the step failures that haven't been stored. `held` maps each failure that the handler hasn't seen yet to a callback
   * that delivers the error.
   */
  private readonly failures = new Set<Failure>();
  private readonly held = new Map<Failure, () => void>();
  private pendingSleep: { readonly snooze: Snooze; readonly after: Failure[] } | undefined;
  /** Once this is set, no step starts, and the attempt fails whatever the handler does. */
  private halted: { readonly error: unknown } | undefined;
  private ending: Ending | undefined;
  private hasEnded: boolean;
  private isCheckQueued = false;

  constructor(options: StepOptions, settle: (ending: Ending) => void, hasEnded: boolean) {
    this.options = options;
    this.settle = settle;
    this.hasEnded = hasEnded;
    this.mustAsk = options.host?.atStart?.mustAsk === true;
    for (const step of options.host?.atStart?.stored ?? []) {
      this.stored.set(labelOf(step.kind, step.name), { ...step, position: this.count++ });
      this.bytes += Buffer.byteLength(step.value);
    }
  }

  watchedStep(name: string, run: (step: StepContext) => unknown): Promise<unknown> {
    const promise = new WatchedPromise((resolve, reject) => void this.step(name, run).then(resolve, reject));
    promise.catch((error: unknown) => this.rejections.set(name, { error }));
    promise.onAwait = () => void this.awaited.add(name);
    return promise;
  }

  private async step(name: string, run: (step: StepContext) => unknown): Promise<unknown> {
    if (this.isSuspended()) return new Promise(ignore);
    const stored = this.claim("step", name);
    if (stored !== undefined) return this.track(this.replay(stored));
    if (typeof run !== "function") this.giveUp(`step "${name}": expected a function, like step("${name}", () => work())`);
    const result = await this.track(this.execute(name, run));
    if (typeof result === "string") return result === "" ? undefined : JSON.parse(result);
    this.failures.add(result);
    await new Promise<void>((resolve) => this.held.set(result, resolve));
    throw result.error;
  }

  async sleep(name: string, until: unknown): Promise<void> {
    if (this.isSuspended()) return new Promise(ignore);
    if (this.claim("sleep", name) !== undefined) return undefined;
    const snooze = this.orGiveUp(`sleep "${name}"`, () => ({ name, ...wakeOf(until) }));
    this.pendingSleep = { snooze: this.pendingSleep?.snooze ?? snooze, after: this.awaitedFailures() };
    this.checkSoon();
    return new Promise(ignore);
  }

  end(ending: Ending): void {
    this.ending = ending;
    this.hasEnded = true;
    if ("error" in ending) this.pendingSleep = undefined;
    this.checkSoon();
  }

  /**
   * Whether a call to `step` or `sleep` must hang forever. This is true once the run is suspended. It is also true if the handler keeps
   * making calls after the attempt is over, because a loop that swallows every rejection would otherwise block the process.
   */
  private isSuspended(): boolean {
    if (this.options.host === undefined && !this.hasEnded) this.suspension = untilUpgraded(this.options.attempt);
    const isSpinning = (this.halted !== undefined || this.hasEnded) && ++this.lateCalls > limits.stepsMax;
    if (this.suspension === undefined && !isSpinning) return false;
    this.end(this.ending ?? { value: undefined });
    return true;
  }

  /** Validates a call to `step` or `sleep`, and returns what an earlier attempt stored for it, if anything. */
  private claim(kind: "step" | "sleep", name: string): NumberedStep | undefined {
    this.needRunning();
    const badName = stepNameProblem(name);
    if (badName !== undefined) this.giveUp(`${kind} ${JSON.stringify(thrownText(name))}: ${badName}`);
    const label = labelOf(kind, name);
    const outer = enclosing?.getStore();
    if (outer?.owner === this) this.giveUp(`${label} is inside step "${outer.name}", but steps can't be nested; move it out`);
    if (this.hasEnded) throw new Error(`${label} didn't start, because its handler has ended`);
    if (this.used.has(label)) this.giveUp(`${label} is used twice in one attempt; in a loop, add the item's id or index to the name`);
    this.used.add(label);
    const stored = this.stored.get(label);
    if (stored === undefined) this.needRoom(name, 0, this.count++);
    return stored;
  }

  private awaitedFailures(): Failure[] {
    return [...this.failures].filter(({ name }) => this.awaited.has(name));
  }

  /** Replays a stored step. Parallel steps return in the order they were stored, so a race has the same winner on every attempt. */
  private async replay({ name, kind, value, position }: NumberedStep): Promise<unknown> {
    this.lastReplay = this.lastReplay.then(promisesSettled).then(() => {
      const first = Math.min(...this.replays.keys());
      this.replays.get(first)?.();
      this.replays.delete(first);
    });
    await new Promise<void>((resolve) => this.replays.set(position, resolve));
    const parsed: unknown =
      value === "" ? undefined : this.orGiveUp(`step "${name}": its stored value isn't JSON`, () => JSON.parse(value));
    if (kind === "step") return parsed;
    const error = parsed as Partial<Error> | null | undefined;
    throw new StepError(name, error?.message, error?.name);
  }

  /** Runs a step's function, stores its value, and returns the value as JSON. If the function throws, returns a Failure instead. */
  private async execute(name: string, run: (step: StepContext) => unknown): Promise<string | Failure> {
    if (this.failures.size > this.held.size) {
      // An earlier step's error may still be propagating. Wait to see whether it ends the handler before starting this step.
      await promisesSettled();
      if (this.ending !== undefined && "error" in this.ending) throw this.ending.error;
    }
    this.prepare(this.awaitedFailures().filter((failure) => !this.held.has(failure)));
    if (this.prepared !== undefined) await this.prepared;
    this.needRunning();
    const { atStart, system } = this.options.host as StepHost;
    const key = `${atStart?.key ?? this.options.executionId}:${encodeURIComponent(name)}`;
    const startMs = system.monotonicMs();
    const elapsedMs = (): number => Math.round(system.monotonicMs() - startMs);
    const scope = { owner: this as StepRuntime | undefined, name };
    let result: unknown;
    try {
      result = await (enclosing ??= new AsyncLocalStorage()).run(scope, run, { key });
    } catch (error) {
      this.needRunning();
      return { name, error, durationMs: elapsedMs() };
    } finally {
      // Mark the step as finished. A socket or timer that it created keeps this scope alive, which could make later steps look nested.
      scope.owner = undefined;
    }
    const value = this.orGiveUp(`step "${name}" returned a value that JSON can't hold`, () => jsonOf(result));
    await this.store({ name, kind: "step", value, durationMs: elapsedMs() });
    return value;
  }

  /**
   * Starts the writes that must precede the next step, and returns whether there were any. If `mustAsk` is set, an empty write asks the
   * cluster whether it has room for this run's steps. Otherwise, the failures that the handler has caught are stored.
   */
  private prepare(caught: readonly Failure[]): boolean {
    const steps = this.mustAsk ? [undefined] : caught.filter((each) => this.failures.delete(each)).map((each) => this.described(each));
    if (steps.length === 0) return false;
    this.mustAsk = false;
    this.prepared = Promise.resolve(this.prepared).then(async () => {
      this.needRunning();
      await Promise.all(steps.map((step) => this.store(step)));
    });
    return true;
  }

  private described({ name, error, durationMs }: Failure): FinishedStep {
    const { mask = String } = this.options;
    const field = (key: "name" | "message", otherwise: string): string => {
      const own: unknown = orElse(() => (error as Error)[key], undefined);
      // Mask secrets before truncating, because masking would miss a secret that was cut in two.
      return mask(typeof own === "string" ? own : otherwise)
        .slice(0, limits.errorTextMaxBytes)
        .toWellFormed();
    };
    const value = JSON.stringify({ name: field("name", "Error"), message: field("message", thrownText(error)) });
    return { name, kind: "failure", value, durationMs };
  }

  private async store(step: FinishedStep | undefined): Promise<void> {
    if (step !== undefined) this.needRoom(step.name, Buffer.byteLength(step.value), 0);
    const refusal = await (this.options.host as StepHost).store(step);
    if (refusal === undefined) return;
    this.refusal ??= { ok: false, error: refusal.message };
    this.halted ??= { error: new Error(refusal.message) };
    throw this.halted.error;
  }

  private async track<T>(work: Promise<T>): Promise<T> {
    this.inFlight++;
    try {
      return await work;
    } finally {
      if (--this.inFlight === 0) this.checkSoon();
    }
  }

  private checkSoon(): void {
    if (this.isCheckQueued) return;
    this.isCheckQueued = true;
    void promisesSettled().then(() => {
      this.isCheckQueued = false;
      if (this.inFlight === 0) this.whenIdle();
    });
  }

  /** Called when no step is in flight and the handler has had a chance to start another. */
  private whenIdle(): void {
    if (this.held.size > 0) return this.releaseErrors();
    const {
      pendingSleep,
      options: { signal, deliverOnce },
    } = this;
    if (pendingSleep !== undefined) {
      if (signal.aborted) this.halted ??= { error: signal.reason };
      if (this.halted === undefined) {
        // An at-most-once job stores every failure. Otherwise a step that failed in parallel with the sleep would run again afterward.
        const final = deliverOnce ? [...this.failures] : pendingSleep.after;
        if (this.prepare(final)) return void handled(this.track(this.prepared as Promise<void>));
        this.suspension = { ok: false, error: `stopped at sleep "${pendingSleep.snooze.name}"`, snooze: pendingSleep.snooze };
      }
      this.pendingSleep = undefined;
      this.ending = { value: undefined };
      this.hasEnded = true;
    }
    const { ending } = this;
    this.ending = undefined;
    if (ending === undefined) return;
    const isComplete = "value" in ending && this.suspension === undefined;
    if (isComplete) this.halted ??= [...this.rejections].find(([name]) => !this.awaited.has(name))?.[1];
    this.settle(this.halted ?? ending);
  }

  private releaseErrors(): void {
    for (const [{ name, error }, release] of this.held) {
      if (this.hasEnded) this.options.output.write("log", `warn step "${name}" failed, but wasn't awaited: ${thrownText(error)}\n`);
      release();
    }
    this.held.clear();
    this.checkSoon();
  }

  private needRunning(): void {
    const { signal } = this.options;
    if (signal.aborted) this.halted ??= { error: signal.reason };
    if (this.halted !== undefined) throw this.halted.error;
  }

  private needRoom(name: string, valueBytes: number, count: number): void {
    const problem = stepSizeProblem(name, valueBytes, count, this.bytes);
    if (problem !== undefined) this.giveUp(problem);
    this.bytes += valueBytes;
  }

  private orGiveUp<T>(what: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      return this.giveUp(`${what}: ${thrownText(error)}`);
    }
  }

  private giveUp(problem: string): never {
    this.halted ??= { error: new GiveUp(problem) };
    throw this.halted.error;
  }
}

function labelOf(kind: StoredStep["kind"], name: string): string {
  return `${kind === "sleep" ? "sleep" : "step"} "${name}"`;
}

/** Marks the promise as handled, so that it can't crash the process if it rejects before the handler awaits it. */
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(ignore);
  return promise;
}

/** Resolves once the microtask queue is empty. It needs no timer, so it works while a test's clock stands still. */
async function promisesSettled(): Promise<void> {
  await Promise.resolve();
  await new Promise((resolve) => nextTick(resolve));
}

function untilUpgraded(attempt: number, leastMs = 0): Unfinished {
  const waitMs = Math.max(Math.min(leastMs, limits.retryAfterMaxMs), Math.min(UPGRADE_WAIT_MAX_MS, attempt * limits.takeGivenBackMs));
  const error = "waiting for all members to be upgraded, which steps, sleep and uncounted retries need";
  return { ok: false, error, waitMs, isGivenBack: true };
}

function wakeOf(until: unknown): Snooze {
  if (until instanceof Date || (typeof until === "string" && INSTANT.test(until))) {
    const untilMs = new Date(until).getTime();
    if (Number.isNaN(untilMs)) throw new TypeError("the date is invalid");
    return { untilMs };
  }
  // Treat a negative number as 0, since the caller may have computed the time left until a deadline that has passed.
  const forMs = durationMsOf(typeof until === "number" ? Math.max(0, until) : (until as string), "until");
  if (forMs > limits.sleepMaxMs) throw new RangeError("must end within a year");
  return { forMs };
}

function jsonOf(value: unknown): string {
  if (typeof value === "function" || typeof value === "symbol") throw new TypeError(`a ${typeof value}`);
  return JSON.stringify(value, refuseLosses) ?? "";
}

/** A JSON.stringify replacer that rejects values that would otherwise silently become {} or null. */
function refuseLosses(_: string, value: unknown): unknown {
  if (typeof value === "number" && !Number.isFinite(value)) throw new TypeError(String(value));
  if (value instanceof Map || value instanceof Set || value instanceof Promise) throw new TypeError(`a ${value.constructor.name}`);
  return value;
}
