// The context that every host gives to a handler. The job library imports this file, so it must load without Node.js.

import type { StepFunctions } from "./workflow-types.ts";
import type { UpstreamRun } from "../jobs/about.ts";

/** Lines that a handler writes; they are kept as the attempt's output, each with its level. */
export type HandlerLogger = { info(message: string): void; warn(message: string): void; error(message: string): void };

export type AttemptContext = StepFunctions & {
  readonly payload: unknown;
  readonly executionId: string;
  readonly jobId: string;
  /** The job's namespace. */
  readonly namespace: string;
  /** The job's labels. Empty if it has none. */
  readonly labels: Readonly<Record<string, string>>;
  /** This run's inputs, which are also fields of the payload. Empty if the job has none. */
  readonly inputs: Readonly<Record<string, string>>;
  /** The W3C trace context that the job was submitted with. Use it as the parent of this attempt's span. */
  readonly traceparent?: string | undefined;
  /** Fencing token, decimal: whoever stores something by it refuses lower ones. Compare as BigInt. */
  readonly token: string;
  /** From 1. */
  readonly attempt: number;
  /** Milliseconds since 1970 UTC. */
  readonly scheduledAtMs: number;
  /** With `rrule` or `before`, the time of the event that the run belongs to. */
  readonly eventTimeMs?: number | undefined;
  /** Aborts at the timeout or a cancellation. */
  readonly signal: AbortSignal;
  readonly logger: HandlerLogger;
  /** What the attempts before this one have saved last, wherever they ran; undefined for nothing. */
  readonly checkpoint?: unknown;
  /**
   * Saves how far this attempt has got, any JSON value up to 4 KiB: a next attempt begins with it.
   * It returns before the value is stored: the newest is sent once a second, so a crash can lose the latest saves.
   * Throws when it is too large.
   */
  save(value: unknown): void;
  /** Says that this attempt is alive, where its job has a heartbeat_timeout; log lines and save() say so too. */
  heartbeat(): void;
  /** Shows callers and the dashboard how far this attempt has got: any JSON value up to 4 KiB. It counts as a heartbeat. */
  progress(value: unknown): void;
  /** The executions that this one follows, where its job has `depends_on`, in that order. */
  readonly upstream?: readonly FollowedRun[] | undefined;
};

const SIGNAL_SOURCE = Symbol("signal source");
export type SignalSource = { readonly signal: AbortSignal };

const lazySignal = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [SIGNAL_SOURCE]: SignalSource }): AbortSignal {
    return this[SIGNAL_SOURCE].signal;
  },
};

/**
 * Adds a lazy `signal` property to `context`, because an AbortSignal is costly to create and most handlers never read it. Creating a getter
 * for each context would be costly too, so all contexts share the same getter.
 */
export function withSignalOf<Context extends object>(source: SignalSource, context: Context): Context & SignalSource {
  (context as Record<symbol, unknown>)[SIGNAL_SOURCE] = source;
  return Object.defineProperty(context, "signal", lazySignal) as Context & SignalSource;
}

/** The key of a function that tells whether a failure would be final. */
export const IS_LAST_ATTEMPT = Symbol.for("pawl.isLastAttempt");
export type LastAttemptSource = { readonly [IS_LAST_ATTEMPT]?: (() => boolean) | undefined };

const lastAttempt = {
  enumerable: true,
  configurable: true,
  get(this: LastAttemptSource): boolean {
    return this[IS_LAST_ATTEMPT]?.() === true;
  },
};

/** Adds `isLastAttempt` as a getter, because steps change it. */
export function withLastAttemptOf<Context extends object>(
  source: LastAttemptSource,
  context: Context,
): Context & { readonly isLastAttempt: boolean } {
  (context as Record<symbol, unknown>)[IS_LAST_ATTEMPT] = source[IS_LAST_ATTEMPT];
  return Object.defineProperty(context, "isLastAttempt", lastAttempt) as Context & { readonly isLastAttempt: boolean };
}

// The upstream runs that an execution depends on, as its handler sees them.

/** An upstream execution that the current one depends on. */
export type FollowedRun = {
  readonly jobId: string;
  /** Absent when the upstream run's record has aged out of the history. */
  readonly executionId?: string | undefined;
  readonly status: string;
  /** What the upstream run returned, if its job has `keep_result`. Reading this property throws if the result was omitted. */
  readonly result?: unknown;
  /** Why the result is unavailable even though the run returned one, for example because it exceeded 256 KiB. */
  readonly resultOmitted?: string | undefined;
  /** Why the upstream run didn't complete. */
  readonly error?: string | undefined;
};

export function followedRun({ jobId, executionId, status, result, resultOmitted, error }: UpstreamRun): FollowedRun {
  const run = { jobId, ...(executionId !== undefined && { executionId }), status, ...(error !== undefined && { error }) };
  if (resultOmitted === undefined) return result === undefined ? run : { ...run, result: JSON.parse(result) as unknown };
  const get = (): never => {
    throw new Error(`the result of ${jobId} was omitted: ${resultOmitted}. To go on without it, check resultOmitted first`);
  };
  // The property isn't enumerable, so logging or copying the run doesn't read it.
  return Object.defineProperty({ ...run, resultOmitted }, "result", { get, configurable: true });
}
