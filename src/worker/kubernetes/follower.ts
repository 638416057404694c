// Takes a pod whose UID has been committed, removes its scheduling gate, and monitors it until the attempt has an outcome. The same code
// runs whether this worker created the pod or adopted it from another worker.
// An attempt ends only when its program has ended, can never start, or is lost. Concurrency limits rely on that.

import { messageOf } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import { formatDuration } from "../../base/time.ts";
import type { PodRef } from "../../jobs/pods/types.ts";
import { requestFailure } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import { failedWith, type PodHost, type RunContext, type RunOutcome } from "../executor.ts";
import { exitOutcome, keepingWarning } from "../exit-codes.ts";
import { resultIn, type WrittenText } from "../output/job-files.ts";
import { handedBack } from "./create.ts";
import { PodLog } from "./log.ts";
import {
  allContainers,
  isDeleted,
  mainContainer,
  marks,
  type Condition,
  type ContainerStatus,
  type Pod,
  type PodEvent,
  type Reason,
  type Termination,
} from "./pod.ts";
import type { PodWatch, PodWatchOptions } from "./watch.ts";

export type FollowOptions = PodWatchOptions & { readonly startTimeoutMs: number; readonly watch: PodWatch; readonly host: PodHost };

export class PodFollower {
  private readonly ref: PodRef;
  private readonly context: RunContext;
  private readonly options: FollowOptions;
  private readonly released: AbortSignal;
  private log: PodLog | undefined;
  /**
   * When the pod was first seen waiting, and first seen deleted, on the monotonic clock. Both times are reset by a Kubernetes outage,
   * during which the pod can neither start nor report its status.
   */
  private waitingSinceMs: number | undefined;
  private deletedSinceMs: number | undefined;
  private wasDeletedWhileRunning = false;
  private isRunning = false;
  /** Why this worker stopped waiting for the pod to start. */
  private startFailure: string | undefined;

  constructor(ref: PodRef, context: RunContext, options: FollowOptions) {
    this.ref = ref;
    this.context = context;
    this.options = options;
    this.released = AbortSignal.any([options.host.released, options.closed]);
  }

  async run(): Promise<RunOutcome> {
    const { ref, released, context } = this;
    const { system, watch } = this.options;
    let changed = new AbortController();
    const wake = (): void => changed.abort();
    watch.listeners.set(ref.uid, wake);
    for (const signal of [context.signal, released]) signal.addEventListener("abort", wake);
    try {
      while (!released.aborted) {
        changed = new AbortController();
        const outcome = await this.step().catch((error: unknown) => this.onFailedRequest(error));
        if (outcome !== undefined) return outcome;
        await pause(system, limits.podPollMs, changed.signal);
      }
      return { ok: false, error: "this worker no longer follows its pod", isLost: true };
    } finally {
      for (const signal of [context.signal, released]) signal.removeEventListener("abort", wake);
      // Remove only our own listener. This process may already have adopted the pod again and registered a new listener.
      if (watch.listeners.get(ref.uid) === wake) watch.listeners.delete(ref.uid);
    }
  }

  private async step(): Promise<RunOutcome | undefined> {
    const { ref, released } = this;
    const { api, system, watch } = this.options;
    const deletedForMs = this.deletedSinceMs === undefined ? 0 : system.monotonicMs() - this.deletedSinceMs;
    // Before declaring a deleted pod lost, read it from the API server. The cached copy may be stale if the watch broke silently.
    const trustsCopy = watch.problem === undefined && deletedForMs < limits.podLostMs;
    const pod = (trustsCopy ? watch.pods.get(ref.uid) : undefined) ?? (await api.read(ref, released));
    if (pod !== undefined) this.noteDeletion(pod);
    const verdict = verdictOn(pod, { deletedForMs, wasDeletedWhileRunning: this.wasDeletedWhileRunning });
    if (isEnding(verdict)) return this.finish(verdict, pod);
    if (pod !== undefined) await this.advance(verdict, pod);
    return undefined;
  }

  private noteDeletion(pod: Pod): void {
    if (!isDeleted(pod)) return;
    this.deletedSinceMs ??= this.options.system.monotonicMs();
    this.wasDeletedWhileRunning ||= mainContainer(pod)?.state?.running !== undefined;
  }

  private async advance(progress: PodProgress, pod: Pod): Promise<void> {
    const { released, context } = this;
    const { api, host } = this.options;
    if (progress.kind === "running") {
      host.waiting("");
      if (!this.isRunning) context.heartbeat?.();
      this.isRunning = true;
      this.startFailure = undefined;
      this.logOf(pod)?.follow();
    }
    if (isDeleted(pod)) return;
    if (progress.kind === "stuck") this.startFailure = progress.reason;
    else if ("reason" in progress) await this.wait(progress.reason, progress.kind === "initializing");
    const isTooLate = progress.kind === "gated" && host.overdueSinceMs !== undefined;
    if (context.signal.aborted || isTooLate || this.startFailure !== undefined) await api.delete(pod, released);
    else if (progress.kind === "gated") await this.ungate();
  }

  private async ungate(): Promise<void> {
    try {
      await this.options.api.ungate(this.ref, this.released);
    } catch (error) {
      // Keep waiting even if the request is denied. An API server that has just started denies everything until it has loaded its Roles.
      if (requestFailure(error).isTransient) throw error;
      await this.wait(messageOf(error), false);
    }
  }

  private async wait(statusReason: string, isWorking: boolean): Promise<void> {
    const { api, system, host, startTimeoutMs } = this.options;
    const nowMs = system.monotonicMs();
    if (isWorking || this.waitingSinceMs === undefined) this.waitingSinceMs = nowMs;
    const waitedMs = nowMs - this.waitingSinceMs;
    let reason = statusReason;
    if (reason === "" && waitedMs >= limits.podPollMs) {
      // Ignore errors here, because the events are only used to explain the delay.
      reason = reasonInEvents(await api.events(this.ref, this.context.signal).catch(() => []));
    }
    // Reporting why the pod is waiting costs a replicated write. So a normal, quick start is reported only if the job has a heartbeat
    // timeout, which is paused while the pod is reported as waiting.
    const isNotable = reason !== "" || waitedMs >= limits.podPollMs || this.context.heartbeat !== undefined;
    if (isNotable) host.waiting(reason || "it is starting");
    if (waitedMs >= startTimeoutMs)
      this.startFailure = `its pod didn't start within ${formatDuration(startTimeoutMs)}${reason && `: ${reason}`}`;
  }

  private onFailedRequest(error: unknown): undefined {
    const { message } = requestFailure(error);
    this.waitingSinceMs = undefined;
    this.deletedSinceMs = undefined;
    this.isRunning = false;
    if (!this.released.aborted) this.options.host.waiting(message);
  }

  private logOf(pod: Pod): PodLog | undefined {
    const { ref, released, context } = this;
    const container = mainContainer(pod)?.name;
    if (container !== undefined) this.log ??= new PodLog({ ...this.options, ref, container, released, output: context.output });
    return this.log;
  }

  private async finish(ending: PodEnding, pod: Pod | undefined): Promise<RunOutcome> {
    const hasExited = pod !== undefined && Boolean(mainContainer(pod)?.state?.terminated?.finishedAt);
    await this.log?.close();
    if (hasExited) await this.logOf(pod)?.readRest(isDeleted(pod));
    const { context, startFailure } = this;
    if (hasExited && wasStoppedAt(pod, this.options.host.overdueSinceMs)) {
      return { ...failedWith(`timed out after ${context.timeoutMs} ms`), deadline: "missed" };
    }
    if (ending.kind === "exited") {
      const exit = exitOutcome(ending.code, context.codes);
      const outcome = exit.ok && context.keepsResult === true ? keepingWarning(exit, resultIn(ending.result, context)) : exit;
      return { ...outcome, deadline: "met" };
    }
    if (ending.kind === "timed_out") return { ...failedWith(ending.error), deadline: "missed" };
    if (context.signal.aborted) return failedWith(messageOf(context.signal.reason));
    if (startFailure !== undefined && !hasExited && ending.kind !== "vanished") return failedWith(startFailure);
    if (ending.kind === "unstarted") return handedBack(ending.error, context);
    // A kubelet that restarts can also reject a pod that was running, so a rejection doesn't prove that nothing ran.
    if (ending.kind === "rejected" && !context.deliverOnce && !this.isRunning) return handedBack(ending.error, context);
    return ending.kind === "failed" ? failedWith(ending.error) : { ok: false, error: ending.error, isLost: true };
  }
}

// Decides what a pod's state means for its attempt. Everything here is pure.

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

type PodProgress =
  | { readonly kind: "gated" | "running" }
  /** An empty reason means that the status shows nothing unusual. */
  | { readonly kind: "waiting" | "initializing"; readonly reason: string }
  /** The pod won't start, but Kubernetes keeps trying until it is deleted. */
  | { readonly kind: "stuck"; readonly reason: string };

type PodEnding =
  | { readonly kind: "exited"; readonly code: number; readonly result: WrittenText }
  /** Only "unstarted" proves that nothing in the pod ran. "vanished" is a loss that no kubelet has confirmed. */
  | { readonly kind: "failed" | "timed_out" | "lost" | "vanished" | "unstarted" | "rejected"; readonly error: string };

type PodVerdict = PodProgress | PodEnding;

/** What the worker has observed about the pod so far. */
export type PodHistory = {
  /** The time since the worker saw that the pod was deleted. It restarts from zero if Kubernetes becomes unreachable. */
  readonly deletedForMs: number;
  readonly wasDeletedWhileRunning: boolean;
};

function isEnding(verdict: PodVerdict): verdict is PodEnding {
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
function wasStoppedAt(pod: Pod, atMs: number | undefined): boolean {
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
