// If this worker's settings forbid a run, the worker hands the run back to the cluster, since another node may allow it. This doesn't use
// up an attempt. Because every node might forbid the run, the number of hand-backs is limited. At the limit, attempts fail with an error
// that says which worker option to change.

import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { failedWith, type Executor, type RunContext, type RunOutcome } from "../executor.ts";

/** Rewrites errors to name the worker's setting instead of the member's. The patterns are anchored so that a target can't fake a match. */
const REMEDIES: readonly (readonly [onMember: RegExp, onWorker: string])[] = [
  [
    /^((?:HTTP jobs may not reach \S+|\S+ has an address that HTTP jobs may not reach): [\w, ]+) http\.allow_addresses/,
    "$1 httpAllowAddresses (--http-allow-addresses)",
  ],
  [/^(\S+ the target's certificate is signed by a CA that .* and set) http\.ca_file/, "$1 NODE_EXTRA_CA_CERTS"],
  [/^(payload\.mounts\.\d+\.source: .* that) container\.mounts/, "$1 container.mounts (--container-mounts)"],
];

const TEMPLATE_REFUSAL = /^[\w.-]+: the pod template /;

export function handingBack(executor: Executor, worker: string, system: Pick<System, "random">): Executor {
  return {
    ...executor,
    async run(context) {
      const outcome = await outcomeOf(executor, context);
      if (!outcome.ok && TEMPLATE_REFUSAL.test(outcome.error)) return refusedByTemplate(outcome.error, context, system);
      const remedy = outcome.ok ? undefined : REMEDIES.find(([onMember]) => onMember.test(outcome.error));
      if (outcome.ok || remedy === undefined) return outcome;
      const error = `on the worker ${worker}: ${outcome.error.replace(...remedy)}`;
      return { ...handedBackOrFailed(error, context, system), ...(outcome.cause && { cause: outcome.cause }) };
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

async function outcomeOf(executor: Executor, context: RunContext): Promise<RunOutcome> {
  try {
    return await executor.run(context);
  } catch (error) {
    if (error instanceof PawlError) return failedWith(error.message);
    throw error;
  }
}
