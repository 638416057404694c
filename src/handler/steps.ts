// Gives one attempt its steps, and turns the handler's end into an outcome. Everything that runs TypeScript handlers shares this code, and
// supplies only the connection to the cluster.

import { orElse } from "../base/values.ts";
import { stepLabel, type StoredStep } from "../definition/steps.ts";
import { limits } from "../limits.ts";
import { IS_UNCOUNTED } from "./errors.ts";
import type { HandlerEnd, StepOptions, Unfinished } from "./step-runtime.ts";
import type { StepFunctions } from "./step-types.ts";
import { thrownOutcome } from "./thrown.ts";
import { WorkflowSteps } from "./workflow-steps.ts";
import type { WorkflowStepOptions } from "./workflow-types.ts";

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
    const labels = stored.flatMap(({ kind, name }) => (kind === "sleep" || kind === "signal" ? [] : stepLabel(kind, name)));
    const skipped = labels.filter((label) => this.runtime?.used.has(label) !== true);
    const more = skipped.length > NAMED_MAX ? ` and ${skipped.length - NAMED_MAX} more` : "";
    return skipped.length === 0 ? undefined : `the stored ${skipped.slice(0, NAMED_MAX).join(", ")}${more}`;
  }

  /** The outcome of an attempt for which `supervise` has rejected. If a step caused that, the cluster is told first. */
  async failure(thrown: unknown): Promise<Unfinished> {
    if (this.runtime?.refusal !== undefined) return this.runtime.refusal;
    const fault = this.runtime?.faultOf(thrown);
    const outcome = this.outcomeOf(thrown, fault !== undefined && fault.hasTriesLeft !== true);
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
    if (isStored || this.runtime?.isErrorFinal === true) return { ok: false, error: outcome.error, isFinal: true };
    if (!orElse(() => IS_UNCOUNTED in (thrown as object), false)) return outcome;
    const { error, waitMs = limits.takeGivenBackMs } = outcome;
    if (deliverOnce) return { ok: false, error: `an at-most-once job can't be retried, even with count: false: ${error}`, isFinal: true };
    return { ok: false, error, snooze: { forMs: Math.min(waitMs, limits.sleepMaxMs) } };
  }

  private started(): WorkflowSteps {
    return (this.runtime ??= new WorkflowSteps(this.options(), (ending) => this.settle?.(ending), this.settle === undefined));
  }
}
