// `step` and `sleep` in a job that isn't a workflow. Its retry policy applies to the whole attempt, so the runtime has to tell whether the
// handler caught a step's error. The error isn't thrown until no other step is in flight. By then, parallel branches have run their steps,
// so if another step starts, the handler must have caught it. Only then is the failure stored, and only if the step was awaited.

import { stepLabel, type Snooze, type StepRecord } from "../definition/steps.ts";
import { limits } from "../limits.ts";
import { errorJson } from "./step-errors.ts";
import { StepRuntime, handled, ignore, promisesSettled, wakeOf, type HandlerEnd, type NumberedStep } from "./step-runtime.ts";
import type { StepContext } from "./step-types.ts";
import { thrownText } from "./thrown.ts";

type Failure = { readonly name: string; readonly error: unknown; readonly durationMs: number };

export class JobSteps extends StepRuntime {
  private lateCalls = 0;
  private mustAsk = this.options.host.atStart?.mustAsk === true;
  /** Resolves once the writes started by `prepare` are stored. No further step's function may run until then. */
  private prepared: Promise<void> | undefined;
  /**
   * `failures` holds the step failures that haven't been stored. `held` maps each failure that the handler hasn't seen yet to a callback
   * that delivers the error.
   */
  private readonly failures = new Set<Failure>();
  private readonly held = new Map<Failure, () => void>();
  private pendingSleep: { readonly snooze: Snooze; readonly after: Failure[] } | undefined;

  step(name: string, run: (step: StepContext) => unknown): Promise<unknown> {
    return this.watched(stepLabel("step", thrownText(name)), async () => {
      if (this.isSuspended()) return new Promise(ignore);
      const stored = this.claim("step", name);
      if (stored !== undefined) return this.replay(stored);
      this.needFunction(name, run);
      const result = await this.track(this.execute(name, run));
      if (typeof result === "string") return result === "" ? undefined : JSON.parse(result);
      this.failures.add(result);
      await new Promise<void>((resolve) => this.held.set(result, resolve));
      throw result.error;
    });
  }

  async sleep(name: string, until: unknown): Promise<unknown> {
    if (this.isSuspended()) return new Promise(ignore);
    const stored = this.claim("sleep", name);
    if (stored !== undefined) return this.replay(stored);
    const snooze = this.orGiveUp(`sleep "${name}"`, () => ({ name, ...wakeOf(until) }));
    this.pendingSleep = { snooze: this.pendingSleep?.snooze ?? snooze, after: this.awaitedFailures() };
    this.checkSoon();
    return new Promise(ignore);
  }

  override end(ending: HandlerEnd): void {
    if ("error" in ending) this.pendingSleep = undefined;
    // The handler has returned, so it caught these errors. They must win their race against the sleep again.
    else this.pendingSleep?.after.push(...this.awaitedFailures());
    super.end(ending);
  }

  /**
   * Whether a call to `step` or `sleep` must hang forever. This is true once the run is suspended. It is also true if the handler keeps
   * making calls after the attempt is over, because a loop that swallows every rejection would otherwise block the process.
   */
  private isSuspended(): boolean {
    const isSpinning = (this.halted !== undefined || this.hasEnded) && ++this.lateCalls > limits.stepsMax;
    if (this.suspension === undefined && !isSpinning) return false;
    this.end(this.ending ?? { value: undefined });
    return true;
  }

  private awaitedFailures(): Failure[] {
    return [...this.failures].filter(({ name }) => this.awaited.has(stepLabel("step", name)));
  }

  private async replay(stored: NumberedStep): Promise<unknown> {
    await this.track(this.inOrder(stored));
    return this.valueOf(stored, true);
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
    const { system } = this.options.host;
    const startMs = system.monotonicMs();
    const elapsedMs = (): number => Math.round(system.monotonicMs() - startMs);
    let result: unknown;
    const running = this.current?.begin(name);
    try {
      result = await this.runInside(name, run, { key: this.keyOf(name) });
    } catch (error) {
      const { signal } = this.options;
      const warning = `step "${name}" was cut short and ran again, which defineWorkflow avoids`;
      if (signal.aborted) this.faults.set(signal.reason, { name, durationMs: elapsedMs(), warning });
      else this.faults.set(error, { name, durationMs: elapsedMs() });
      this.needRunning();
      return { name, error, durationMs: elapsedMs() };
    } finally {
      this.current?.end(running);
    }
    const step = this.finishedStep(name, result, elapsedMs());
    await this.store(step);
    return step.value;
  }

  /**
   * Starts the writes that must precede the next step, and returns whether there were any. If `mustAsk` is set, an empty write asks the
   * cluster whether it has room for this run's steps. Otherwise, the failures that the handler has caught are stored.
   */
  private prepare(caught: readonly Failure[]): boolean {
    const failures = this.mustAsk ? [undefined] : caught.filter((each) => this.failures.delete(each));
    if (failures.length === 0) return false;
    this.mustAsk = false;
    const steps = failures.map((failure) => failure && this.described(failure));
    this.prepared = Promise.resolve(this.prepared).then(async () => {
      this.needRunning();
      for (const step of steps) if (step !== undefined) this.needRoom(step.name, Buffer.byteLength(step.value), 0);
      await Promise.all(steps.map((step) => this.store(step)));
    });
    return true;
  }

  private described({ name, error, durationMs }: Failure): StepRecord {
    return { name, kind: "failure", value: errorJson(error, this.options.mask), durationMs };
  }

  private async store(step: StepRecord | undefined): Promise<void> {
    const refusal = await this.options.host.store(step);
    if (refusal !== undefined && "code" in refusal) this.refused(refusal);
  }

  protected whenIdle(): void {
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
    if (isComplete) this.halted ??= this.unawaitedError;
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
}
