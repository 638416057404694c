// One attempt in a worker. Runs the handler, and holds the attempt's reports until the cluster confirms them. session.ts sends them.

import type { TakeResult, TakenAttempt } from "../../client/take.ts";
import type { StepRecord } from "../../definition/steps.ts";
import type { RunningStep, RunOutcome, StepHost, StoreVerdict } from "../../handler/host.ts";
import { runHandler, type HostedAttempt } from "../../handler/run.ts";
import type { StepBatches } from "../../handler/step-batches.ts";
import { stopReason } from "../../handler/stops.ts";
import { DELAY_CUT } from "../../handler/thrown.ts";
import type { WorkflowSync } from "../../definition/workflows.ts";
import { takenStart } from "../../protocol/take-steps.ts";
import { limits } from "../../limits.ts";
import { libraryLimits } from "../../limits/library.ts";
import type { System } from "../../system.ts";
import type { HostHandler } from "../handlers.ts";
import type { LightTypes } from "./light-types.ts";

export type AttemptReport = TakeResult & { heartbeat?: true; current_step?: { name: string; running_ms: number } | null };
type Ending = Omit<TakeResult, "token">;
export type TakenStep = { readonly attempt: TakenRun; readonly step: StepRecord | undefined; readonly sync: WorkflowSync | undefined };
type Owner = {
  readonly system: System;
  readonly isLeaving: boolean;
  readonly steps: StepBatches<TakenStep>;
  readonly lightTypes: LightTypes | undefined;
  warn(message: string): void;
  ended(attempt: TakenRun): void;
};

const ERROR_MAX_CHARS = 1_024;

export class TakenRun {
  readonly token: string;
  /** The report that the cluster hasn't confirmed yet. It is resent unchanged, and later reports wait until it is confirmed. */
  unconfirmed: AttemptReport | undefined;
  isSending = false;
  wasInPart = false;
  /** The standing call whose interim reply had this attempt. */
  readonly broughtBy: object | undefined;
  private readonly taken: TakenAttempt;
  private readonly owner: Owner;
  private readonly startedAtMs: number;
  private deadlineMs: number;
  private readonly controller = new AbortController();
  private stopped: { readonly ending: Ending; readonly atMs: number } | undefined;
  private ending: Ending | undefined;
  private hasSteps = false;
  private durationMs = 0;
  private output = "";
  private checkpoint: string | undefined;
  private progress: string | undefined;
  private hasNewProgress = false;
  /** Null once a step that was shown has ended. */
  private currentStep: RunningStep | null | undefined;
  private hasNewStep = false;
  private hasHeartbeat = false;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  private savedAtMs = Number.NEGATIVE_INFINITY;

  constructor(taken: TakenAttempt, owner: Owner, broughtBy?: object) {
    this.broughtBy = broughtBy;
    this.token = taken.token;
    this.taken = taken;
    this.owner = owner;
    this.startedAtMs = owner.system.monotonicMs();
    this.deadlineMs = this.startedAtMs + taken.timeout_ms;
  }

  get hasEnded(): boolean {
    return this.ending !== undefined;
  }

  get isCancellable(): boolean {
    return this.ending === undefined && this.stopped === undefined;
  }

  /** Runs the handler, unless `startByMs` has passed. By then, the cluster may have given the run to another worker. */
  async run(handler: HostHandler, startByMs: number): Promise<void> {
    const begin = (): void => {
      if (this.isCancellable && this.owner.system.monotonicMs() < startByMs) return;
      this.end(this.stopped?.ending ?? { outcome: "declined" });
      throw new Error("the attempt was handed back before its handler started");
    };
    const advice = { chosenSettings: () => this.taken.chosen_settings, warn: (message: string) => this.owner.warn(message) };
    const outcome = await runHandler(this.hosted(), this.controller, (context) => handler(Object.assign(context, { begin })), advice);
    this.end(outcome.ok || this.stopped === undefined ? this.endingOf(outcome) : this.stopped.ending);
  }

  private stepHost(): StepHost {
    const { owner, taken } = this;
    return {
      system: owner.system,
      atStart: takenStart(taken),
      store: (step, sync) => this.store(step, sync),
      display: { system: owner.system, show: (step) => this.showStep(step ?? null) },
      renew: (timeoutMs) => {
        this.hasSteps = true;
        this.deadlineMs = owner.system.monotonicMs() + timeoutMs;
      },
      isLeaving: () => owner.isLeaving,
    };
  }

  /** Without an argument, it repeats the last report. */
  showStep(step = this.currentStep): void {
    this.currentStep = step;
    this.hasNewStep = step !== undefined;
  }

  private get isStepDue(): boolean {
    return this.hasNewStep && !this.hasEnded;
  }

  private async store(step: StepRecord | undefined, sync: WorkflowSync | undefined): Promise<StoreVerdict> {
    const verdict = await this.owner.steps.store({ attempt: this, step, sync });
    if (verdict === undefined || !("code" in verdict)) return verdict;
    const { code, message: error } = verdict;
    this.stop(error, code === "stale_token" || code === "capacity" ? undefined : { outcome: "failed", error, retry: false });
    return verdict;
  }

  private hosted(): HostedAttempt {
    const { taken } = this;
    const { payload, attempt, token, namespace, labels, inputs, traceparent } = taken;
    // oxfmt-ignore
    return {
      payload, attempt, token, namespace, labels, inputs, traceparent,
      jobId: taken.job_id,
      executionId: taken.execution_id,
      scheduledAtMs: Date.parse(taken.scheduled_at),
      eventTimeMs: taken.event_time === undefined ? undefined : Date.parse(taken.event_time),
      deliverOnce: taken.at_most_once,
      lastAttempt: taken.at_most_once ? "always" : taken.last_attempt,
      checkpoint: JSON.stringify(taken.checkpoint),
      upstream: taken.upstream?.map(({ job_id: jobId, execution_id: id, status, result, result_omitted: resultOmitted, error }) =>
        ({ jobId, executionId: id ?? undefined, status, result: JSON.stringify(result), resultOmitted, error })),
      // Only the cluster knows whether the job keeps its result.
      keepsResult: true,
      output: { write: (_, text) => this.write(String(text)) },
      stepHost: () => this.stepHost(),
      heartbeat: () => void (this.hasHeartbeat = true),
      save: (text) => {
        this.checkpoint = text;
        this.hasHeartbeat = true;
      },
      progress: (text) => {
        this.progress = text;
        this.resendProgress();
      },
    };
  }

  private write(text: string): void {
    if (this.ending?.outcome === "declined") return;
    const { unsentOutputMaxChars: most } = libraryLimits;
    this.output += text;
    if (this.output.length > 2 * most) this.output = `warn some output was dropped, because it came too fast\n${this.output.slice(-most)}`;
    this.hasHeartbeat = true;
  }

  private endingOf(outcome: RunOutcome): Ending {
    if (outcome.ok) {
      const { result, warning } = outcome;
      return { outcome: "completed", ...(result !== undefined && { result: JSON.parse(result) as unknown }), ...(warning && { warning }) };
    }
    const { isFinal, waitMs, snooze } = outcome;
    const error = outcome.error.slice(0, ERROR_MAX_CHARS).toWellFormed();
    if (outcome.isGivenBack === true) return { outcome: "declined", error, retry_after: `${waitMs ?? 0}ms` };
    if (snooze?.seen !== undefined) {
      const { seen, ticket, forMs, progress, note, awaitsRest } = snooze;
      const own = { ...(ticket && { ticket }), ...(note && { note }), ...(progress && { progress: JSON.parse(progress) as unknown }) };
      return { outcome: "snoozed", seen, ...own, ...(forMs === 0 && { retry_after: "0s" }), ...(awaitsRest && { awaits_rest: true }) };
    }
    if (snooze !== undefined) {
      const { name, forMs, untilMs } = snooze;
      // Clamp the wake-up time, because a date that the API can't parse would fail the whole request.
      const until = untilMs === undefined ? undefined : Math.min(Math.max(0, untilMs), Date.UTC(9999, 0, 1));
      const when = until === undefined ? { retry_after: `${forMs}ms` } : { until: new Date(until).toISOString() };
      return { outcome: "snoozed", ...(name === undefined ? { error } : { sleep: name }), ...when };
    }
    return {
      outcome: "failed",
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
    // The attempt waits for its confirmation, by when the garbage collector would have copied the payload twice.
    (taken as { payload: unknown }).payload = undefined;
    this.durationMs = Math.round(owner.system.monotonicMs() - this.startedAtMs);
    if (ending.outcome !== "declined") owner.lightTypes?.ended(taken.type, this.durationMs, this.startedAtMs + this.durationMs);
    owner.ended(this);
    if (ending.error === undefined || ending.outcome === "snoozed") return;
    const advice = Number.parseFloat(ending.retry_after ?? "") > limits.retryAfterMaxMs ? ` (${DELAY_CUT})` : "";
    const how = ending.outcome === "declined" ? "was handed back" : "failed";
    owner.warn(`attempt ${taken.attempt} of the ${taken.type} job ${taken.job_id} ${how}: ${ending.error}${advice}`);
  }

  stop(why: string, ending: Ending = { outcome: "interrupted" }): void {
    if (!this.isCancellable) return;
    this.stopped = { ending, atMs: this.owner.system.monotonicMs() };
    this.controller.abort(stopReason(why, ending.outcome === "timeout"));
  }

  /** Enforces the attempt's timeout, even if the cluster is unreachable. Returns whether a report is due. */
  tick(nowMs: number): boolean {
    const { stopped, taken } = this;
    if (this.hasEnded) return true;
    this.owner.lightTypes?.running(taken.type, nowMs - this.startedAtMs);
    if (nowMs >= this.deadlineMs) {
      const error = `timed out after ${taken.timeout_ms} ms`;
      this.stop(error, { outcome: "timeout", error });
    }
    // A workflow waits for its aborted steps itself.
    const waitMs = limits.overrunMaxMs + (this.hasSteps ? limits.workflowIdleMs : 0);
    if (stopped !== undefined && nowMs - stopped.atMs >= waitMs) {
      this.owner.warn(`the handler of ${taken.job_id} ignores ctx.signal, and is no longer waited for`);
      this.end(stopped.ending);
    }
    const hasNews = this.hasHeartbeat || this.isStepDue;
    return (hasNews && nowMs - this.reportedAtMs >= libraryLimits.progressEveryMs) || this.isCheckpointDue(nowMs);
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
    if (this.isStepDue) {
      const step = this.currentStep;
      report.current_step = step ? { name: step.name, running_ms: Math.round(nowMs - step.sinceMs) } : null;
      if (!this.hasHeartbeat) delete report.heartbeat;
      this.hasNewStep = false;
    }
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
    const present = (["current_step", "output", "checkpoint", "progress", "result"] as const).filter((each) => each in report);
    const name = present.find((each) => each === field.split(".")[2]) ?? present[0];
    if (name !== undefined) delete report[name];
    if (name === "result") report.warning = "result omitted: the cluster refused it; see the worker's log";
    return name;
  }
}
