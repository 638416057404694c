// One open call of an HTTP worker, and how its worker's other calls change it.

import { PawlError } from "../base/errors.ts";
import { OUTDATED } from "../jobs/apply/applysteps.ts";
import type { ChangeReply } from "../jobs/views.ts";
import type { StepVerdict, TakeCall } from "../worker/remote/calls.ts";

export type OpenCall = Omit<TakeCall, "newest" | "running" | "results"> & {
  /** These three follow what the worker's other calls say and get. */
  newest: number;
  running: readonly number[];
  results: TakeCall["results"];
  /** The highest token that another call has returned meanwhile. Only a higher one ends the wait of a call that is kept open. */
  covered: number;
  /** The highest token that the worker may have although this call doesn't say so. */
  doubtUpTo: number;
  readonly id: number;
  readonly arrivedAtMs: number;
  /** The highest fencing token anywhere in the request. */
  readonly highest: number;
  /** The call's session, or 0 until it has one. */
  session: number;
  /** The outcome of storing the steps that the worker sent in this call. Undefined until they have been submitted. */
  stepsReply?: "pending" | ChangeReply | PawlError;
};

/** Without this, a reported attempt would end the open call as a cancellation. */
export function noteLaterCall(open: OpenCall, { results, newest }: OpenCall): void {
  open.newest = Math.max(open.newest, Math.min(newest, open.covered));
  if (results.length === 0 || open.running.length === 0) return;
  const reported = new Set(results.map(({ token }) => token));
  open.running = open.running.filter((token) => !reported.has(token));
}

/** The worker won't call again while this call is open, so the call must bring the cancellations of these attempts too. */
export function cover(open: OpenCall, answered: OpenCall, tokens: Float64Array): void {
  open.running = [...new Set([...open.running, ...answered.running, ...tokens])];
  open.covered = Math.max(open.covered, tokens.at(-1) ?? 0);
  open.doubtUpTo = Math.max(open.doubtUpTo, open.covered);
}

export function hasWrites({ results, steps }: OpenCall): boolean {
  return results.length > 0 || steps !== undefined;
}

export function endsWithStep({ results, steps = [] }: OpenCall): boolean {
  const ending = new Set(results.map(({ token }) => token));
  return steps.some(({ token }) => ending.has(token));
}

export function stepVerdicts({ steps, stepsReply }: OpenCall): { readonly steps?: StepVerdict[] } {
  if (steps === undefined) return {};
  if (typeof stepsReply !== "object" || stepsReply instanceof PawlError) return { steps: steps.map(() => OUTDATED) };
  const verdicts = steps.map((): StepVerdict => "stored");
  for (const { at, code, message } of stepsReply.refused ?? []) verdicts[at] = { code, message };
  for (const { at, ...news } of stepsReply.news ?? []) verdicts[at] = news;
  return { steps: verdicts };
}
