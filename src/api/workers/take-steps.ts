// Validates the steps and sleeps in an HTTP worker's call. Their names, values and times come from job code, so an invalid step or sleep
// fails only the run that it belongs to. Rejecting the whole call would stop the worker.

import { PawlError } from "../../base/errors.ts";
import { parseDuration, parseInstant } from "../../base/time.ts";
import { stepNameProblem, stepSizeProblem, utf8Length, type Snooze } from "../../definition/steps.ts";
import { limits } from "../../limits.ts";
import { cut } from "../../worker/results.ts";
import { UNPAIRED } from "./sanitize.ts";
import type { TakeBody, TakeReply } from "./take-schemas.ts";

type BadStep = { readonly stored: false; readonly code: string; readonly error: string };
type ScreenedCall = { readonly body: TakeBody; complete(reply: TakeReply): TakeReply };

const SHOWN_CHARS = 64;
const DELAY_MAX_CHARS = 32;

/**
 * Removes each invalid step from the call, along with the same attempt's later steps and result, and fails that attempt without a retry.
 * Returns the filtered request as `body`. Pass the reply to `complete`, which adjusts it to match the worker's original request.
 */
export function screenSteps(sent: TakeBody): ScreenedCall {
  const { steps = [], results = [] } = sent;
  const failed = new Map<string, BadStep>();
  const refusals = steps.map(({ token, name, value = "" }) => {
    const refusal = failed.get(token) ?? (name === undefined ? undefined : badStep(name, value));
    if (refusal !== undefined) failed.set(token, refusal);
    return refusal;
  });
  if (failed.size === 0) return { body: sent, complete: (reply) => reply };
  const failures = Array.from(failed, ([token, { error }]) => ({ token, error, retry: false }));
  return {
    body: {
      ...sent,
      steps: steps.filter((_, at) => refusals[at] === undefined),
      results: [...results.filter(({ token }) => !failed.has(token)), ...failures],
    },
    complete: (reply) => {
      const others = [...(reply.steps ?? [])];
      return { ...reply, confirmed: results.map(({ token }) => token), steps: refusals.flatMap((own) => own ?? others.splice(0, 1)) };
    },
  };
}

function badStep(name: string, value: string): BadStep | undefined {
  const problem = stepNameProblem(name) ?? (value.includes(UNPAIRED) ? "its value has an unpaired surrogate or a NUL" : undefined);
  if (problem !== undefined) return { stored: false, code: "invalid", error: `step "${shownName(name)}": ${problem}` };
  const error = stepSizeProblem(name, utf8Length(value), 0, 0);
  return error === undefined ? undefined : { stored: false, code: "too_large", error };
}

/**
 * Parses a worker's request to sleep or snooze. If the name or time is invalid, returns the error message for the run instead. Whether the
 * time is too far in the future is checked later, against the cluster's clock.
 */
export function snoozeFrom({ sleep: name, retry_after: after, until, error }: NonNullable<TakeBody["results"]>[number]): Snooze | string {
  const what = name === undefined ? "snooze" : `sleep "${shownName(name)}"`;
  const problem = name === undefined ? undefined : stepNameProblem(name);
  if (problem !== undefined) return `${what}: ${problem}`;
  try {
    const forMs = after === undefined ? limits.takeGivenBackMs : retryAfterMsOf(after, what);
    return { name, forMs, untilMs: until === undefined ? undefined : parseInstant(until, what), reason: error && cut(error) };
  } catch (thrown) {
    if (!(thrown instanceof PawlError)) throw thrown;
    return thrown.message.toWellFormed();
  }
}

export function retryAfterMsOf(text: string, field: string): number {
  if (text.length <= DELAY_MAX_CHARS) return parseDuration(text, field);
  throw new PawlError("invalid", `${field}: expected a duration of up to ${DELAY_MAX_CHARS} characters`, { field });
}

function shownName(name: string): string {
  return (name.length > SHOWN_CHARS ? `${name.slice(0, SHOWN_CHARS)}...` : name).replaceAll(/[\p{Cc}\p{Cs}\uFEFF]/gu, "?");
}
