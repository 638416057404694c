// Runs one attempt of a handler. `work`, `createWorker`, embedded nodes, plugins and tests all come through here, so a handler gets the
// same context everywhere, and what it returns or throws means the same.

import { assert } from "../base/errors.ts";
import { parseMarked } from "../base/lost-values.ts";
import type { UpstreamRun } from "../jobs/about.ts";
import { ADVISOR, Advisor, type HostAdvice } from "./advice.ts";
import { followedRun, IS_LAST_ATTEMPT, withSignalOf, type AttemptContext, type SignalSource } from "./context.ts";
import { IS_UNCOUNTED, SUPERVISE, WORKFLOW } from "./errors.ts";
import type { RunOutcome, StepHost } from "./host.ts";
import type { HandlerEnd, StepOptions, Unfinished } from "./step-runtime.ts";
import { HandlerStop } from "./stops.ts";
import { thrownOutcome, thrownText } from "./thrown.ts";
import { checkpointText, progressJson, refusingLosses, succeededWith } from "./values.ts";
import { orElse } from "../base/values.ts";
import { stepLabel, type StoredStep } from "../definition/steps.ts";
import { limits } from "../limits.ts";
import type { StepFunctions, WorkflowStepOptions } from "./workflow-types.ts";
import { WorkflowSteps } from "./workflow-steps.ts";

/** An attempt, and the transport for its reports. Checkpoints, progress and results travel as JSON text. */
export type HostedAttempt = Omit<StepOptions, "host" | "signal" | "advise"> &
  Pick<AttemptContext, "payload" | "jobId" | "traceparent" | "token" | "scheduledAtMs" | "eventTimeMs"> & {
    readonly namespace?: string | undefined;
    readonly labels?: AttemptContext["labels"] | undefined;
    readonly inputs?: AttemptContext["inputs"] | undefined;
    readonly upstream?: readonly UpstreamRun[] | undefined;
    readonly checkpoint?: string | undefined;
    readonly keepsResult?: boolean | undefined;
    readonly heartbeat?: (() => void) | undefined;
    readonly save?: ((text: string) => void) | undefined;
    readonly progress?: ((text: string) => void) | undefined;
    readonly stepHost?: (() => StepHost) | undefined;
  };

const PROGRESS_DROPPED = `a progress value wasn't shown, because it isn't JSON of at most ${limits.progressMaxBytes} bytes`;

type Facts = { progress: string | undefined; hasDroppedProgress: boolean };

/**
 * Resolves only when the handler and its steps have really ended, even if that is long after its signal aborted. A success stands even
 * then. Never rejects.
 */
export async function runHandler(
  host: HostedAttempt,
  stop: SignalSource,
  handler: (context: AttemptContext) => unknown,
  worker?: HostAdvice,
): Promise<RunOutcome> {
  const advisor = new Advisor(host, worker);
  const { advise } = advisor;
  const facts: Facts = { progress: undefined, hasDroppedProgress: false };
  const stepHost = (): StepHost => {
    assert(host.stepHost !== undefined, "an attempt that uses steps has a step host");
    return host.stepHost();
  };
  const own = new HandlerStop(stop);
  const steps = new AttemptSteps(host, () => ({
    ...host,
    advise,
    signal: stop.signal,
    handlerStop: own,
    host: stepHost(),
    lastProgress: () => facts.progress,
  }));
  try {
    const value = await steps.supervise(() => handler(withSignalOf(own, contextOf(host, steps, facts, advisor))));
    if (steps.suspension !== undefined) return steps.suspension;
    if (own.wasHeard) return { ok: false, error: thrownText(stop.signal.reason) };
    const warning = steps.warning(host.stepHost?.().atStart?.stored);
    if (host.keepsResult !== true || value === undefined) return warning === undefined ? { ok: true } : { ok: true, warning };
    const outcome = succeededWith(value, host, refusingLosses(advise));
    const warnings = [outcome.warning, warning].filter((each) => each !== undefined);
    return warnings.length === 0 ? outcome : { ...outcome, warning: warnings.join("; ") };
  } catch (error) {
    return steps.failure(error);
  } finally {
    steps.close();
  }
}

function contextOf(
  host: HostedAttempt,
  { step, sleep, supervise, workflow, isLastAttempt }: AttemptSteps,
  facts: Facts,
  advisor: Advisor,
): Omit<AttemptContext, "signal"> & { [SUPERVISE]: unknown; [WORKFLOW]: unknown; [IS_LAST_ATTEMPT]: unknown; [ADVISOR]: Advisor } {
  const { payload, executionId, jobId, token, attempt, scheduledAtMs, traceparent, upstream, checkpoint, output } = host;
  const line = (level: string) => (message: string) => output.write("log", `${level} ${message}\n`);
  // oxfmt-ignore
  return {
    payload, executionId, jobId, token, attempt, scheduledAtMs, step, sleep,
    ...(host.eventTimeMs !== undefined && { eventTimeMs: host.eventTimeMs }),
    namespace: host.namespace ?? "default",
    labels: { ...host.labels },
    inputs: { ...host.inputs },
    logger: { info: line("info"), warn: line("warn"), error: line("error") },
    heartbeat: () => host.heartbeat?.(),
    save: (value) => host.save?.(checkpointText(value)),
    progress(value) {
      host.heartbeat?.();
      const text = orElse(() => progressJson(value), undefined);
      if (text !== undefined) return host.progress?.((facts.progress = text));
      if (!facts.hasDroppedProgress) advisor.advise(PROGRESS_DROPPED);
      facts.hasDroppedProgress = true;
    },
    [SUPERVISE]: supervise,
    [WORKFLOW]: workflow,
    [ADVISOR]: advisor,
    [IS_LAST_ATTEMPT]: isLastAttempt,
    ...(checkpoint !== undefined && { checkpoint: parseMarked(checkpoint, "the checkpoint") }),
    ...(traceparent !== undefined && { traceparent }),
    ...(upstream !== undefined && { upstream: upstream.map(followedRun) }),
  };
}

// Gives one attempt its steps, and turns the handler's end into an outcome. Everything that runs TypeScript handlers shares this code, and
// supplies only the connection to the cluster.

type Attempt = Pick<StepOptions, "output" | "deliverOnce" | "lastAttempt">;

const NAMED_MAX = 3;

/** A thin wrapper that creates the runtime on first use, so that attempts without steps stay cheap. */
export class AttemptSteps {
  private readonly attempt: Attempt;
  private readonly options: () => StepOptions;
  private runtime: WorkflowSteps | undefined;
  /** Settles the innermost open call of `supervise`. */
  private settle: ((ending: HandlerEnd) => void) | undefined;

  constructor(attempt: Attempt, options: () => StepOptions) {
    this.attempt = attempt;
    this.options = options;
  }

  readonly step = ((name, run, options?: WorkflowStepOptions, ...more: unknown[]) =>
    this.started().step(name, run, options, more)) as StepFunctions["step"];
  readonly sleep = ((name, until) => this.started().sleep(name, until)) as StepFunctions["sleep"];

  readonly isLastAttempt = (): boolean => this.runtime?.isLastAttempt ?? this.attempt.lastAttempt !== undefined;

  /** For a handler with signals or children, whose run must not go on at a worker that lacks them. */
  readonly workflow = (): WorkflowSteps => {
    const { workflow } = this.options().host.atStart ?? {};
    if (workflow !== undefined && workflow.isPromoted !== true) return this.started();
    throw new Error("this worker hasn't declared the job as a workflow; give it all the handlers that toHandlers returns");
  };

  /**
   * Calls the handler, and waits for both the handler and its steps. Resolves with undefined if the run is suspended. Calls to `supervise`
   * are nested when the job has an `around` hook.
   */
  readonly supervise = (handler: () => unknown): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const outer = this.settle;
      this.settle = (ending) => {
        this.settle = outer;
        if ("error" in ending) reject(ending.error);
        else resolve(ending.value);
      };
      const own = this.settle;
      const end = (ending: HandlerEnd): void => {
        if (this.settle !== own) this.runtime?.noteReturn();
        if (this.runtime === undefined) own(ending);
        else if (this.settle === own) this.runtime.end(ending);
      };
      try {
        Promise.resolve(handler()).then(
          (value) => end({ value }),
          (error: unknown) => end({ error }),
        );
      } catch (error) {
        end({ error });
      }
    });

  /** The outcome to report if the run was suspended before its handler finished. Check this after `supervise` resolves. */
  get suspension(): Unfinished | undefined {
    return this.runtime?.suspension;
  }

  close(): void {
    this.runtime?.current?.close();
  }

  /** The warning of a handler that has completed. `stored` is what the attempt began with. */
  warning(stored: readonly StoredStep[] = []): string | undefined {
    const skipped = this.unreached(stored);
    if (skipped === undefined) return this.runtime?.warning;
    const warning = `completed without reaching ${skipped}; an earlier attempt took another branch, or used other names`;
    this.attempt.output.write("log", `warn ${warning}\n`);
    return warning;
  }

  private unreached(stored: readonly StoredStep[]): string | undefined {
    if (stored.length === 0) return undefined;
    const labels = stored.flatMap(({ kind, name }) => (kind === "sleep" || kind === "signal" ? [] : stepLabel(kind, name)));
    const skipped = labels.filter((label) => this.runtime?.used.has(label) !== true);
    const more = skipped.length > NAMED_MAX ? ` and ${skipped.length - NAMED_MAX} more` : "";
    return skipped.length === 0 ? undefined : `the stored ${skipped.slice(0, NAMED_MAX).join(", ")}${more}`;
  }

  /** The outcome of an attempt for which `supervise` has rejected. If a step caused that, the cluster is told first. */
  async failure(thrown: unknown): Promise<Unfinished> {
    if (this.runtime?.refusal !== undefined) return this.runtime.refusal;
    const fault = this.runtime?.faultOf(thrown);
    const outcome = this.outcomeOf(thrown, fault !== undefined);
    if (fault === undefined || outcome.snooze !== undefined) return outcome;
    const { host, output } = this.options();
    const skipped = this.unreached(host.atStart?.stored ?? []);
    if (skipped !== undefined) output.write("log", `warn didn't reach ${skipped}; names must be the same in every attempt\n`);
    await host.store({ name: fault.name, kind: "fault", value: "", durationMs: 0 });
    return outcome;
  }

  /** A retry would only replay a stored failure. */
  private outcomeOf(thrown: unknown, isStored: boolean): Unfinished {
    const { output, deliverOnce } = this.attempt;
    const outcome = thrownOutcome(thrown, output) as Unfinished;
    if (isStored) return { ok: false, error: outcome.error, isFinal: true };
    if (!orElse(() => IS_UNCOUNTED in (thrown as object), false)) return outcome;
    const { error, waitMs = limits.takeGivenBackMs } = outcome;
    if (deliverOnce) return { ok: false, error: `an at-most-once job can't be retried, even with count: false: ${error}`, isFinal: true };
    return { ok: false, error, snooze: { forMs: Math.min(waitMs, limits.sleepMaxMs) } };
  }

  private started(): WorkflowSteps {
    return (this.runtime ??= new WorkflowSteps(this.options(), (ending) => this.settle?.(ending), this.settle === undefined));
  }
}
