// Handles the long polls of HTTP workers: forwards each call to the core and waits for the reply. A call can carry output, checkpoints and
// results. The output and checkpoints are stored before the results are forwarded, and only for the worker's own attempts.

import { assert, PawlError } from "../../base/errors.ts";
import { Kept } from "../../base/kept.ts";
import { executionId } from "../../base/token.ts";
import type { SpecSettings } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import type { Connections } from "../../net/connections.ts";
import type { System, Timer } from "../../system.ts";
import type { OutputSink } from "../../worker/executor.ts";
import type { CallDoor, CallMessage, CallReply, CallResult, CallVerdict, OwnAttempt } from "../../worker/remote/calls.ts";
import type { TakeCall, TakenVerdict } from "../../worker/remote/calls.ts";
import type { WorkerDoor } from "../../worker/remote/backend.ts";
import type { Access } from "../access/access.ts";
import type { Backend } from "../backend.ts";
import { parseBody } from "../json.ts";
import type { Call, StandingLink } from "../registry.ts";
import { bodyCheck } from "../validation.ts";
import { HeldParts } from "./held-parts.ts";
import { isValidStep, validReport, type ValidReport } from "./reports.ts";
import { laterResults, reportFields, type TakeBody } from "./take-schemas.ts";
import { replyFields, replyJson, type Recipient, type TakeFields } from "./take-reply.ts";
import { callFrom, counterOf, resultsFrom, showsProgress, stepFrom, type SentResult } from "./take-wire.ts";

export type TakeParts = {
  readonly backend: Pick<Backend, "workers" | "workerCalls" | "query" | "heartbeat">;
  readonly system: System;
  readonly access: Pick<Access, "holdOpen">;
  readonly connections: Pick<Connections, "attached">;
};

/** `ended` is set to the reason once the request is aborted. */
type Request = { readonly id: number; ended: CallVerdict | undefined };
/** The facts needed to store the output of an attempt that a standing call has delivered. */
type Brought = { readonly idSpace: string; readonly sequence: number; readonly attempt: number; readonly settings: SpecSettings };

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
  private readonly standing = new Map<number, (verdict: TakenVerdict) => void>();
  /** Output sinks by fencing token, least recently used first. Without this cache, every call would start a new output part. */
  private readonly sinks = new Map<number, OutputSink>();
  /** The tokens whose last output came in a part. The worker's next call repeats such a result if it is unconfirmed. */
  private readonly stored = new Kept<number, true>(2 * limits.slotsMax);
  private readonly held: HeldParts;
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
    this.held = new HeldParts(parts.system);
    workerCalls.listen(
      (reply) => this.settle(reply),
      (token) => workerCalls.tell({ kind: "alive", token }),
    );
  }

  async take(httpCall: Call<TakeBody, unknown>): Promise<Buffer> {
    const screened = screenSteps(httpCall.body);
    const link = screened.body.steps === undefined ? httpCall.link?.standing : undefined;
    const call = callFrom(httpCall.param("name"), screened.body, httpCall.caller, link?.quietMs);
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
      const recipient = { features: screened.body.features, wallMs: () => this.parts.system.wallMs() };
      return Buffer.from(replyJson(screened.complete(replyFields(screened.body, verdict)), verdict.starts, recipient));
    } finally {
      this.openCount--;
      this.standing.delete(request.id);
    }
  }

  private stand(id: number, { features, newest }: TakeBody, link: StandingLink): void {
    const body = { ...(features && { features }), ...(newest && { newest }) };
    const brought = new Map<number, Brought>();
    let idSpace = "";
    const recipient: Recipient = {
      features,
      wallMs: () => this.parts.system.wallMs(),
      onStart: ({ token, sequence, attempt }, settings) => void brought.set(token, { idSpace, sequence, attempt, settings }),
    };
    this.standing.set(id, (verdict) => {
      idSpace = verdict.starts?.idSpace ?? "";
      for (const token of verdict.cancel) brought.delete(token);
      link.reply(replyJson(replyFields(body, verdict), verdict.starts, recipient));
    });
    link.listen((bytes) => this.held.add(() => this.passPart(id, body, bytes, brought)));
  }

  /** A result that isn't passed on stays unconfirmed. The worker repeats it in its next call, whose response names any error. */
  private passPart(id: number, first: Partial<TakeBody>, bytes: Uint8Array, brought: Map<number, Brought>): void {
    // The next call may have stored the output by now.
    if (!this.waiting.has(id)) return;
    try {
      const { results: sent = [] } = checkLaterResults(parseBody(bytes, false, reportFields) ?? null);
      const results = resultsFrom(sent, first).filter((result, at) => this.storeAtOnce(sent[at] as SentResult, result, brought));
      this.core.tell({ kind: "results", id, results });
      if (this.sinks.size > 0) for (const { token } of results) this.sinks.delete(token);
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
    }
  }

  /** Returns false if the result brings something that only the core can say how to store. */
  private storeAtOnce(sent: SentResult, result: CallResult, brought: Map<number, Brought>): boolean {
    const { token, omission } = result;
    const start = brought.get(token);
    brought.delete(token);
    if (!hasMoreToStore(sent, result)) return true;
    if (start === undefined || sent.checkpoint !== undefined || sent.progress !== undefined) return false;
    if (this.stored.get(token) !== undefined) return true;
    const { idSpace, sequence, attempt, settings } = start;
    const kept = { keepOutputMs: settings.keepOutputMs || undefined, keepsResult: settings.keepsResult === true };
    this.writeOutput({ token, executionId: executionId(idSpace, sequence), attempt, ...kept }, sent.output?.toWellFormed(), omission);
    this.stored.add(token, true);
    return true;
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
    if (reply.kind === "taken" && reply.starts !== undefined) this.held.heard(reply.resultsMayWait === true);
    if (reply.kind === "taken" && reply.isInterim === true) return this.standing.get(reply.id)?.(reply);
    this.waiting.get(reply.id)?.(reply);
    this.waiting.delete(reply.id);
  }

  private abandon(id: number, verdict: CallVerdict): void {
    if (!this.waiting.has(id)) return;
    this.held.pass();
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
    const { executionId: runId, token } = own;
    // Forward the heartbeat. Otherwise, if the worker calls a different member next, the attempt would look stalled there.
    if (own.needsHeartbeats) await this.parts.backend.heartbeat(worker, runId, token);
    if (checkpoint !== undefined) {
      try {
        await this.door.save(runId, token, { text: checkpoint });
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        if (!OBSOLETE.has(error.code)) throw new PawlError("unavailable", `a checkpoint was not saved: ${error.message}`);
      }
    }
    if (progress !== undefined) this.door.progress({ executionId: runId, token, text: progress });
    if (this.stored.get(token) === undefined) this.writeOutput(own, output, omission);
  }

  private writeOutput(own: Omit<OwnAttempt, "needsHeartbeats">, output: string | undefined, omission: string | undefined): void {
    if (output) this.sinkOf(own).write("log", output);
    if (own.keepsResult && omission !== undefined) this.sinkOf(own).write("log", `warn ${omission}\n`);
  }

  private sinkOf({ token, executionId: runId, attempt, keepOutputMs }: Omit<OwnAttempt, "needsHeartbeats">): OutputSink {
    const sink = this.sinks.get(token) ?? this.door.output(runId, attempt, keepOutputMs);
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
type ScreenedCall = { readonly body: TakeBody; complete(reply: TakeFields): TakeFields };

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
