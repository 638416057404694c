// One request and its response, using undici's handler interface to avoid creating streams and promises for the body. An exchange ends
// exactly once. If it ends early, the caller must destroy the client to stop the request.

import type { Client, Dispatcher } from "undici";
import { messageOf, PawlError } from "../../base/errors.ts";
import type { System } from "../../system.ts";
import { failedWith, succeeded, type OutputSink, type RunContext, type RunOutcome } from "../executor.ts";
import { headerList, pawlHeaders, type HttpRequest } from "../request.ts";
import { keepingWarning, statusOutcome } from "../exit-codes.ts";
import type { Circuits } from "./circuit-breaker.ts";
import { failureText } from "./failures.ts";
import { isRefusedByGuard, type TargetWatch } from "./target-probes.ts";
import { BodyReason } from "../alerts/webhook.ts";
import { TextDecoder } from "node:util";
import { DateTime } from "luxon";
import type { Holder, MemoryBudget } from "../../base/memory-budget.ts";
import { orElse } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import { jsonOrText, RESULT_SOURCE_MAX_BYTES, resultOmitted, succeededWith, type ResultContext } from "../../handler/values.ts";
import { isUnknownAuthority } from "../../base/outgoing-http.ts";

export type Sending = {
  readonly request: HttpRequest;
  readonly origin: string;
  readonly signatures: HttpRequest["headers"];
  readonly context: RunContext;
  readonly circuits: Circuits;
  readonly partialResults: MemoryBudget;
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
    const outcome = responseOutcome(request, status, headers, parseRetryAfter(headers, system.wallMs()), context.codes);
    this.outcome = !outcome.ok && (status === 502 || status === 503) ? { ...outcome, cause: "unavailable" } : outcome;
    this.text = new BodyText(headers, context.output);
    if (context.news !== undefined) this.reason = new BodyReason();
    if (this.outcome.ok && context.keepsResult === true)
      this.value = new BodyValue(headers, context.namespace, this.sending.partialResults);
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
    if (cause !== undefined && isRefusedByGuard(cause)) return { ok: false, error, cause: "forbidden" };
    // A run that can't wait has simply timed out.
    if (cause === undefined && watch === undefined) return failedWith(error);
    watch?.missed(cause !== undefined);
    return { ok: false, error, isUnsent: true, ...(cause && isUnknownAuthority(cause) && { isUntrustedTarget: true }) };
  }

  private end(outcome: RunOutcome, isComplete: boolean): void {
    const { ended } = this;
    this.ended = undefined;
    this.value?.cut();
    this.sending.context.signal.removeEventListener("abort", this);
    ended?.(outcome, isComplete);
  }
}

// Interprets a target's response: its status, Retry-After and body (RFC 9110, sections 8.3.2, 10.2.3 and 15.4). The URL in a Location
// header may contain a token. So we show only the scheme, the host, and those parts of the path that are ordinary words.

type ResponseHeaders = Dispatcher.ResponseData["headers"];

const REDIRECTS = [301, 302, 303, 307, 308];
/** Up to four words, each optionally followed by a short number: "daily-report", "v2", "Login.aspx". */
const PLAIN_SEGMENT = /^(?:[A-Z]?[a-z]{0,14}\d{0,4})(?:[._-][A-Z]?[a-z]{0,14}\d{0,4}){0,3}$/;
const PATH_SHOWN_CHARS = 100;

/** Returns an error message if the status is unexpected. `waitMs` is the Retry-After delay, or 0. */
export function statusError(request: HttpRequest, status: number, headers: ResponseHeaders, waitMs: number): string | undefined {
  if (isExpected(request, status)) return undefined;
  const text = `HTTP ${status}, expected ${request.expected?.join(", ") ?? "200-299"}`;
  const remarks = remarksOn(request, status, headers, waitMs);
  return remarks === "" ? text : `${text}: ${remarks}`;
}

/** `codes` is the job's `status_codes`. */
function responseOutcome(request: HttpRequest, status: number, headers: ResponseHeaders, waitMs: number, codes?: string): RunOutcome {
  if (codes === undefined) {
    const error = statusError(request, status, headers, waitMs);
    return error === undefined ? succeeded : failedWith(error, waitMs);
  }
  const remarks = remarksOn(request, status, headers, waitMs);
  return statusOutcome({ status, isExpected: isExpected(request, status), remarks, waitMs }, codes);
}

function isExpected({ expected }: HttpRequest, status: number): boolean {
  return expected?.includes(status) ?? (status >= 200 && status <= 299);
}

function remarksOn(request: HttpRequest, status: number, headers: ResponseHeaders, waitMs: number): string {
  const wait = waitMs > 0 ? `the target asked to wait ${Math.ceil(waitMs / 1_000)} s` : "";
  return [remarkOn(request, status, headers), wait].filter((remark) => remark !== "").join("; ");
}

function remarkOn(request: HttpRequest, status: number, headers: ResponseHeaders): string {
  if (status === 304) return "not modified, according to the conditions in payload.headers";
  if (!REDIRECTS.includes(status)) return "";
  const target = redactLocation(valueOf(headers, "location"), request.url);
  return `redirects are not followed${target === undefined ? "" : ` (to ${target})`}`;
}

function valueOf(headers: ResponseHeaders, name: string): string {
  const value = headers[name] ?? "";
  return typeof value === "string" ? value : (value[0] ?? "");
}

function redactLocation(location: string, from: URL): string | undefined {
  if (location === "" || !URL.canParse(location, from.href)) return undefined;
  const { origin, pathname } = new URL(location, from.href);
  if (origin === "null") return undefined;
  if (pathname === from.pathname) return origin;
  const path = pathname
    .split("/")
    .map((segment) => (PLAIN_SEGMENT.test(segment) ? segment : "***"))
    .join("/");
  return origin + (path.length > PATH_SHOWN_CHARS ? `${path.slice(0, PATH_SHOWN_CHARS)}...` : path);
}

/** Returns the Retry-After delay, or 0. A date is measured against the response's Date header, if there is one. */
export function parseRetryAfter(headers: ResponseHeaders, wallMs: number): number {
  const asked = valueOf(headers, "retry-after").trim();
  if (asked === "") return 0;
  if (/^\d+$/.test(asked)) return Math.min(Number(asked) * 1_000, Number.MAX_SAFE_INTEGER);
  const untilMs = dateMs(asked);
  if (untilMs === undefined) return 0;
  return Math.max(0, untilMs - (dateMs(valueOf(headers, "date")) ?? wallMs));
}

function dateMs(text: string): number | undefined {
  const date = DateTime.fromHTTP(text, { zone: "utc" });
  return date.isValid ? date.toMillis() : undefined;
}

/** Writes the start of a body to the output, converting any known charset to UTF-8. */
export class BodyText {
  private readonly output: OutputSink;
  private readonly decoder: TextDecoder | undefined;
  private leftBytes: number = limits.responseMaxBytes;

  constructor(headers: ResponseHeaders, output: OutputSink) {
    this.output = output;
    this.decoder = decoderFor(headers);
  }

  write(chunk: Uint8Array): void {
    if (this.leftBytes <= 0) return;
    const kept = chunk.subarray(0, this.leftBytes);
    this.leftBytes -= kept.length;
    this.output.write("response", this.decoder?.decode(kept, { stream: true }) ?? kept);
  }
}

/** Buffers a response body so that it can be stored as the run's result. Thousands of bodies may never end, so they share a budget. */
class BodyValue implements Holder {
  readonly owner: string;
  private readonly decoder: TextDecoder;
  private readonly budget: MemoryBudget;
  /** One buffer that doubles, because a body can come a byte at a time. Undefined once it is cut. */
  private buffer: Uint8Array | undefined = new Uint8Array(0);
  private length = 0;

  constructor(headers: ResponseHeaders, namespace: string | undefined, budget: MemoryBudget) {
    this.owner = namespace ?? "default";
    this.decoder = decoderFor(headers) ?? new TextDecoder();
    this.budget = budget;
  }

  bytes(): number {
    return this.buffer?.length ?? 0;
  }

  cut(): void {
    this.buffer = undefined;
    this.budget.forget(this);
  }

  write(chunk: Uint8Array): void {
    const at = this.length;
    this.length += chunk.length;
    if (this.length > RESULT_SOURCE_MAX_BYTES) this.cut();
    if (this.buffer === undefined) return;
    if (this.length <= this.buffer.length) return this.buffer.set(chunk, at);
    const larger = new Uint8Array(Math.min(Math.max(this.length, 2 * at), RESULT_SOURCE_MAX_BYTES));
    larger.set(this.buffer);
    larger.set(chunk, at);
    this.buffer = larger;
    this.budget.note(this);
  }

  outcome(context: ResultContext): RunOutcome {
    if (this.length > RESULT_SOURCE_MAX_BYTES) return resultOmitted(`the response is too large (${this.length} bytes)`, context);
    if (this.buffer === undefined) return resultOmitted("the node had no room for it, because too many responses were unfinished", context);
    return succeededWith(jsonOrText(this.decoder.decode(this.buffer.subarray(0, this.length))), context);
  }
}

function decoderFor(headers: ResponseHeaders): TextDecoder | undefined {
  const charset = /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(valueOf(headers, "content-type"))?.[1];
  if (charset === undefined || headers["content-encoding"] !== undefined) return undefined;
  // An unknown charset leaves the bytes unchanged.
  const decoder = orElse(() => new TextDecoder(charset), undefined);
  return decoder?.encoding === "utf-8" ? undefined : decoder;
}
