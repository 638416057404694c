// An invalid step in an HTTP worker's call fails only the run that it belongs to. Rejecting the whole call would stop the worker.

import { validReport } from "./reports.ts";
import type { TakeBody, TakeReply } from "./take-schemas.ts";
import { stepFrom } from "./take-wire.ts";

type BadStep = { readonly stored: false; readonly code: string; readonly error: string };
type ScreenedCall = { readonly body: TakeBody; complete(reply: TakeReply): TakeReply };

/**
 * Removes each invalid step from the call, along with the same attempt's later steps and result, and fails that attempt without a retry.
 * Returns the filtered request as `body`. Pass the reply to `complete`, which adjusts it to match the worker's original request.
 */
export function screenSteps(sent: TakeBody): ScreenedCall {
  const { steps = [], results = [] } = sent;
  const failed = new Map<string, BadStep>();
  const refusals = steps.map((step) => {
    const { refusal } = validReport(stepFrom(step));
    if (refusal && !failed.has(step.token)) failed.set(step.token, { stored: false, code: refusal.code, error: refusal.message });
    return failed.get(step.token);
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
