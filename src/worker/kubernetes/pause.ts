// Sleep functions that return early when a signal aborts.

import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

export function pause(system: System, delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = system.after(delayMs, end);
    signal.addEventListener("abort", end);
    if (signal.aborted) end();
  });
}

/** The jitter keeps all attempts from hitting a recovering API server at once. */
export function pauseBeforeRetry(system: System, signal: AbortSignal): Promise<void> {
  return pause(system, limits.kubernetesRetryMs * (0.5 + system.random()), signal);
}
