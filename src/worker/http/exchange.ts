// One request and its response, using undici's handler interface to avoid creating streams and promises for the body. An exchange ends
// exactly once. If it ends early, the caller must destroy the client to stop the request.

import type { Client, Dispatcher } from "undici";
import { PawlError, messageOf } from "../../base/errors.ts";
import type { System } from "../../system.ts";
import { failedWith, succeeded, type RunContext, type RunOutcome } from "../executor.ts";
import { headerList, pawlHeaders, type HttpRequest } from "../request.ts";
import { keepingWarning } from "../exit-codes.ts";
import { BodyText, BodyValue, responseOutcome, parseRetryAfter, type ResponseHeaders } from "./response.ts";
import type { Circuits } from "./circuit-breaker.ts";
import { failureText } from "./failures.ts";
import { isRefusedByGuard, type TargetWatch } from "./target-probes.ts";
import { BodyReason } from "../alerts/receiver-errors.ts";

export type Sending = {
  readonly request: HttpRequest;
  readonly origin: string;
  readonly signatures: HttpRequest["headers"];
  readonly context: RunContext;
  readonly circuits: Circuits;
  readonly system: System;
  /** Set if the run may wait for its target, and this attempt has sent nothing yet (H59). */
  readonly watch?: TargetWatch | undefined;
};

/** `isComplete` is true if the whole response was read, regardless of its status code. */
type EndCallback = (outcome: RunOutcome, isComplete: boolean) => void;

export class Exchange implements Dispatcher.DispatchHandler {
  private readonly sending: Sending;
  private ended: EndCallback | undefined;
  private outcome = succeeded;
  private isSent = false;
  private text: BodyText | undefined;
  private value: BodyValue | undefined;
  private reason: BodyReason | undefined;

  /** The attempt's signal must not be aborted yet. A later abort ends the exchange, even before `send()`. */
  constructor(sending: Sending, ended: EndCallback) {
    this.sending = sending;
    this.ended = ended;
    sending.context.signal.addEventListener("abort", this);
  }

  send(client: Client): void {
    const { request, signatures, context } = this.sending;
    const { url, method, body = null } = request;
    const headers = headerList(request.headers, signatures, pawlHeaders(context));
    client.dispatch({ path: url.pathname + url.search, method, headers, body }, this);
  }

  /** Called when the signal aborts. */
  handleEvent(): void {
    this.end(this.failure(messageOf(this.sending.context.signal.reason)), false);
  }

  /** undici calls this once it has a connection, before it writes anything. */
  onRequestStart(): void {
    this.isSent = true;
    this.sending.watch?.reached();
  }

  onResponseStart(_controller: unknown, status: number, headers: ResponseHeaders): void {
    if (status < 200) return;
    const { request, origin, context, circuits, system } = this.sending;
    circuits.answered(origin);
    this.outcome = responseOutcome(request, status, headers, parseRetryAfter(headers, system.wallMs()), context.codes);
    this.text = new BodyText(headers, context.output);
    if (context.news !== undefined) this.reason = new BodyReason();
    if (this.outcome.ok && context.keepsResult === true) this.value = new BodyValue(headers);
  }

  onResponseData(_controller: unknown, chunk: Uint8Array): void {
    this.text?.write(chunk);
    this.value?.write(chunk);
    this.reason?.write(chunk);
  }

  onResponseEnd(): void {
    const { request, context } = this.sending;
    const outcome = keepingWarning(this.outcome, this.value?.outcome(context) ?? this.outcome);
    this.end(this.reason?.explain(outcome, request, context) ?? outcome, true);
  }

  onResponseError(_controller: unknown, error: Error): void {
    if (this.ended === undefined) return;
    const {
      request,
      context: { logger, jobId, executionId },
    } = this.sending;
    if (error instanceof PawlError && error.cause !== undefined) {
      logger.warn({ jobId, executionId, reason: messageOf(error.cause) }, "a request was refused");
    }
    // If the job doesn't retry this HTTP status, the failure stays final even when the body is cut off.
    const hasGivenUp = !this.outcome.ok && this.outcome.isFinal === true;
    this.end(hasGivenUp ? this.outcome : this.failure(failureText(error, request.url), error), false);
  }

  /** `cause` is undefined if the attempt was aborted. */
  private failure(error: string, cause?: Error): RunOutcome {
    const { watch, context } = this.sending;
    if (this.isSent || context.hasSent) return failedWith(error);
    // A run that can't wait has simply timed out.
    if (cause === undefined ? watch === undefined : isRefusedByGuard(cause)) return failedWith(error);
    watch?.missed(cause !== undefined);
    return { ok: false, error, isUnsent: true };
  }

  private end(outcome: RunOutcome, isComplete: boolean): void {
    const { ended } = this;
    this.ended = undefined;
    this.sending.context.signal.removeEventListener("abort", this);
    ended?.(outcome, isComplete);
  }
}
