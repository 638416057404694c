// One try of a call, which goes to another member too if its own is silent. The first request stays open. A read takes the first answer.
// A change waits for its newest copy, because only a later copy stops an earlier one (H56).

import { PawlError } from "../base/errors.ts";
import { silenceLimits } from "../limits/silence.ts";
import type { Alternative, SilenceWatch, Watched } from "./silence.ts";
import type { StandingCall } from "./transport.ts";

/** A worker's call is never copied. It fails instead, and the worker builds the next one anew. */
export type Hedging = "read" | "change" | "switch";

/** Undefined while the request is open. */
export type CopyOutcome<T> = { readonly value: T } | PawlError | undefined;

export type HedgedCall<T> = {
  readonly hedging: Hedging;
  readonly servers: readonly string[];
  readonly server: string;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  readonly standing?: StandingCall | undefined;
  /** Known once the first request has been sent. */
  isTooLarge(): boolean;
  isFinal(failure: PawlError): boolean;
  /** Whether a copy's refusal also speaks for the earlier copies. */
  isProof(failure: PawlError): boolean;
  send(server: string, signal: AbortSignal, isCopy: boolean): Promise<T | PawlError>;
  moveTo(server: string): void;
  /** An earlier copy of a change has succeeded, while a later one may still take effect. */
  succeeded(value: T): void;
  /** Every copy of a change has been refused, so none has happened. */
  refused(): void;
};

const STREAMS = /^\/api\/v1\/(?:events|live|cluster\/backup)(?:\?|$)|[?&]follow=/;
const POSTED_READS = /^\/api\/v1\/(?:results|schedules\/preview)(?:\?|$)/;
/** These routes act only through the log, where an earlier copy can be stopped. */
const COPIED_CHANGES = /^\/api\/v1\/(?:jobs|executions\/[^/]+\/(?:cancel|wake)|queues|schedule-sets)(?:[/?]|$)/;

export function hedgingOf(method: string, path: string, isChange: boolean): Hedging | undefined {
  if (isChange) return COPIED_CHANGES.test(path) ? "change" : undefined;
  return (method === "GET" ? !STREAMS.test(path) : POSTED_READS.test(path)) ? "read" : undefined;
}

const KEY_FIRST = /^\/api\/v1\/(?:jobs|executions)(?:[/?]|$)/;
const STATE_REFUSALS: ReadonlySet<string> = new Set(["not_found", "conflict", "exists", "has_dependants"]);

/** Whether this refusal comes only after the key was looked up (H11). For a copy that stopped the earlier ones, none has then happened. */
export function provesNothingDone(path: string, { code }: PawlError): boolean {
  return KEY_FIRST.test(path) && STATE_REFUSALS.has(code);
}

/** The outcome that ends the try, given those of its copies, oldest first. */
export function decide<T>(
  outcomes: readonly CopyOutcome<T>[],
  isChange: boolean,
  { isFinal, isProof }: Pick<HedgedCall<T>, "isFinal" | "isProof">,
): CopyOutcome<T> {
  const isAnswer = (outcome: CopyOutcome<T>): boolean => outcome !== undefined && (!(outcome instanceof PawlError) || isFinal(outcome));
  const isOver = !outcomes.includes(undefined);
  if (!isChange) return outcomes.find(isAnswer) ?? (isOver ? outcomes.at(-1) : undefined);
  const mayCount = (outcome: CopyOutcome<T>): boolean =>
    !(outcome instanceof PawlError) || isFinal(outcome) || outcome.outcome === "unknown";
  const newest = outcomes.at(outcomes.findLastIndex(mayCount));
  // Any other refusal may have come before the copy stopped the earlier ones, so only their own answers can make it certain.
  const isCertain = isAnswer(newest) && (!(newest instanceof PawlError) || isProof(newest));
  return isCertain || isOver ? newest : undefined;
}

/** An AbortController is costly to create. */
const spare: AbortController[] = [];

type Copy = { readonly stop: AbortController; readonly watched: Watched };

export class HedgedTry<T> {
  private readonly watch: SilenceWatch;
  private readonly call: HedgedCall<T>;
  private readonly copies: Copy[] = [];
  private readonly outcomes: CopyOutcome<T>[] = [];
  private readonly resolve: (result: T | PawlError) => void;
  private readonly reject: (error: unknown) => void;
  private isOver = false;

  static run<T>(watch: SilenceWatch, call: HedgedCall<T>): Promise<T | PawlError> {
    return new Promise((resolve, reject) => new HedgedTry(watch, call, resolve, reject).send(call.server));
  }

  private constructor(
    watch: SilenceWatch,
    call: HedgedCall<T>,
    resolve: (result: T | PawlError) => void,
    reject: (error: unknown) => void,
  ) {
    this.watch = watch;
    this.call = call;
    this.resolve = resolve;
    this.reject = reject;
    call.signal?.addEventListener("abort", this.abortOpen);
  }

  private readonly abortOpen = (): void => {
    this.copies.forEach(({ stop }, at) => this.outcomes[at] === undefined && stop.abort(this.call.signal?.reason));
  };

  private send(server: string): void {
    const { call, watch } = this;
    const stop = spare.pop() ?? new AbortController();
    const watched = watch.add(server, call.waitMs, (alternative) => this.leave(server, alternative), call.standing);
    const at = this.copies.push({ stop, watched }) - 1;
    this.outcomes.push(undefined);
    if (call.signal?.aborted === true) this.abortOpen();
    call.send(server, stop.signal, at > 0).then(
      (result) => this.ended(at, result),
      (error: unknown) => {
        this.close();
        this.reject(error);
      },
    );
  }

  private ended(at: number, result: T | PawlError): void {
    if (this.isOver) return;
    const { stop, watched } = this.copies[at] as Copy;
    const outcome = (this.outcomes[at] = result instanceof PawlError ? result : { value: result });
    this.watch.remove(watched);
    if (!stop.signal.aborted && spare.length < silenceLimits.spareControllersMax) spare.push(stop);
    const isChange = this.call.hedging === "change";
    const decided = this.copies.length === 1 ? outcome : decide(this.outcomes, isChange, this.call);
    if (isChange && decided !== outcome && !(result instanceof PawlError)) this.call.succeeded(result);
    if (decided === undefined) return;
    if (this.outcomes.every((each) => each instanceof PawlError && each.outcome !== "unknown")) this.call.refused();
    this.close();
    this.resolve(decided instanceof PawlError ? decided : decided.value);
  }

  private leave(silent: string, alternative: Alternative): void {
    const { call, copies } = this;
    call.moveTo(alternative.server);
    if (call.hedging === "switch") {
      this.close();
      return this.resolve(new PawlError("unavailable", `${silent}: the member doesn't respond`));
    }
    if (!this.needsCopy() || (call.hedging === "change" && !alternative.takesCopies) || !this.watch.mayCopy()) return;
    const others = alternative.server === silent ? [silent] : call.servers.filter((server) => server !== silent);
    this.send(others[(others.indexOf(alternative.server) + copies.length - 1) % others.length] as string);
  }

  private needsCopy(): boolean {
    const { copies, outcomes, call } = this;
    if (copies.length > silenceLimits.copiesPerTryMax || call.signal?.aborted === true || call.isTooLarge()) return false;
    return outcomes.every((outcome, at) =>
      outcome === undefined
        ? copies[at]?.watched.alternative !== undefined
        : !(outcome instanceof PawlError && (outcome.code === "overloaded" || call.isFinal(outcome))),
    );
  }

  private close(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.call.signal?.removeEventListener("abort", this.abortOpen);
    this.abortOpen();
    for (const { watched } of this.copies) this.watch.remove(watched);
  }
}
