// Creates an attempt's pod and Secret. A scheduling gate keeps the pod from running yet, so if a request's outcome is unknown, the run can
// safely be handed back to the cluster. The run is then dispatched with a new fencing token, and sweep.ts removes whatever was created for
// the old token.

import { pause } from "../../base/pause.ts";
import type { PodRef } from "../../jobs/pods.ts";
import { requestFailure, type KubernetesError } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { parseContainerSpec } from "../container/payload.ts";
import { failedWith, type RunContext, type RunOutcome } from "../executor.ts";
import { missingSecret } from "../secrets/references.ts";
import type { KubernetesApi } from "./api.ts";
import { planPod, type PodPlan } from "./pod-spec.ts";
import { marks } from "./pod.ts";
import { templateFor, type PodTemplates } from "../../kubernetes/templates.ts";

export type CreateOptions = {
  readonly api: KubernetesApi;
  readonly system: System;
  readonly pool: string;
  readonly templates: PodTemplates;
};

/** Hands the run back to the cluster. The delay grows with each attempt, because the number of hand-backs is limited. */
export function handedBack(error: string, { attempt }: RunContext): RunOutcome {
  return { ok: false, error, isGivenBack: true, waitMs: Math.min(attempt * limits.kubernetesRetryMs, limits.podQuotaWaitMs) };
}

/** Throws if the templates don't allow the job. */
export function planFor(context: RunContext, { templates, pool, system }: CreateOptions): PodPlan {
  const { executionId, redriveId = executionId, token, jobId } = context;
  const spec = parseContainerSpec(context.payload, context.secretOf ?? missingSecret);
  const template = templateFor(templates, spec.template, context.namespace);
  const [idSpace = ""] = executionId.split("-");
  const name = `pawl-${idSpace}-${token}`;
  return planPod(template, spec, context, {
    name,
    secretName: `${name}-${Math.floor(system.random() * 2 ** 48).toString(36)}`,
    labels: { [marks.cluster]: idSpace, [marks.pool]: pool, [marks.run]: redriveId, [marks.token]: token },
    annotations: { [marks.job]: jobId, [marks.container]: template.spec.containers[0].name },
    finalizer: marks.finalizer,
    gate: marks.gate,
  });
}

/** Creates the pod and its Secret, and returns a reference to the pod. If either can't be created, returns the attempt's outcome. */
export async function createPod(plan: PodPlan, context: RunContext, { api, system }: CreateOptions): Promise<PodRef | RunOutcome> {
  const { signal, timeoutMs } = context;
  // Wait only briefly for quota, because the wait counts against the attempt's timeout. Handing the run back resets the timeout.
  const lastTryAtMs = system.monotonicMs() + Math.min(limits.podQuotaWaitMs, timeoutMs / 20) - limits.podPollMs;
  let ref: PodRef | undefined;
  for (;;) {
    try {
      ref ??= await api.create(plan.namespace, "pods", plan.pod, signal);
      if (plan.secret !== undefined) await api.create(plan.namespace, "secrets", plan.secret(ref.uid), signal);
      return ref;
    } catch (error) {
      const failure = requestFailure(error);
      signal.throwIfAborted();
      const quota = fullQuotaIn(failure);
      // Treat permission errors as temporary. An API server that has just started denies every request, and even if the Role really is
      // missing, that isn't the job's fault.
      const mayPass = failure.isTransient || /cannot create resource|not yet ready to handle request/.test(failure.message);
      const why = `cannot create its pod: ${failure.message}`;
      if (quota === undefined) return mayPass ? handedBack(why, context) : failedWith(why);
      if (system.monotonicMs() > lastTryAtMs) return handedBack(quota, context);
      context.pod?.waiting(quota);
      await pause(system, limits.podPollMs, signal);
    }
  }
}

/**
 * Returns the quota message if the request should wait for room in a resource quota. A "failed quota" error doesn't match, because it means
 * that the pod lacks a resource limit, which waiting won't fix.
 */
function fullQuotaIn({ status, message }: KubernetesError): string | undefined {
  return status === 403 ? /(?:exceeded|status unknown for) quota: .*/.exec(message)?.[0] : undefined;
}
