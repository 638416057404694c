// What the runner knows about an attempt that it holds, and how that decides the attempt's ending.

import { formatDuration } from "../base/time.ts";
import type { Timer } from "../system.ts";
import type { RunOutcome } from "./executor.ts";
import type { Pulse } from "./invoke.ts";
import type { PodLink } from "./pod-link.ts";

/** One attempt whose executor did not answer at once. */
export type RunnerAttempt = {
  readonly jobId: string;
  readonly executionId: string;
  readonly sequence: number;
  readonly token: number;
  readonly startAtMs: number;
  /** Monotonic. */
  deadlineMs: number;
  readonly timeoutMs: number;
  /** Where its job asks for signs of life. */
  readonly pulse: Pulse | undefined;
  readonly controller: AbortController;
  readonly pod: PodLink | undefined;
  timer: Timer | undefined;
  /** Why it was aborted, and so how it ends. */
  verdict: "timeout" | "silent" | "cancelled" | "given_back" | undefined;
  readonly deliverOnce: boolean;
  /** A handler can't be killed, so it is waited for after a stop, and its success stands (handler/stops.ts). */
  readonly isHandler: boolean;
  /** A workflow waits for its aborted steps itself. */
  isWorkflow: boolean;
  readonly isAlert: boolean;
  readonly isRequest: boolean;
  reported: boolean;
  isHung?: boolean;
};

export function verdictOn({ verdict, pod, isHandler }: RunnerAttempt, outcome: RunOutcome): RunnerAttempt["verdict"] {
  if (outcome.endedBeforeStop === true || (isHandler && outcome.ok)) return undefined;
  if (verdict === "cancelled" || verdict === "given_back") return verdict;
  // Its time ran out while it was still connecting.
  if (!outcome.ok && outcome.isUnsent === true) return undefined;
  if (outcome.deadline !== undefined) return outcome.deadline === "met" ? undefined : "timeout";
  // The pod of an overdue attempt that is gone, or didn't exit by itself, was probably stopped by its last worker.
  return pod?.host.overdueSinceMs !== undefined && (outcome.ok || outcome.isLost === true) ? "timeout" : verdict;
}

export function silenceOf({ pulse }: RunnerAttempt): string {
  return `no heartbeat for ${formatDuration(pulse?.silentMaxMs ?? 0)}`;
}
