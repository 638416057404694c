// If this worker's settings forbid a run, the worker hands the run back to the cluster, since another node may allow it. This doesn't use
// up an attempt. Because every node might forbid the run, the number of hand-backs is limited. At the limit, attempts fail with an error
// that says which worker option to change.

import { PawlError, SettingRefusal } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { failedWith, type Executor, type RunContext, type RunOutcome } from "../executor.ts";

type Failure = Extract<RunOutcome, { ok: false }>;

/** What a member's setting is called on a worker. */
const WORKER_SETTINGS = {
  "http.allow_addresses": "httpAllowAddresses (--http-allow-addresses)",
  "http.ca_file": "NODE_EXTRA_CA_CERTS",
  "container.mounts": "container.mounts (--container-mounts)",
} as const;

export function handingBack(executor: Executor, worker: string, system: Pick<System, "random">): Executor {
  const lacking = (setting: keyof typeof WORKER_SETTINGS, { error, cause }: Omit<Failure, "ok">, context: RunContext): RunOutcome => {
    const text = `on the worker ${worker}: ${error.replace(` ${setting}`, ` ${WORKER_SETTINGS[setting]}`)}`;
    return { ...handedBackOrFailed(text, context, system), ...(cause && { cause }) };
  };
  return {
    ...executor,
    async run(context) {
      try {
        const outcome = await executor.run(context);
        if (!outcome.ok && outcome.cause === "forbidden") return lacking("http.allow_addresses", outcome, context);
        return !outcome.ok && outcome.isUntrustedTarget === true ? lacking("http.ca_file", outcome, context) : outcome;
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        if (!(error instanceof SettingRefusal)) return failedWith(error.message);
        if (error.setting === "pod_template") return refusedByTemplate(error.message, context, system);
        return lacking("container.mounts", { error: error.message }, context);
      }
    },
  };
}

/**
 * Handles a run that this worker's pod templates don't allow. If a node with Docker or Podman can run it instead, the run keeps being
 * handed back, with growing delays, because that node may be busy for hours.
 */
function refusedByTemplate(error: string, context: RunContext, system: Pick<System, "random">): RunOutcome {
  const { pod, attempt } = context;
  if (pod?.alternative === undefined) return failedWith(error);
  if (pod.alternative === "possible") return handedBackOrFailed(error, context, system);
  return handedBack(error, Math.min(attempt * limits.unfitGivenBackMs, limits.podQuotaWaitMs), system);
}

function handedBackOrFailed(error: string, context: RunContext, system: Pick<System, "random">): RunOutcome {
  if (context.attempt > limits.unfitGivenBackMax) return failedWith(error);
  return handedBack(error, limits.unfitGivenBackMs, system);
}

/** Adds jitter: nodes are picked round-robin, so runs that return in lockstep could hit the same worker every time. */
function handedBack(error: string, waitMs: number, system: Pick<System, "random">): RunOutcome {
  return { ok: false, error, isGivenBack: true, waitMs: Math.ceil(waitMs * (1 + system.random())) };
}
