// Decides what a pod's state means for its attempt. Everything here is pure.

import { limits } from "../../limits.ts";
import type { WrittenText } from "../output/job-files.ts";
import { allContainers, isDeleted, mainContainer, marks } from "./pod.ts";
import type { Condition, ContainerStatus, Pod, PodEvent, Reason, Termination } from "./pod.ts";

/** The kubelet silently truncates termination messages to these sizes. The per-pod limit is split equally among the containers. */
const CONTAINER_MESSAGE_BYTES = 4_096;
const POD_MESSAGE_BYTES = 12_288;
/** The exit codes after SIGKILL and SIGTERM. */
const SIGNALLED = new Set([137, 143]);
/** Termination reasons that mean Kubernetes never saw the container exit. The reported exit code is then only a placeholder. */
const UNOBSERVED = new Set(["ContainerStatusUnknown", "Unknown"]);
const START_ERRORS = new Set(["StartError", "ContainerCannotRun"]);
/** Start errors that prove the program never ran. After any other start error, such as the kubelet dying, it may have run. */
const NEVER_RAN = /exec: "|error mounting|chdir to cwd|executable file|permission denied|OOM-killed/i;
/** How the kubelet explains evicting a pod that exceeded a storage limit of its own. That would recur, so it isn't a loss. */
const OVER_STORAGE_LIMIT = /ephemeral local storage usage exceeds|exceeded its local ephemeral storage limit|Usage of EmptyDir volume/;
const ROUTINE_WAITS = new Set(["ContainerCreating", "PodInitializing", undefined]);

export type PodProgress =
  | { readonly kind: "gated" | "running" }
  /** An empty reason means that the status shows nothing unusual. */
  | { readonly kind: "waiting" | "initializing"; readonly reason: string }
  /** The pod won't start, but Kubernetes keeps trying until it is deleted. */
  | { readonly kind: "stuck"; readonly reason: string };

export type PodEnding =
  | { readonly kind: "exited"; readonly code: number; readonly result: WrittenText }
  /** Only "unstarted" proves that nothing in the pod ran. "vanished" is a loss that no kubelet has confirmed. */
  | { readonly kind: "failed" | "timed_out" | "lost" | "vanished" | "unstarted" | "rejected"; readonly error: string };

export type PodVerdict = PodProgress | PodEnding;

/** What the worker has observed about the pod so far. */
export type PodHistory = {
  /** The time since the worker saw that the pod was deleted. It restarts from zero if Kubernetes becomes unreachable. */
  readonly deletedForMs: number;
  readonly wasDeletedWhileRunning: boolean;
};

export function isEnding(verdict: PodVerdict): verdict is PodEnding {
  return verdict.kind === "exited" || "error" in verdict;
}

export function verdictOn(pod: Pod | undefined, history: PodHistory): PodVerdict {
  if (pod === undefined) return { kind: "vanished", error: "its pod is gone" };
  const { spec, status } = pod;
  // Kubernetes never assigns a deleted pod to a node.
  if (isDeleted(pod) && spec.nodeName === undefined) return { kind: "unstarted", error: "its pod was deleted before it started" };
  const graceSeconds = pod.metadata.deletionGracePeriodSeconds || (spec.terminationGracePeriodSeconds ?? 0);
  const isOverdue = history.deletedForMs >= 1_000 * graceSeconds + limits.podLostMs;
  const hasEnded = status.phase === "Failed" || status.phase === "Succeeded";
  const main = mainContainer(pod);
  if (main?.state?.terminated !== undefined) {
    // Wait for the pod's final phase, because only then does the kubelet report an eviction or a missed deadline. But don't wait if a
    // sidecar is still running, since it could delay the final phase forever.
    const hasSidecar = allContainers(pod).some(({ state }) => state?.terminated === undefined);
    const exit = exitOf(main);
    if (hasEnded || hasSidecar || isOverdue) return exit === undefined ? withoutExit(pod) : afterExit(pod, exit, history);
    return exit === undefined ? { kind: "waiting", reason: "" } : { kind: "running" };
  }
  if (hasEnded) return withoutExit(pod);
  if (isOverdue) return { kind: "vanished", error: `its pod was deleted, and the Kubernetes node ${spec.nodeName} doesn't respond` };
  return progressOf(pod);
}

/** Looks in a pod's events for a cause of delay that its status doesn't show, such as a slow image pull or a missing volume. */
export function reasonInEvents(events: readonly PodEvent[]): string {
  const newest = events.toSorted((a, b) => (a.lastTimestamp ?? "").localeCompare(b.lastTimestamp ?? "")).at(-1);
  return newest?.type === "Warning" || newest?.reason === "Pulling" ? describe(newest) : "";
}

/** Whether the pod is deleted and its program was still running at `atMs`. Allows for Kubernetes rounding times down to a second. */
export function wasStoppedAt(pod: Pod, atMs: number | undefined): boolean {
  return atMs !== undefined && isDeleted(pod) && timeOf(exitOf(mainContainer(pod))?.finishedAt) + 1_000 > atMs;
}

function exitOf(container: ContainerStatus | undefined): Termination | undefined {
  const exit = container?.state?.terminated;
  const { reason = "", message = "" } = exit ?? {};
  return UNOBSERVED.has(reason) || (START_ERRORS.has(reason) && !NEVER_RAN.test(message)) ? undefined : exit;
}

function afterExit(pod: Pod, exit: Termination, history: PodHistory): PodEnding {
  const { exitCode: code, reason = "", message = "" } = exit;
  const deadlineMs = timeOf(pod.status.startTime) + 1_000 * (pod.spec.activeDeadlineSeconds ?? 0);
  if (pod.status.reason === "DeadlineExceeded" && timeOf(exit.finishedAt) >= deadlineMs) return timedOut(pod);
  if (code !== 0 && reason === "OOMKilled") return { kind: "failed", error: "ran out of memory (OOMKilled)" };
  if (history.wasDeletedWhileRunning || wasDisrupted(pod, exit)) return interrupted(pod);
  if (START_ERRORS.has(reason)) return { kind: "failed", error: startErrorOf(exit) };
  const fullBytes = Math.min(CONTAINER_MESSAGE_BYTES, Math.floor(POD_MESSAGE_BYTES / allContainers(pod).length));
  const isCut = Buffer.byteLength(message) >= fullBytes;
  const result = isCut ? { problem: `must be smaller than ${fullBytes} bytes in this pod` } : { text: message };
  return { kind: "exited", code, result };
}

/** Whether a deletion or eviction may have stopped the program. If it is known to have exited before, its own exit code counts. */
function wasDisrupted(pod: Pod, { exitCode, finishedAt }: Termination): boolean {
  const { reason = "DeadlineExceeded" } = pod.status;
  if (reason !== "DeadlineExceeded") return true;
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
  const disruption = conditionOf(pod, "DisruptionTarget", "True");
  // The kubelet evicts a pod without deleting it, and may report that only after the exit.
  if (disruption?.reason === "TerminationByKubelet") return true;
  if (!isDeleted(pod)) return false;
  const deletedAtMs = timeOf(deletionTimestamp) - 1_000 * deletionGracePeriodSeconds;
  if (SIGNALLED.has(exitCode) || [timeOf(disruption?.lastTransitionTime), deletedAtMs].some((atMs) => atMs <= timeOf(finishedAt)))
    return true;
  if (disruption !== undefined || deletionGracePeriodSeconds > 0) return false;
  // Once the pod has stopped, the kubelet overwrites the deletion time and the grace period. But a deletion also raises the pod's
  // generation, so a status of an earlier generation proves that the exit came first. Kubernetes reports that from 1.34 on.
  return (pod.status.observedGeneration ?? Infinity) >= (pod.metadata.generation ?? 0);
}

function withoutExit(pod: Pod): PodEnding {
  if (pod.status.reason === "DeadlineExceeded") return timedOut(pod);
  if (conditionOf(pod, "DisruptionTarget", "True")?.reason === "DeletionByPodGC") {
    return { kind: "vanished", error: `the Kubernetes node ${pod.spec.nodeName} is gone` };
  }
  const [, message] = /^Pod was rejected: (.*)/s.exec(pod.status.message ?? "") ?? [];
  if (message !== undefined) {
    return {
      kind: "rejected",
      error: `the Kubernetes node ${pod.spec.nodeName} rejected its pod (${describe({ ...pod.status, message })})`,
    };
  }
  if (conditionOf(pod, "Initialized", "True") !== undefined) return interrupted(pod);
  // Sidecars that started earlier are killed when an init container fails, so the last failure is the cause.
  const container = pod.status.initContainerStatuses?.findLast((each) => (exitOf(each)?.exitCode ?? 0) !== 0);
  const exit = exitOf(container);
  if (exit === undefined || wasDisrupted(pod, exit)) return interrupted(pod);
  return { kind: "failed", error: `the init container ${container?.name} failed with exit code ${exit.exitCode}` };
}

function progressOf(pod: Pod): PodProgress {
  const main = mainContainer(pod);
  if (main?.state?.running !== undefined) return { kind: "running" };
  if (pod.spec.schedulingGates?.some(({ name }) => name === marks.gate)) return { kind: "gated" };
  const inits = pod.status.initContainerStatuses ?? [];
  for (const container of [...inits, main]) {
    const waiting = container?.state?.waiting ?? {};
    const problem = imageProblem(waiting);
    if (problem !== undefined) return { kind: "stuck", reason: `cannot pull ${container?.image}: ${problem}` };
    if (!ROUTINE_WAITS.has(waiting.reason)) return { kind: "waiting", reason: describe(waiting) };
  }
  const init = conditionOf(pod, "Initialized", "False") && inits.findLast(({ state }) => state?.running !== undefined);
  if (init !== undefined) return { kind: "initializing", reason: `the init container ${init.name} is running` };
  const unscheduled = conditionOf(pod, "PodScheduled", "False") ?? {};
  // After the gate is removed, the pod still reports "SchedulingGated" until the scheduler next looks at it.
  const isOutdated = "reason" in unscheduled && unscheduled.reason === "SchedulingGated" && !pod.spec.schedulingGates?.length;
  return { kind: "waiting", reason: isOutdated ? "" : describe(unscheduled) };
}

/** Returns why the image can never be pulled. Returns undefined if waiting may help, for example when the registry is down. */
function imageProblem({ reason, message = "" }: Reason): string | undefined {
  if (reason === "InvalidImageName") return "its name is invalid";
  if (reason === "ErrImageNeverPull") return "image not found on the node, and imagePullPolicy is Never";
  if (reason !== "ErrImagePull" && reason !== "ImagePullBackOff") return undefined;
  if (/: not found|manifest unknown|name unknown/i.test(message)) return "image not found";
  const isDenied = /access denied|401 Unauthorized|403 Forbidden|unauthorized: |no basic auth credentials/i.test(message);
  return isDenied ? "image not found, or its registry requires different credentials in payload.registry or the template" : undefined;
}

function startErrorOf(exit: Termination): string {
  const [, program] = /exec: ("[^"]{1,200}"): (?:executable file not found|stat .*no such file)/.exec(exit.message ?? "") ?? [];
  return program === undefined ? describe(exit) : `program ${program} not found in the image`;
}

function timedOut({ spec }: Pod): PodEnding {
  return { kind: "timed_out", error: `timed out after ${1_000 * (spec.activeDeadlineSeconds ?? 0)} ms` };
}

function interrupted(pod: Pod): PodEnding {
  const { reason, message = "" } = pod.status;
  if (reason === "Evicted" && OVER_STORAGE_LIMIT.test(message))
    return { kind: "failed", error: `ran out of storage (${describe(pod.status)})` };
  const cause = describe(conditionOf(pod, "DisruptionTarget", "True") ?? pod.status);
  if (cause !== "") return { kind: "lost", error: `its pod was evicted (${cause})` };
  if (isDeleted(pod)) return { kind: "lost", error: "its pod was deleted" };
  const detail = describe(mainContainer(pod)?.state?.terminated ?? {});
  return { kind: "lost", error: `its pod ended without an exit code${detail && ` (${detail})`}` };
}

function conditionOf(pod: Pod, type: string, status: "True" | "False"): Condition | undefined {
  return pod.status.conditions?.find((each) => each.type === type && each.status === status);
}

/** NaN for a missing time, which makes every comparison false. */
function timeOf(text: string | null | undefined): number {
  return Date.parse(text ?? "");
}

function describe({ reason, message }: Reason): string {
  return [reason, message].filter(Boolean).join(": ").replaceAll(/\s+/g, " ").trim();
}
