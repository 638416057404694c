// Handles the long polls of HTTP workers: forwards each call to the core and waits for the reply. A call can carry output, checkpoints and
// results. The output and checkpoints are stored before the results are forwarded, and only for the worker's own attempts.

import { assert, PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { Connections } from "../../net/connections.ts";
import type { System, Timer } from "../../system.ts";
import type { OutputSink } from "../../worker/executor.ts";
import type { CallDoor, CallMessage, CallReply, CallResult, CallVerdict, OwnAttempt, TakeCall } from "../../worker/remote/calls.ts";
import type { WorkerDoor } from "../../worker/remote/backend.ts";
import type { Access } from "../access/access.ts";
import type { Backend } from "../backend.ts";
import { parseBody } from "../json.ts";
import type { Call, StandingLink } from "../registry.ts";
import { bodyCheck } from "../validation.ts";
import { isValidStep, validReport, type ValidReport } from "./reports.ts";
import { laterResults, reportFields, type TakeBody, type TakeReply } from "./take-schemas.ts";
import { callFrom, counterOf, replyFrom, replyJson, resultsFrom, showsProgress, stepFrom, type SentResult } from "./take-wire.ts";

export type TakeParts = {
  readonly backend: Pick<Backend, "workers" | "workerCalls" | "query" | "heartbeat">;
  readonly system: System;
  readonly access: Pick<Access, "holdOpen">;
  readonly connections: Pick<Connections, "attached">;
};

/** `ended` is set to the reason once the request is aborted. */
type Request = { readonly id: number; ended: CallVerdict | undefined };
type Taken = Extract<CallVerdict, { kind: "taken" }>;

/** Errors that mean the attempt is over, so its checkpoint is no longer needed. */
const OBSOLETE: ReadonlySet<string> = new Set(["stale_token", "conflict", "not_found"]);
const checkLaterResults = bodyCheck(laterResults, "the body", () => undefined);
const STOPPING = "this node is stopping; try another node";

export class TakeCalls {
  private readonly parts: TakeParts;
  private readonly door: WorkerDoor;
  private readonly core: CallDoor;
  private readonly waiting = new Map<number, (verdict: CallVerdict) => void>();
  /** What sends the interim replies of each standing call. */
  private readonly standing = new Map<number, (verdict: Taken) => void>();
  /** Output sinks by fencing token, least recently used first. Without this cache, every call would start a new output part. */
  private readonly sinks = new Map<number, OutputSink>();
  private lastId = 0;
  private openCount = 0;
  private ticking: Timer | undefined;
  private isClosing = false;

  constructor(parts: TakeParts) {
    const { workers, workerCalls } = parts.backend;
    if (workers === undefined || workerCalls === undefined) throw new PawlError("unavailable", "this node doesn't accept workers");
    this.parts = parts;
    this.door = workers;
    this.core = workerCalls;
    workerCalls.listen(
      (reply) => this.settle(reply),
      (token) => workerCalls.tell({ kind: "alive", token }),
    );
  }

  async take(httpCall: Call<TakeBody, unknown>): Promise<Buffer> {
    const screened = screenSteps(httpCall.body);
    const link = screened.body.steps === undefined ? httpCall.link?.standing : undefined;
    const call = callFrom(httpCall.param("name"), screened.body, httpCall.caller, link !== undefined);
    if (this.isClosing) throw new PawlError("unavailable", STOPPING);
    this.needReady();
    if (this.openCount >= limits.takeCallsMax) throw new PawlError("overloaded", "this node has too many open worker calls");
    const request = this.watched(httpCall);
    this.openCount++;
    try {
      await this.storeProgress(request, call, screened.body);
      const asked = this.ask(request, { kind: "call", id: request.id, call });
      if (link !== undefined) this.stand(request.id, screened.body, link);
      const verdict = await asked;
      assert(verdict.kind === "taken", "a call is taken or refused");
      if (this.sinks.size > 0) for (const { token } of call.results) this.sinks.delete(token);
      return replyJson(screened.complete(replyFrom(screened.body, verdict, this.parts.system.wallMs())));
    } finally {
      this.openCount--;
      this.standing.delete(request.id);
    }
  }

  private stand(id: number, { features, newest }: TakeBody, link: StandingLink): void {
    const body = { ...(features && { features }), ...(newest && { newest }) };
    this.standing.set(id, (verdict) => link.reply(replyJson(replyFrom(body, verdict, this.parts.system.wallMs()))));
    link.listen((bytes) => {
      try {
        this.passResults(id, body, bytes);
      } catch (error) {
        // These results stay unconfirmed. The worker's next call has them again, and is told what is wrong.
        if (!(error instanceof PawlError)) throw error;
      }
    });
  }

  /** The next call repeats what is unconfirmed, and would store output twice. So a result that brings such things is left to it. */
  private passResults(id: number, first: Partial<TakeBody>, bytes: Uint8Array): void {
    const { results: sent = [] } = checkLaterResults(parseBody(bytes, false, reportFields) ?? null);
    const results = resultsFrom(sent, first).filter((result, at) => !hasMoreToStore(sent[at] as SentResult, result));
    this.core.tell({ kind: "results", id, results });
    if (this.sinks.size > 0) for (const { token } of results) this.sinks.delete(token);
  }

  /** HTTP workers get no secrets, so they don't need to wait for the cluster key. */
  private needReady(): void {
    try {
      this.door.needReady();
    } catch (error) {
      if (!(error instanceof PawlError) || error.code !== "upgrade_pending") throw error;
    }
  }

  /** Aborts the request if the caller disconnects or its token becomes invalid. */
  private watched({ link, caller }: Call<TakeBody, unknown>): Request {
    const request: Request = { id: ++this.lastId, ended: undefined };
    if (link === undefined) return request;
    const end = (text: string): void => {
      request.ended = unavailable(text);
      this.abandon(request.id, request.ended);
    };
    if (link.isClosed()) end("the caller disconnected");
    link.response.once("close", () => end("the caller disconnected"));
    this.parts.access.holdOpen(link.response, link.headers, caller, () => end("the token or its permissions changed; call again"));
    // Count this as a worker connection, so it doesn't use up the limit for other callers.
    this.parts.connections.attached(link.peer);
    return request;
  }

  /** Sends a message to the core, and throws on rejection. If a fencing token looks too new, this node catches up and retries. */
  private async ask(request: Request, message: CallMessage): Promise<CallVerdict> {
    let verdict = await this.send(request, message);
    if (verdict.kind === "ahead") {
      await this.parts.backend.query({ kind: "nodes" }, "linearizable");
      verdict = await this.send(request, message);
    }
    if (verdict.kind === "ahead") {
      throw new PawlError("conflict", "this call names a token that this cluster never issued; start again with a new instance");
    }
    if (verdict.kind !== "refused") return verdict;
    throw new PawlError(verdict.code, verdict.text);
  }

  private send({ id, ended }: Request, message: CallMessage): Promise<CallVerdict> {
    if (ended !== undefined || this.isClosing) return Promise.resolve(ended ?? unavailable(STOPPING));
    return new Promise((resolve) => {
      this.waiting.set(id, resolve);
      this.core.tell(message);
      this.ticking ??= this.parts.system.after(limits.takeTickMs, () => this.tick());
    });
  }

  private tick(): void {
    this.ticking = undefined;
    if (this.waiting.size === 0) return;
    this.core.tell({ kind: "tick" });
    this.ticking = this.parts.system.after(limits.takeTickMs, () => this.tick());
  }

  private settle(reply: CallReply): void {
    if (reply.kind === "taken" && reply.isInterim === true) return this.standing.get(reply.id)?.(reply);
    this.waiting.get(reply.id)?.(reply);
    this.waiting.delete(reply.id);
  }

  private abandon(id: number, verdict: CallVerdict): void {
    if (!this.waiting.has(id)) return;
    this.core.tell({ kind: "hang_up", id });
    this.settle({ id, ...verdict });
  }

  private async storeProgress(request: Request, call: TakeCall, { running = [], results = [] }: Partial<TakeBody>): Promise<void> {
    const sent = [...running.filter(showsProgress), ...results.filter((one, at) => hasMoreToStore(one, call.results[at]))];
    const inSteps = running.filter(({ current_step: step }) => step !== undefined && isValidStep(step));
    if (sent.length + inSteps.length === 0) return;
    const tokens = [...sent, ...inSteps].map(({ token }) => counterOf(token));
    const verdict = await this.ask(request, { kind: "describe", id: request.id, worker: call.worker, tokens });
    assert(verdict.kind === "described", "attempts are described or refused");
    const own = new Map(verdict.attempts.map((attempt) => [attempt.token, attempt]));
    for (const { token, current_step: current } of inSteps) {
      const attempt = own.get(counterOf(token));
      const step = current ? { name: current.name, startedAtMs: this.parts.system.wallMs() - current.running_ms } : null;
      if (attempt !== undefined) this.door.progress({ executionId: attempt.executionId, token: attempt.token, step });
    }
    await Promise.all(
      sent.map(async (report, at) => {
        const attempt = own.get(tokens[at] as number);
        if (attempt !== undefined) await this.store(call.worker.node, attempt, validReport(report));
      }),
    );
  }

  private async store(worker: string, own: OwnAttempt, { output, checkpoint, progress, omission }: ValidReport): Promise<void> {
    const { executionId, token } = own;
    // Forward the heartbeat. Otherwise, if the worker calls a different member next, the attempt would look stalled there.
    if (own.needsHeartbeats) await this.parts.backend.heartbeat(worker, executionId, token);
    if (checkpoint !== undefined) {
      try {
        await this.door.save(executionId, token, { text: checkpoint });
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        if (!OBSOLETE.has(error.code)) throw new PawlError("unavailable", `a checkpoint was not saved: ${error.message}`);
      }
    }
    if (progress !== undefined) this.door.progress({ executionId, token, text: progress });
    if (output) this.sinkOf(own).write("log", output);
    if (own.keepsResult && omission !== undefined) this.sinkOf(own).write("log", `warn ${omission}\n`);
  }

  private sinkOf({ token, executionId, attempt, keepOutputMs }: OwnAttempt): OutputSink {
    const sink = this.sinks.get(token) ?? this.door.output(executionId, attempt, keepOutputMs);
    this.sinks.delete(token);
    this.sinks.set(token, sink);
    if (this.sinks.size > limits.slotsMax) this.sinks.delete(this.sinks.keys().next().value as number);
    return sink;
  }

  close(): void {
    this.isClosing = true;
    this.ticking?.cancel();
    for (const id of this.waiting.keys()) this.abandon(id, unavailable(STOPPING));
  }
}

function hasMoreToStore(sent: SentResult, result: CallResult | undefined): boolean {
  return showsProgress(sent) || Boolean(result?.omission);
}

function unavailable(text: string): CallVerdict {
  return { kind: "refused", code: "unavailable", text };
}

// An invalid step in an HTTP worker's call fails only the run that it belongs to. Rejecting the whole call would stop the worker.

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
