// One try of a step, with its timeout. An aborted try is awaited for a while, because it may still take effect. Its value counts unless
// it has heard the stop.

import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import { withSignalOf } from "./context.ts";
import type { StepHost } from "./host.ts";
import type { WorkflowStepContext, WorkflowStepOptions } from "./workflow-types.ts";
import { HandlerStop, type HeardStop } from "./stops.ts";
import { durationMsOf } from "../base/duration.ts";
import { isObject, orElse } from "../base/values.ts";
import type { RetrySpec } from "../definition/spec.ts";
import { retryDelayMs, type WorkflowAtStart } from "../definition/workflows.ts";
import { IS_FINAL, IS_UNCOUNTED, WAIT_MS } from "./errors.ts";

type TryEnd = { readonly value: unknown } | { readonly error: unknown; readonly isTimeout: boolean };

export class StepTry {
  readonly timeoutAtMs: number;
  readonly isLast: boolean;
  durationMs = 0;
  private readonly host: StepHost;
  private readonly startAtMs: number;
  private end: (ending: TryEnd) => void = () => undefined;
  private controller: AbortController | undefined;
  private aborted: Extract<TryEnd, { error: unknown }> | undefined;
  private timer: Timer;

  constructor(host: StepHost, timeoutMs: number, isLast: boolean) {
    const { system, simulation = system } = host;
    this.host = host;
    this.isLast = isLast;
    this.startAtMs = system.monotonicMs();
    this.timeoutAtMs = this.startAtMs + timeoutMs;
    this.timer = simulation.after(timeoutMs, () => this.abort(new DOMException(`timed out after ${timeoutMs} ms`, "TimeoutError"), true));
  }

  get signal(): AbortSignal {
    return (this.controller ??= new AbortController()).signal;
  }

  /** `outer` has the handler's signal, which a step can watch too. */
  async run(key: string, call: (context: WorkflowStepContext) => Promise<unknown>, outer?: HeardStop): Promise<TryEnd> {
    const stop = new HandlerStop(this);
    const ending = await new Promise<TryEnd>((resolve) => {
      this.end = resolve;
      call(withSignalOf(stop, { key })).then(
        (value) => resolve((stop.wasHeard || outer?.wasHeard === true ? this.aborted : undefined) ?? { value }),
        (error: unknown) => resolve(this.aborted ?? { error, isTimeout: false }),
      );
    });
    this.timer.cancel();
    this.durationMs = Math.round(this.host.system.monotonicMs() - this.startAtMs);
    return ending;
  }

  abort(error: unknown, isTimeout = false): void {
    if (this.aborted !== undefined) return;
    const aborted = (this.aborted = { error, isTimeout });
    this.timer.cancel();
    this.timer = this.host.system.after(limits.overrunMaxMs, () => this.end(aborted));
    (this.controller ??= new AbortController()).abort(error);
  }
}

// Decides how long a try of a workflow's step may take, and what follows when it fails.

export type StepPolicy = Pick<WorkflowAtStart, "retry" | "timeoutMs">;

/** Throws if an option is unknown or invalid. */
export function policyOf(job: StepPolicy, options: WorkflowStepOptions | undefined): StepPolicy {
  if (options === undefined) return job;
  const { retry, timeout } = knownOptions(options, ["retry", "timeout"]);
  const timeoutMs = timeout === undefined ? job.timeoutMs : durationMsOf(timeout, "timeout");
  return {
    timeoutMs: within("timeout in milliseconds", timeoutMs, 1, limits.timeoutMaxMs),
    retry: retry === undefined ? job.retry : retryOf(job.retry, retry),
  };
}

function retryOf(job: RetrySpec, given: NonNullable<WorkflowStepOptions["retry"]>): RetrySpec {
  const own = knownOptions(given, ["attempts", "delay", "maxDelay", "backoff", "multiplier", "jitter"]);
  const { attempts = job.maxAttempts, backoff = job.backoff, multiplier = job.multiplier, jitter = job.jitter } = own;
  if (backoff !== "fixed" && backoff !== "exponential") throw new TypeError('retry.backoff: expected "exponential" or "fixed"');
  const initialMs = durationMsOf(own.delay ?? job.initialMs, "retry.delay");
  return {
    maxAttempts: Math.floor(within("retry.attempts", attempts, 1, limits.snoozesMax)),
    backoff,
    initialMs,
    maxMs: durationMsOf(own.maxDelay ?? Math.max(initialMs, job.maxMs), "retry.maxDelay"),
    multiplier: within("retry.multiplier", multiplier, 1, 100),
    jitter: within("retry.jitter", jitter, 0, 1),
  };
}

export function knownOptions<Options extends object>(options: Options, names: readonly (keyof Options & string)[]): Options {
  if (!isObject(options)) throw new TypeError(`expected an object with ${names.join(", ")}`);
  const unknown = Object.keys(options).find((name) => !names.some((each) => each === name));
  if (unknown !== undefined) throw new TypeError(`${unknown}: unknown option; the options are ${names.join(", ")}`);
  return options;
}

function within(field: string, value: number, least: number, most: number): number {
  if (typeof value === "number" && value >= least && value <= most) return value;
  throw new RangeError(`${field}: expected ${least} to ${most}`);
}

/** `before` counts the earlier tries that failed. Without `forMs`, the failure is final. */
export function afterFailure(retry: RetrySpec, before: number, error: unknown, chance: number): { tries: number; forMs?: number } {
  const mark = (name: symbol): unknown => orElse(() => (error as Record<symbol, unknown>)[name], undefined);
  const askedMs = Number(mark(WAIT_MS)) || 0;
  if (mark(IS_UNCOUNTED) === true) return { tries: before, forMs: Math.min(askedMs || limits.takeGivenBackMs, limits.sleepMaxMs) };
  const tries = before + 1;
  if (mark(IS_FINAL) === true || tries >= retry.maxAttempts) return { tries };
  const forMs = Math.max(retryDelayMs(retry, tries, chance), Math.min(askedMs, limits.retryAfterMaxMs));
  return { tries, forMs: Math.round(Math.min(forMs, limits.sleepMaxMs)) };
}
