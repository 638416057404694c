// The errors that handlers throw and catch. The job library exports them too, so this file must load without Node.js.

import { shareAcrossCopies } from "../base/brands.ts";
import { durationMsOf } from "../base/duration.ts";
import { portableSystem } from "../system/portable.ts";
import { UNREADABLE } from "../base/notstarted.ts";

/** Options for `new Retry()`. */
export type RetryOptions = {
  /** The minimum delay before the next attempt: milliseconds, a duration such as "20s", or a time. Capped at one hour. */
  readonly after?: number | string | Date | null | undefined;
  /**
   * If false, the attempt doesn't count toward the retry limit, and `after` alone sets the delay. In that case, `after` defaults to "1s"
   * and can be up to a year.
   */
  readonly count?: boolean | undefined;
  /** The error that led to the retry. It appears in the run's output. */
  readonly cause?: unknown;
};

// These symbols identify the errors. `instanceof` wouldn't work, because a plugin may import a different copy of this package.
export const WAIT_MS = Symbol.for("pawl.retryAfterMs");
export const IS_FINAL = Symbol.for("pawl.givesUp");
export const IS_UNCOUNTED = Symbol.for("pawl.uncounted");
/** The key under which a handler's context exposes `AttemptSteps.supervise`, so that any copy of the job library can find it. */
export const SUPERVISE = Symbol.for("pawl.supervise");
/** The same for `AttemptSteps.workflow`. */
export const WORKFLOW = Symbol.for("pawl.workflow");

/**
 * Throw this to fail the current attempt and delay the next one. Unless `count` is false, the attempt counts toward the retry limit. You
 * can pass the value of a Retry-After header as `after`. Text that can't be read adds no delay.
 */
export class Retry extends Error {
  override readonly name = "Retry";
  /** The delay that the handler asked for. If it is 0, the job's retry policy sets the delay. */
  readonly afterMs: number;

  constructor(options?: RetryOptions);
  constructor(message: string, options?: RetryOptions);
  constructor(first?: string | RetryOptions, second?: RetryOptions) {
    const options = (typeof first === "string" ? second : first) ?? {};
    super(typeof first === "string" ? first : "the handler asked for a retry", "cause" in options ? { cause: options.cause } : {});
    this.afterMs = waitMsOf(options.after ?? 0);
    Object.defineProperty(this, WAIT_MS, { value: this.afterMs });
    if (options.count === false) Object.defineProperty(this, IS_UNCOUNTED, { value: true });
  }
}

/** Fails the run now, without further attempts. It becomes a dead letter. */
export class GiveUp extends Error {
  override readonly name = "GiveUp";

  constructor(message = "the handler gave up", options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, IS_FINAL, { value: true });
  }
}

/**
 * A step's stored failure. It has the original error's `name`, `message`, `cause` and JSON fields, up to 4 KiB in all. The handler gets it
 * once the step has used its retries.
 */
export class StepError extends Error {
  /** The step's name. */
  readonly step: string;
  declare readonly code?: unknown;
  declare readonly status?: unknown;
  /** "unknown" if a try timed out, so that the step may have taken effect. */
  declare readonly outcome?: unknown;

  constructor(step: string, message = `step "${step}" failed`, name = "StepError") {
    super(message);
    this.name = name;
    this.step = step;
  }
}

shareAcrossCopies({ GiveUp, Retry, StepError });

function waitMsOf(after: number | string | Date): number {
  if (typeof after === "string") return waitMsOf(headerMsOf(after.trim()));
  const waitMs = after instanceof Date ? after.getTime() - portableSystem.wallMs() : after;
  if (Number.isNaN(Number(waitMs))) throw new TypeError('after: expected milliseconds, a Date or a duration like "20s"');
  return Math.ceil(Math.min(Math.max(0, waitMs), Number.MAX_SAFE_INTEGER / 2));
}

/** The text may come from another server. If it is unreadable, the job's retry policy sets the delay. */
function headerMsOf(text: string): number {
  if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text) * 1_000;
  try {
    return text.endsWith(" GMT") ? waitMsOf(new Date(text)) : durationMsOf(text, "after");
  } catch {
    return 0;
  }
}

// How a worker says that it can't read a payload. The job library throws this too, so this file must load without Node.js.

export const IS_UNREADABLE = Symbol.for("pawl.unreadable");

/** Hands back an attempt whose handler never began. `problem` starts with the field, like "payload.to: expected a string". */
export class UnreadablePayload extends Error {
  readonly [IS_UNREADABLE] = true;

  constructor(problem: string) {
    super(UNREADABLE + problem.replace(/^payload/, ""));
  }
}
