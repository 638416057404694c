// One attempt in a worker. Runs the handler, and holds the attempt's reports until the cluster confirms them. session.ts sends them.

import { PawlError, messageOf } from "../../base/errors.ts";
import type { TakeResult, TakenAttempt } from "../../client/take.ts";
import type { FinishedStep } from "../../definition/steps.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import type { System } from "../../system.ts";
import { checkpointText } from "../../handler/values.ts";
import type { StepRefusal } from "../../handler/host.ts";
import { SUPERVISE } from "../../handler/errors.ts";
import type { StepBatches } from "../../handler/step-batches.ts";
import { AttemptSteps, type StepOptions, type Unfinished } from "../../handler/steps.ts";
import { followedRun } from "../../handler/upstream.ts";
import { withSignalOf, type HostContext, type HostHandler } from "../handlers.ts";

export type AttemptReport = TakeResult & { heartbeat?: true };
type Ending = Omit<TakeResult, "token">;
export type TakenStep = { readonly attempt: TakenRun; readonly step: FinishedStep | undefined };
type Owner = {
  readonly system: System;
  readonly offersSteps: boolean;
  readonly steps: StepBatches<TakenStep>;
  hasWarnedOfUpgrade: boolean;
  warn(message: string): void;
  ended(attempt: TakenRun): void;
};

const ERROR_MAX_CHARS = 1_024;

export class TakenRun {
  readonly token: string;
  /** The report that the cluster hasn't confirmed yet. It is resent unchanged, and later reports wait until it is confirmed. */
  unconfirmed: AttemptReport | undefined;
  isSending = false;
  private readonly taken: TakenAttempt;
  private readonly owner: Owner;
  private readonly startedAtMs: number;
  private readonly controller = new AbortController();
  private stopped: { readonly ending: Ending; readonly atMs: number } | undefined;
  private ending: Ending | undefined;
  private durationMs = 0;
  private output = "";
  private checkpoint: string | undefined;
  private progress: string | undefined;
  private hasNewProgress = false;
  private hasHeartbeat = false;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  private savedAtMs = Number.NEGATIVE_INFINITY;

  constructor(taken: TakenAttempt, owner: Owner) {
    this.token = taken.token;
    this.taken = taken;
    this.owner = owner;
    this.startedAtMs = owner.system.monotonicMs();
  }

  get hasEnded(): boolean {
    return this.ending !== undefined;
  }

  get isCancellable(): boolean {
    return this.ending === undefined && this.stopped === undefined;
  }

  /** Runs the handler, unless `startByMs` has passed. By then, the cluster may have given the run to another worker. */
  async run(handler: HostHandler, startByMs: number): Promise<void> {
    const steps = new AttemptSteps(() => this.stepOptions());
    try {
      const result = await steps.supervise(() => handler(this.context(startByMs, steps)));
      // A handler that returns because its signal aborted hasn't finished its work.
      this.end(this.stopped?.ending ?? (steps.suspension === undefined ? completed(result) : this.unfinished(steps.suspension)));
    } catch (error) {
      if (!this.hasEnded) this.end(this.stopped?.ending ?? this.unfinished(steps.failure(error)));
    }
  }

  private stepOptions(): StepOptions {
    const { system, offersSteps } = this.owner;
    const { execution_id: executionId, step_key: key = executionId, steps: stored = [], ask_first: mustAsk = false } = this.taken;
    return {
      host: offersSteps ? { system, atStart: { key, stored, mustAsk }, store: (step) => this.store(step) } : undefined,
      executionId,
      attempt: this.taken.attempt,
      deliverOnce: this.taken.at_most_once,
      signal: this.controller.signal,
      output: { write: (_, text) => this.write(String(text)) },
    };
  }

  private async store(step: FinishedStep | undefined): Promise<StepRefusal | undefined> {
    const refusal = await this.owner.steps.store({ attempt: this, step });
    if (refusal === undefined) return undefined;
    const { code, message: error } = refusal;
    this.stop(error, code === "stale_token" || code === "capacity" ? undefined : { outcome: "failed", error, retry: false });
    return refusal;
  }

  private context(startByMs: number, { step, sleep, supervise }: AttemptSteps): HostContext {
    const { taken, controller } = this;
    const { payload, attempt, token, namespace, labels, inputs, traceparent, checkpoint } = taken;
    const line = (level: string) => (message: string) => this.write(`${level} ${message}\n`);
    // oxfmt-ignore
    return withSignalOf<Omit<HostContext, "signal">>(controller, {
      payload, attempt, token, namespace, labels, inputs, traceparent, checkpoint, step, sleep,
      jobId: taken.job_id,
      executionId: taken.execution_id,
      scheduledAtMs: Date.parse(taken.scheduled_at),
      upstream: taken.upstream?.map(({ job_id: jobId, execution_id: id, status, result, result_omitted: resultOmitted }) =>
        followedRun({ jobId, executionId: id ?? undefined, status, result: JSON.stringify(result), resultOmitted })),
      logger: { info: line("info"), warn: line("warn"), error: line("error") },
      heartbeat: () => void (this.hasHeartbeat = true),
      save: (value) => {
        this.checkpoint = checkpointText(value);
        this.hasHeartbeat = true;
      },
      progress: (value) => {
        this.progress = progressText(value);
        this.resendProgress();
      },
      begin: () => {
        if (this.isCancellable && this.owner.system.monotonicMs() < startByMs) return;
        this.end(this.stopped?.ending ?? { outcome: "declined" });
        throw new Error("the attempt was handed back before its handler started");
      },
      [SUPERVISE]: supervise,
    });
  }

  private write(text: string): void {
    const { unsentOutputMaxChars: most } = libraryLimits;
    this.output += text;
    if (this.output.length > 2 * most) this.output = `warn some output was dropped, because it came too fast\n${this.output.slice(-most)}`;
    this.hasHeartbeat = true;
  }

  private unfinished({ error: whole, isFinal, isGivenBack, waitMs, snooze }: Unfinished): Ending {
    const error = whole.slice(0, ERROR_MAX_CHARS).toWellFormed();
    if (snooze !== undefined) {
      const { name, forMs, untilMs } = snooze;
      // Clamp the wake-up time, because a date that the API can't parse would fail the whole request.
      const until = untilMs === undefined ? undefined : Math.min(Math.max(0, untilMs), this.owner.system.wallMs() + 2 * limits.sleepMaxMs);
      const when = until === undefined ? { retry_after: `${forMs}ms` } : { until: new Date(until).toISOString() };
      return { outcome: "snoozed", ...(name === undefined ? { error } : { sleep: name }), ...when };
    }
    return {
      outcome: isGivenBack === true ? "declined" : "failed",
      error,
      ...(isFinal === true && { retry: false }),
      // Cap the delay at twice the limit, so that the cluster still sees an excessive delay and reports that it shortened it.
      ...(waitMs !== undefined && { retry_after: `${Math.min(waitMs, 2 * limits.retryAfterMaxMs)}ms` }),
    };
  }

  end(ending: Ending): void {
    if (this.hasEnded) return;
    const { taken, owner } = this;
    this.ending = ending;
    this.durationMs = Math.round(owner.system.monotonicMs() - this.startedAtMs);
    owner.ended(this);
    if (ending.error === undefined || ending.outcome === "snoozed") return;
    if (ending.outcome === "declined") {
      if (owner.hasWarnedOfUpgrade) return;
      owner.hasWarnedOfUpgrade = true;
    }
    const what = ending.outcome === "declined" ? "was handed back" : "failed";
    owner.warn(`attempt ${taken.attempt} of the ${taken.type} job ${taken.job_id} ${what}: ${ending.error}`);
  }

  stop(why: string, ending: Ending = { outcome: "interrupted" }): void {
    if (!this.isCancellable) return;
    this.stopped = { ending, atMs: this.owner.system.monotonicMs() };
    this.controller.abort(new DOMException(why, ending.outcome === "timeout" ? "TimeoutError" : "AbortError"));
  }

  /** Enforces the attempt's timeout, even if the cluster is unreachable. Returns whether a report is due. */
  tick(nowMs: number): boolean {
    const { stopped, taken } = this;
    if (this.hasEnded) return true;
    if (nowMs - this.startedAtMs >= taken.timeout_ms) {
      const error = `timed out after ${taken.timeout_ms} ms`;
      this.stop(error, { outcome: "timeout", error });
    }
    if (stopped !== undefined && nowMs - stopped.atMs >= libraryLimits.farewellMs) {
      this.owner.warn(`the handler of ${taken.job_id} ignores ctx.signal, and is no longer waited for`);
      this.end(stopped.ending);
    }
    return (this.hasHeartbeat && nowMs - this.reportedAtMs >= libraryLimits.progressEveryMs) || this.isCheckpointDue(nowMs);
  }

  private isCheckpointDue(nowMs: number): boolean {
    if (this.checkpoint === undefined) return false;
    return this.ending === undefined ? nowMs - this.savedAtMs >= limits.progressEveryMs : this.ending.outcome !== "completed";
  }

  /** Returns the next report to send. A report with an `outcome` goes in the request's `results`, and any other goes in `running`. */
  report(nowMs: number): AttemptReport {
    if (this.unconfirmed !== undefined) return this.unconfirmed;
    const { token, ending } = this;
    const report: AttemptReport = ending ? Object.assign({ token, duration_ms: this.durationMs }, ending) : { token, heartbeat: true };
    if (this.output !== "") report.output = this.output.toWellFormed();
    if (this.isCheckpointDue(nowMs)) {
      report.checkpoint = JSON.parse(this.checkpoint as string);
      this.checkpoint = undefined;
      this.savedAtMs = nowMs;
    }
    this.output = "";
    this.hasHeartbeat = false;
    this.reportedAtMs = nowMs;
    return (this.unconfirmed = report);
  }

  /** Returns the handler's latest progress as JSON, or undefined if it has already been sent. */
  takeProgress(): string | undefined {
    if (!this.hasNewProgress) return undefined;
    this.hasNewProgress = false;
    return this.progress;
  }

  resendProgress(): void {
    if (this.progress !== undefined) this.hasNewProgress = this.hasHeartbeat = true;
  }

  /** Drops one of the handler's values from a refused report, preferably the one that `field` names. Returns the value's name. */
  simplify(field = ""): string | undefined {
    const report = this.unconfirmed as AttemptReport;
    const present = (["output", "checkpoint", "result"] as const).filter((each) => each in report);
    const name = present.find((each) => each === field.split(".")[2]) ?? present[0];
    if (name !== undefined) delete report[name];
    if (name === "result") report.warning = "result omitted: the cluster refused it; see the worker's log";
    return name;
  }
}

/** The handler has succeeded, so a result that can't be stored causes a warning instead of failing the attempt. */
function completed(result: unknown): Ending {
  try {
    return result === undefined
      ? { outcome: "completed" }
      : { outcome: "completed", result: JSON.parse(jsonWithin(result, limits.resultMaxBytes)) };
  } catch (error) {
    return { outcome: "completed", warning: `result omitted: ${messageOf(error).slice(0, ERROR_MAX_CHARS).toWellFormed()}` };
  }
}

function progressText(value: unknown): string {
  try {
    return jsonWithin(value, limits.progressMaxBytes);
  } catch (error) {
    throw new PawlError(error instanceof RangeError ? "too_large" : "invalid", `progress: ${messageOf(error)}`, { field: "progress" });
  }
}

function jsonWithin(value: unknown, maxBytes: number): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) throw new TypeError("expected a JSON-serializable value");
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBytes) throw new RangeError(`${bytes} bytes as JSON, but the limit is ${maxBytes}`);
  return text;
}
