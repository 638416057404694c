// One open call of an HTTP worker, and how its own replies and its worker's other calls change it.

import { PawlError } from "../../base/errors.ts";
import { worded } from "../../jobs/refusals.ts";
import type { ChangeReply } from "../../jobs/views.ts";
import { OUTDATED } from "../../jobs/workflows/steps.ts";
import { limits } from "../../limits.ts";
import type { CallResult, CallStart, StepVerdict, TakeCall } from "../../worker/remote/calls.ts";

export function bytesOf(starts: readonly CallStart[]): number {
  return starts.reduce((sum, { jobId, specJson, about }) => sum + jobId.length + specJson.length + about.length, 0);
}

export class OpenCall {
  readonly id: number;
  readonly request: TakeCall;
  readonly arrivedAtMs: number;
  /** The highest fencing token anywhere in the request. */
  readonly highest: number;
  /** Stored results don't end its wait. */
  readonly keepsOpen: boolean;
  readonly limit: number;
  /** These two follow what this call and the worker's others say and get. */
  newest: number;
  readonly running: Set<number>;
  /** The request's own. The call gets no reply before they are stored. */
  results: readonly CallResult[];
  /** Those that a standing call was sent later, until they are stored. No reply waits for them. */
  readonly laterResults = new Map<number, CallResult>();
  /** Later results that are stored, until the next reply says so. */
  confirmed: number[] = [];
  /** What a standing call has pushed since its worker last sent anything. */
  unheardBytes = 0;
  /** The highest token that another call has returned meanwhile. Only a higher one ends the wait of a call that is kept open. */
  covered = 0;
  /** The highest token that the worker may have although this call doesn't say so. */
  doubtUpTo: number;
  /** When a standing call last replied, and when it last got results or first replied. */
  private repliedAtMs: number | undefined;
  private heardAtMs = 0;
  /** The call's session, or 0 until it has one. */
  session = 0;
  /** The outcome of storing the steps that the worker sent in this call. Undefined until they have been submitted. */
  stepsReply: "pending" | ChangeReply | PawlError | undefined;

  /** A call that is kept open needs a second one beside it, so a member that `isCrowded` answers it at once. */
  constructor(id: number, request: TakeCall, arrivedAtMs: number, isCrowded: boolean) {
    const { newest, running, results, steps = [], keepsOpen = false, stands = false } = request;
    this.id = id;
    this.request = request;
    this.arrivedAtMs = arrivedAtMs;
    this.highest = Math.max(newest, ...running, ...[...results, ...steps].map(({ token }) => token));
    this.keepsOpen = stands || (keepsOpen && !isCrowded);
    this.limit = request.limit;
    this.newest = newest;
    this.running = new Set(running);
    this.results = results;
    // Results are sent beside a waiting call, whose response may have crossed this request.
    this.doubtUpTo = keepsOpen && results.length > 0 ? Number.POSITIVE_INFINITY : 0;
  }

  /** Once a standing call has replied, it lasts while both ends show that they are alive, up to a limit. */
  get waitEndsAtMs(): number {
    const { arrivedAtMs, request, heardAtMs, repliedAtMs } = this;
    const { waitMs, quietMs = waitMs } = request;
    if (repliedAtMs === undefined) return arrivedAtMs + waitMs;
    return Math.min(Math.min(heardAtMs, repliedAtMs) + quietMs, arrivedAtMs + Math.max(waitMs, limits.standMaxMs));
  }

  get hasWrites(): boolean {
    return this.results.length > 0 || this.request.steps !== undefined;
  }

  get endsWithStep(): boolean {
    const ending = new Set(this.results.map(({ token }) => token));
    return this.request.steps?.some(({ token }) => ending.has(token)) === true;
  }

  /** Without this, a reported attempt would end the open call as a cancellation. */
  noteLaterCall({ results, newest }: OpenCall): void {
    this.newest = Math.max(this.newest, Math.min(newest, this.covered));
    for (const { token } of results) this.running.delete(token);
  }

  /** The worker won't call again while this call is open, so the call must bring the cancellations of these attempts too. */
  cover(answered: OpenCall, starts: readonly CallStart[]): void {
    for (const token of answered.running) this.running.add(token);
    for (const { token } of starts) this.running.add(token);
    this.covered = Math.max(this.covered, starts.at(-1)?.token ?? 0);
    this.doubtUpTo = Math.max(this.doubtUpTo, this.covered);
  }

  /** This member may not know yet of a token that the call hasn't named or brought. The worker's next call reports that one. */
  addResults(results: readonly CallResult[], nowMs: number): void {
    this.heardAtMs = nowMs;
    this.unheardBytes = 0;
    for (const result of results) {
      this.running.delete(result.token);
      if (result.token <= Math.max(this.highest, this.newest)) this.laterResults.set(result.token, result);
    }
  }

  /** From now on `newest` is only what was sent. The worker may have left this call, and got later attempts from another (H16.2). */
  noteInterimReply(starts: readonly CallStart[] | undefined, cancel: readonly number[], nowMs: number): void {
    if (this.repliedAtMs === undefined) this.heardAtMs = nowMs;
    this.repliedAtMs = nowMs;
    this.doubtUpTo = Number.POSITIVE_INFINITY;
    this.confirmed = [];
    for (const token of cancel) this.running.delete(token);
    if (starts === undefined) return;
    for (const { token } of starts) this.running.add((this.newest = token));
    this.unheardBytes += bytesOf(starts);
  }

  stepVerdicts(): StepVerdict[] | undefined {
    const [{ steps }, reply] = [this.request, this.stepsReply];
    if (steps === undefined) return undefined;
    if (typeof reply !== "object" || reply instanceof PawlError) return steps.map(() => worded(OUTDATED));
    const verdicts = steps.map((): StepVerdict => "stored");
    for (const each of reply.refused ?? []) verdicts[each.at] = worded(each);
    for (const { at, ...news } of reply.news ?? []) verdicts[at] = news;
    return verdicts;
  }
}
