// Lets a test in another language drive a simulated cluster, through the hidden command `pawl _simulate`. Each line of JSON that the test
// sends gets one line in reply, with the simulated time as `now`, and an `error` if it was refused.
//
// - `start` comes first, and creates the cluster.
// - `request` calls the API. A handler can send it too.
// - `advance_to` moves the clock. If the reply has an `attempt`, the test runs it and sends `ended`, which is answered in the same way.
// - `steps` stores steps of that attempt, as in `take`.

import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { resultFrom, stepFrom, type SentAttempt, type SentResult } from "../api/workers/take-wire.ts";
import { PawlError } from "../base/errors.ts";
import { formatInstant, parseInstant } from "../base/time.ts";
import type { TransportRequest } from "../client/index.ts";
import { failedWith, type RunContext, type RunOutcome, type StepHost } from "../worker/executor.ts";
import { hasFields, payloadWith } from "../worker/inputs.ts";
import { presentUpstreamRun } from "../worker/upstream.ts";
import { sentStart, sentVerdict } from "../protocol/take-steps.ts";
import { invalidOption } from "./script.ts";
import { Stepper } from "./test-pawl.ts";
import { chosenSettings } from "../definition/chosen-settings.ts";
import { causeOfText } from "../migrations/old-errors.ts";

type RemoteStart = { readonly now: string; readonly types: readonly string[]; readonly tags: readonly string[]; readonly seed: number };
type SentStep = Parameters<typeof stepFrom>[0];
type RemoteCommand =
  | { readonly start: RemoteStart }
  | { readonly request: Omit<TransportRequest, "server"> }
  | { readonly steps: readonly SentStep[] }
  | { readonly advance_to: string };

/** A handler may be paused in a debugger, so timeouts are left to the test's own runner. */
const PATIENCE = "PT24H";

export class RemoteTest {
  private readonly lines: AsyncIterator<string>;
  private readonly write: (line: string) => void;
  private stepper: Stepper | undefined;
  private stepHost: StepHost | undefined;
  private lastAttempt: Promise<unknown> = Promise.resolve();

  constructor(input: AsyncIterable<Uint8Array>, write: (line: string) => void) {
    this.lines = createInterface(Readable.from(input))[Symbol.asyncIterator]();
    this.write = write;
  }

  /** Answers commands until the input ends, or until the test reports the end of an attempt. */
  async serve(): Promise<SentResult | undefined> {
    for (let line = await this.lines.next(); line.done !== true; line = await this.lines.next()) {
      const message = JSON.parse(line.value) as RemoteCommand | { readonly ended: SentResult };
      if ("ended" in message) return message.ended;
      try {
        this.reply(await this.execute(message));
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        this.reply({ error: { code: error.code, message: error.message } });
      }
    }
    return undefined;
  }

  private reply(fields: object): void {
    this.write(`${JSON.stringify({ ...fields, now: this.stepper?.simulation.clock.nowMs })}\n`);
  }

  private async execute(command: RemoteCommand): Promise<object> {
    if ("start" in command) return this.start(command.start);
    if (this.stepper === undefined) throw invalidOption("start", "must come first");
    if ("steps" in command) return { steps: await Promise.all(command.steps.map((step) => this.store(step))) };
    if ("advance_to" in command) return this.stepper.step(() => parseInstant(command.advance_to, "advance_to")).then(() => ({}));
    const response = await this.stepper.link.options.transport.send({ ...command.request, server: "" });
    const { status, body } = response;
    return { status, type: response.header("content-type"), link: response.header("link"), body: await text(body) };
  }

  private async store(sent: SentStep): Promise<object> {
    if (this.stepHost === undefined) throw invalidOption("steps", "must follow an attempt");
    const { step, seen, timeoutMs, stopsOnFailure } = stepFrom(sent);
    return sentVerdict(await this.stepHost.store(step, seen === undefined ? undefined : { seen, timeoutMs, stopsOnFailure }));
  }

  private async start({ now, types, tags, seed }: RemoteStart): Promise<object> {
    const remote = new Map(types.map((type) => [type, (context: RunContext) => this.run(type, context)]));
    this.stepper = new Stepper({ jobs: [], now, seed, patience: PATIENCE, nodes: [{ tags }] }, remote);
    await this.stepper.simulation.start();
    await this.stepper.step((nowMs) => nowMs);
    return {};
  }

  /** Sends an attempt to the test process and waits for its outcome. Attempts are sent one at a time. */
  private run(type: string, context: RunContext): Promise<RunOutcome> {
    const running = this.lastAttempt.then(async () => {
      this.stepHost = context.stepHost?.();
      const atStart = this.stepHost?.atStart;
      this.reply({ attempt: { ...remoteAttempt(type, context), ...(atStart && sentStart(atStart)) } });
      const ended = await this.serve();
      return ended === undefined ? failedWith("the test has ended") : remoteOutcome(ended, context);
    });
    this.lastAttempt = running;
    return running;
  }
}

function remoteAttempt(type: string, context: RunContext): Partial<Record<keyof SentAttempt, unknown>> {
  const { token, attempt, payload, inputs, namespace, labels, traceparent, checkpoint } = context;
  // oxfmt-ignore
  return {
    type, token, attempt, inputs, namespace, labels, traceparent,
    payload: (hasFields(payload) ? payloadWith(payload, inputs) : payload) ?? null,
    job_id: context.jobId,
    execution_id: context.executionId,
    scheduled_at: formatInstant(context.scheduledAtMs),
    ...(context.eventTimeMs !== undefined && { event_time: formatInstant(context.eventTimeMs) }),
    timeout_ms: context.timeoutMs,
    at_most_once: context.deliverOnce,
    last_attempt: context.lastAttempt,
    chosen_settings: context.settings && chosenSettings(context.settings, context.deliverOnce),
    checkpoint: checkpoint === undefined ? undefined : JSON.parse(checkpoint),
    upstream: context.upstream?.map(presentUpstreamRun),
  };
}

function remoteOutcome(ended: SentResult, context: RunContext): RunOutcome {
  if (ended.output !== undefined) context.output.write("log", ended.output);
  if (ended.checkpoint !== undefined) context.save?.(JSON.stringify(ended.checkpoint));
  const sent = resultFrom(ended, 0);
  const { error, isFinal, retryAfterMs, result, warning = sent.omission, snooze } = sent;
  if (snooze !== undefined) return { ok: false, error: snooze.reason ?? "snoozed", snooze };
  if (sent.outcome === "declined") {
    const cause = causeOfText(error ?? "");
    return { ok: false, error: error ?? "", waitMs: retryAfterMs ?? 0, isGivenBack: true, ...(cause && { cause }) };
  }
  if (error !== undefined) return isFinal === true ? { ok: false, error, isFinal } : failedWith(error, retryAfterMs);
  return { ok: true, ...(context.keepsResult === true && result !== undefined && { result }), ...(warning !== undefined && { warning }) };
}
