// Waits before a request to Kubernetes is retried.

import { pause } from "../../base/pause.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** The jitter keeps all attempts from hitting a recovering API server at once. */
export function pauseBeforeRetry(system: System, signal: AbortSignal): Promise<void> {
  return pause(system, limits.kubernetesRetryMs * (0.5 + system.random()), signal);
}
