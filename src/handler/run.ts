// Runs one attempt of a handler. `work`, `createWorker`, embedded nodes, plugins and tests all come through here, so a handler gets the
// same context everywhere, and what it returns or throws means the same.

import { assert } from "../base/errors.ts";
import { parseMarked } from "../base/lost-values.ts";
import type { UpstreamRun } from "../jobs/about.ts";
import { ADVISOR, Advisor, type HostAdvice } from "./advice.ts";
import { IS_LAST_ATTEMPT, withSignalOf, type AttemptContext, type SignalSource } from "./context.ts";
import { SUPERVISE, WORKFLOW } from "./errors.ts";
import type { RunOutcome, StepHost } from "./host.ts";
import type { StepOptions } from "./step-runtime.ts";
import { AttemptSteps } from "./steps.ts";
import { HandlerStop } from "./stops.ts";
import { thrownText } from "./thrown.ts";
import { followedRun } from "./upstream.ts";
import { checkpointText, progressJson, refusingLosses, succeededWith } from "./values.ts";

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

type Facts = { progress: string | undefined };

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
  const facts: Facts = { progress: undefined };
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
      const text = (facts.progress = progressJson(value));
      host.heartbeat?.();
      host.progress?.(text);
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
