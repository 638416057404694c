// Owns: how a call is tried: over which servers, how often, and what is said when no try succeeded.
// (C2) A change is sent more than once only under the same Idempotency-Key, so that it is done at most once, or if it is `repeatable`.
// (C3) Once a try may have happened, the outcome of the call is unknown until a try succeeds: a later refusal says nothing of it.
// (C4) The requests of one change carry one id. Each that follows one that may have happened has a higher number, and stops it (H56).
//      Where that is known to work, a refusal that has looked for the key does say that nothing happened, despite C3.
// (C5) A patient caller ends near its patience, or after one try's timeout. If it gives up, its next change first stops what is still out.

import { CALL_HEADER, callHeader } from "../base/call-copies.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import type { ErrorCode } from "../base/errors.ts";
import { pause } from "../base/pause.ts";
import { ignoreErrors } from "../base/fallbacks.ts";
import { limits } from "../limits.ts";
import { silenceLimits } from "../limits/silence.ts";
import type { System } from "../system.ts";
import { AbandonedCalls } from "./abandoned-calls.ts";
import { failureOf, isGatewayRefusal, mayBeTooNew, oldServerRefusal, problemOf } from "./failure.ts";
import { HedgedTry, hedgingOf, provesNothingDone, type Hedging } from "./hedging.ts";
import { RetryAfter } from "./retry-after.ts";
import { CHECK_PATH, watchOf } from "./silence.ts";
import { staleAnswerOf, stalePathOf } from "./stale-reads.ts";
import type { StaleReads } from "./stale-reads.ts";
import { TransportError, isUnreachable } from "./transport.ts";
import type { StandingCall, Transport, TransportResponse } from "./transport.ts";

export type ClientCall = {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Path and query below the server, like "/api/v1/jobs". */
  readonly path: string;
  readonly body?: unknown;
  /** A body of NDJSON, instead of `body`. */
  readonly lines?: Uint8Array | string | undefined;
  /** A body that is JSON already, instead of `body`. */
  readonly json?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** True for what changes state; it is sent with an Idempotency-Key. */
  readonly change?: boolean;
  /** True for a change that does no harm when it is applied twice. It is sent without an Idempotency-Key. */
  readonly repeatable?: boolean;
  readonly idempotencyKey?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Of a long poll. */
  readonly waitMs?: number | undefined;
  readonly standing?: StandingCall | undefined;
};

export type CallerOptions = {
  readonly servers: readonly string[];
  readonly token: string;
  readonly transport: Transport;
  readonly system: System;
  readonly stale?: StaleReads | undefined;
  /** Keeps retrying for at least this long, so that a call outlasts an election. */
  readonly patienceMs?: number | undefined;
};

/** Returns a PawlError for a refusal that is said within an answer: it counts like one that is said by its status. */
type Read<T> = (response: TransportResponse, maybeDoneBefore?: boolean) => Promise<T | PawlError>;

/** What the requests of one call share. */
type Sending<T> = {
  readonly read: Read<T>;
  readonly hedging?: Hedging | undefined;
  readonly key?: string | undefined;
  readonly id?: string | undefined;
  readonly retryAfter?: RetryAfter | undefined;
  copy: number;
  maybeDone: boolean;
  bodyLength?: number | undefined;
  /** Set once the cluster is known to stop earlier copies. */
  stopsEarlier?: boolean;
  /** The answer to an earlier copy of a change, which came while a later one could still take effect. */
  earlier?: { readonly value: T };
};

/** The reason with which to abort a call that has waited too long. The next one then uses a new connection. */
export const NO_RESPONSE = new Error("no response in time");

/** What another server, or the same one a little later, may answer differently. */
export const worthRetrying: ReadonlySet<ErrorCode> = new Set([
  "history_incomplete", "no_quorum", "not_leader", "unavailable", "timeout", "overloaded",
]);

/** Of what is one character in JavaScript. */
const UTF8_MAX_BYTES = 3;
/** A patient caller's pauses stop growing early, so that it finds a new leader soon. */
const PATIENT_ROUND_MAX = 2;
/** A change that does nothing. As a later copy of a call, it still stops the earlier ones. */
const EMPTY_BATCH: ClientCall = { method: "POST", path: "/api/v1/jobs/batch?if_exists=keep", lines: "\n", change: true };

export class Caller {
  private readonly options: CallerOptions;
  private readonly abandoned = new AbandonedCalls();
  private turn = 0;
  private leader: object | undefined;
  private hasFailed = false;
  private isNewEnough = false;
  private idStart: string | undefined;
  private ids = 0;

  constructor(options: CallerOptions) {
    this.options = options;
  }

  /**
   * What `read` makes of the first successful answer. Throws a PawlError, whose outcome says whether a change may have happened. A call
   * with `lines` is copied only if it has `isAllDone`, which tells whether an answer refuses none of them.
   */
  async run<T>(call: ClientCall, read: Read<T>, isAllDone?: (answer: T) => boolean): Promise<T> {
    const { stale } = this.options;
    const path = stale === undefined || call.method !== "GET" ? undefined : stalePathOf(call.path);
    if (stale === undefined || path === undefined) return this.tryAll(call, read, isAllDone);
    try {
      if (!stale.isWanted()) return await this.tryAll(call, read);
    } catch (error) {
      if (!(error instanceof PawlError && error.code === "no_quorum" && stale.fallBack())) throw error;
    }
    return this.tryAll({ ...call, path }, (response) => {
      const answer = staleAnswerOf(response);
      if (answer !== undefined) stale.received(answer);
      return read(response);
    });
  }

  /** One try, for a loop that builds each request anew. Returns a failure instead of throwing it, and then moves to the next server. */
  async once<T>(call: ClientCall, read: Read<T>): Promise<T | PawlError> {
    if (!this.hasFailed) this.chooseServer();
    const { turn } = this;
    const result = await this.tryOnce(call, { read, hedging: "switch", copy: 0, maybeDone: false });
    this.hasFailed = result instanceof PawlError;
    if (result instanceof PawlError && this.turn === turn) this.turn++;
    return result;
  }

  /** Tries every server at least once. Throws the failure that says most, and starts the next call at the server that it came from. */
  private async tryAll<T>(call: ClientCall, read: Read<T>, isAllDone?: (answer: T) => boolean): Promise<T> {
    const triesMax = Math.max(limits.clientTriesMax, this.options.servers.length);
    const key = call.change === true && call.repeatable !== true ? (call.idempotencyKey ?? this.newKey()) : undefined;
    const { system, patienceMs } = this.options;
    const untilMs = patienceMs === undefined ? undefined : system.monotonicMs() + patienceMs;
    const endMs = untilMs === undefined || call.waitMs !== undefined
      ? Infinity
      : untilMs + Math.max(0, limits.clientTimeoutMs - (patienceMs ?? 0)) + silenceLimits.lastTryMs;
    const retryAfter = new RetryAfter(this.options.servers, system);
    let waitedMs = 0;
    const id = call.change === true && this.options.transport.renewal !== undefined ? this.newId() : undefined;
    const isImport = call.lines !== undefined && isAllDone === undefined;
    const hedging = isImport ? undefined : hedgingOf(call.method, call.path, call.change === true);
    const sending: Sending<T> = { read, hedging, key, id, retryAfter, copy: 0, maybeDone: false };
    this.chooseServer();
    let best: { readonly failure: PawlError; readonly turn: number } | undefined;
    for (let tried = 1; ; tried++) {
      const { turn } = this;
      const result: T | PawlError = await (tried === 1 ? this.tryInTurn(call, sending) : this.tryUntil(endMs, call, sending));
      if (!(result instanceof PawlError)) return truest(sending, result, isAllDone);
      sending.maybeDone ||= call.change === true && result.outcome === "unknown";
      const isFinal = !worthRetrying.has(result.code) || call.signal?.aborted === true;
      if (best === undefined || isFinal || weightOf(result) >= weightOf(best.failure)) best = { failure: result, turn };
      const next = retryAfter.next(turn);
      const patienceLeftMs = untilMs === undefined ? undefined : untilMs - system.monotonicMs();
      // A patient caller makes its last try when its time is up, even if it was asked to wait longer.
      const waitMs = Math.min(next.waitMs, patienceLeftMs ?? Infinity);
      waitedMs += waitMs;
      const isSpent = patienceLeftMs === undefined
        ? tried >= triesMax || waitedMs > limits.clientTimeoutMs
        : patienceLeftMs <= 0 && (tried >= triesMax || next.waitMs > 0 || system.monotonicMs() >= endMs);
      if (isFinal || isSpent) {
        this.turn = best.turn;
        const isProven = sending.stopsEarlier === true && key !== undefined && provesNothingDone(call.path, result);
        if (sending.maybeDone && !isProven && id !== undefined && patienceMs !== undefined) this.abandon(sending);
        if (sending.earlier !== undefined) return sending.earlier.value;
        throw sending.maybeDone && !isProven ? asUnknown(best.failure) : best.failure;
      }
      // Calls that fail together must move on by one server, not by one each.
      this.turn = next.turn;
      if (waitMs > 0) await pause(system, waitMs, call.signal);
      // Another server at once; when all had their turn, a little later.
      const round = tried - this.options.servers.length;
      if (round >= 0) await this.pause(untilMs === undefined ? round : Math.min(round, PATIENT_ROUND_MAX));
    }
  }

  /** A large body isn't cut off, because on a slow link it may need all of its time. */
  private async tryUntil<T>(endMs: number, call: ClientCall, sending: Sending<T>): Promise<T | PawlError> {
    if (endMs === Infinity || (sending.bodyLength ?? 0) > silenceLimits.copiedBodyMax) return this.tryInTurn(call, sending);
    const { system } = this.options;
    const late = new AbortController();
    const timer = system.after(Math.max(0, endMs - system.monotonicMs()), () => late.abort(NO_RESPONSE));
    const signal = call.signal === undefined ? late.signal : AbortSignal.any([call.signal, late.signal]);
    return this.tryInTurn({ ...call, signal }, sending).finally(() => timer.cancel());
  }

  private tryInTurn<T>(call: ClientCall, sending: Sending<T>): Promise<T | PawlError> {
    if (this.abandoned.isEmpty || call.change !== true || sending.maybeDone) return this.tryOnce(call, sending);
    return this.abandoned.stopAll(call.signal).then((failure) => failure ?? this.tryOnce(call, sending));
  }

  /** A token that may not create jobs can't send the empty batch, and must still be able to go on. */
  private abandon({ id, copy }: Sending<unknown>): void {
    const sending: Sending<string> = { read: textOf, hedging: "change", id, copy, maybeDone: true };
    this.abandoned.add(async () => {
      const result = await this.tryOnce(EMPTY_BATCH, sending);
      if (!(result instanceof PawlError)) return undefined;
      // A token that is refused has stopped nothing, and it may be accepted again.
      return result.code === "unauthorized" || worthRetrying.has(result.code) || isGatewayRefusal(result) ? result : undefined;
    });
  }

  private chooseServer(): void {
    const watch = watchOf(this.options);
    const found = watch?.leader.found;
    if (found !== undefined && found !== this.leader) this.turn = this.turnOf((this.leader = found).server);
    this.turn = watch?.firstHeard(this.turn) ?? this.turn;
  }

  /** A whole round later for the present address, so that `once` sees that the turn has moved. */
  private turnOf(server: string): number {
    const { turn, options: { servers } } = this;
    return turn + ((servers.indexOf(server) - (turn % servers.length) + servers.length) % servers.length || servers.length);
  }

  private tryOnce<T>(call: ClientCall, sending: Sending<T>): Promise<T | PawlError> {
    const { server, options: { servers } } = this;
    const [watch, { hedging }] = [watchOf(this.options), sending];
    const { maybeDone } = sending;
    if (watch === undefined || hedging === undefined) return this.send(call, sending, server, call.signal);
    return HedgedTry.run(watch, {
      hedging, servers, server, waitMs: call.waitMs ?? 0, signal: call.signal, standing: call.standing, isFinal: isFinalFailure,
      isTooLarge: () => (sending.bodyLength ?? 0) > silenceLimits.copiedBodyMax,
      isProof: (failure) => provesNothingDone(call.path, failure),
      send: (to, signal, isCopy) => {
        if (isCopy && hedging === "change") sending.maybeDone = sending.stopsEarlier = true;
        return this.send(call, sending, to, signal);
      },
      moveTo: (next) => {
        if (servers[this.turn % servers.length] === server) this.turn = this.turnOf(next);
      },
      succeeded: (value) => void (sending.earlier ??= { value }),
      refused: () => void (sending.maybeDone = maybeDone),
    });
  }

  private async send<T>(call: ClientCall, sending: Sending<T>, server: string, signal: AbortSignal | undefined): Promise<T | PawlError> {
    const { token, transport, system } = this.options;
    const { method, path, lines, waitMs, standing } = call;
    const { key, id, read, retryAfter, maybeDone } = sending;
    const body = lines ?? withinLimit(call.json ?? JSON.stringify(call.body));
    sending.bodyLength = body?.length;
    const headers: Record<string, string> = { authorization: `Bearer ${token}` };
    if (body !== undefined) headers["content-type"] = lines === undefined ? "application/json" : "application/x-ndjson";
    if (key !== undefined) headers["idempotency-key"] = key;
    if (maybeDone) sending.copy = Math.min(sending.copy + 1, silenceLimits.copyNumberMax);
    if (id !== undefined) headers[CALL_HEADER] = callHeader({ id, copy: sending.copy });
    if (call.headers !== undefined) Object.assign(headers, call.headers);
    const [watch, sentAtMs] = [watchOf(this.options), system.monotonicMs()];
    try {
      const ofPoll = (waitMs || standing) && { waitMs, ...(standing && { standing }) };
      const response = await transport.send({ server, method, path, headers, body, signal, ...ofPoll });
      watch?.heard(server, response, standing?.replies);
      if (response.status < 300) return await read(response, maybeDone);
      const failure = failureOf(response.status, await textOf(response), call.change === true);
      retryAfter?.note(server, response, failure);
      return mayBeTooNew(failure) && path !== CHECK_PATH ? ((await this.refusalIfOld(signal, server)) ?? failure) : failure;
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      if (signal?.aborted !== true || signal.reason === NO_RESPONSE) watch?.failed(server, sentAtMs, waitMs ?? 0, error.maybeSent);
      const outcome = call.change === true && error.maybeSent ? "unknown" : "rejected";
      return new PawlError("unavailable", error.message, { outcome, cause: error });
    }
  }

  /** Ordinary responses name no version, so this asks for it. Once a server has turned out to be new enough, it asks no more. */
  private async refusalIfOld(signal: AbortSignal | undefined, server: string): Promise<PawlError | undefined> {
    if (this.isNewEnough) return undefined;
    const request = this.send({ method: "GET", path: CHECK_PATH }, { read: textOf, copy: 0, maybeDone: false }, server, signal);
    // A simulated cluster throws, because it lacks this route.
    const me = await request.catch(ignoreErrors("unprocessable"));
    if (typeof me !== "string") return undefined;
    const refusal = oldServerRefusal(problemOf(me)["version"]);
    this.isNewEnough = refusal === undefined;
    return refusal;
  }

  private get server(): string {
    return this.options.servers[this.turn % this.options.servers.length] as string;
  }

  /** Doubles from try to try and varies by half, so that clients that failed together do not come back together. */
  async pause(round: number): Promise<void> {
    const { system } = this.options;
    const delayMs = Math.min(limits.clientRetryMaxMs, limits.clientRetryMinMs * 2 ** round) * (0.5 + system.random() / 2);
    await new Promise<void>((resolve) => void system.after(delayMs, resolve));
  }

  /** Cheaper than a key. The random end tells apart processes that were restored from one snapshot. */
  private newId(): string {
    return `${(this.idStart ??= this.newKey())}-${++this.ids}-${Math.floor(this.options.system.random() * 2 ** 30)}`;
  }

  /** Unique, not secret: a key only counts together with a principal. */
  private newKey(): string {
    const part = (): string => Math.floor(this.options.system.random() * 2 ** 32).toString(16).padStart(8, "0");
    return part() + part() + part() + part();
  }
}

function isFinalFailure({ code }: PawlError): boolean {
  return !worthRetrying.has(code);
}

/** With a key, a later copy repeats the first answer. Without one, it finds the work done, so only the earlier answer says who did it. */
function truest<T>({ earlier, key }: Sending<T>, newest: T, isAllDone?: (answer: T) => boolean): T {
  return earlier !== undefined && key === undefined && isAllDone?.(earlier.value) !== false ? earlier.value : newest;
}

/** Larger bodies are refused here: servers break off while they come, and nobody could tell why. */
function withinLimit(text: string | undefined): string | undefined {
  if (text === undefined || text.length <= limits.bodyMaxBytes / UTF8_MAX_BYTES) return text;
  const bytes = new TextEncoder().encode(text).length;
  if (bytes <= limits.bodyMaxBytes) return text;
  const kept = `${limits.payloadMaxBytes} for a payload`;
  throw new PawlError("too_large", `the request is ${bytes} bytes; the limit is ${limits.bodyMaxBytes}, and ${kept}`);
}

/** How much a failure says, from no connection over a broken one and a bare "unavailable" to a node's own reason. */
function weightOf({ code, cause }: PawlError): number {
  if (cause instanceof TransportError) return isUnreachable(cause) ? 0 : 1;
  return code === "unavailable" ? 2 : 3;
}

export function asUnknown(error: PawlError): PawlError {
  return new PawlError(error.code, error.message, { field: error.field, reason: error.reason, outcome: "unknown", cause: error });
}

/** The whole body as text. Throws a TransportError when it breaks off. */
export async function textOf(response: TransportResponse): Promise<string> {
  if (typeof response.text === "string") return response.text;
  const decoder = new TextDecoder();
  let text = "";
  let bytes = 0;
  try {
    for await (const chunk of response.body) {
      bytes += chunk.length;
      if (bytes > limits.clientAnswerMaxBytes) throw new PawlError("too_large", `response exceeds ${limits.clientAnswerMaxBytes} bytes`);
      text += decoder.decode(chunk, { stream: true });
    }
  } catch (error) {
    throw new TransportError(`the response was cut off: ${messageOf(error)}`, true, error);
  }
  return text + decoder.decode();
}
