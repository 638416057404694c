// Takes a pod whose UID has been committed, removes its scheduling gate, and monitors it until the attempt has an outcome. The same code
// runs whether this worker created the pod or adopted it from another worker.
// An attempt ends only when its program has ended, can never start, or is lost. Concurrency limits rely on that.

import { messageOf } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import { formatDuration } from "../../base/time.ts";
import type { PodRef } from "../../jobs/pods.ts";
import { requestFailure } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import { failedWith, type PodHost, type RunContext, type RunOutcome } from "../executor.ts";
import { exitOutcome, keepingWarning } from "../exit-codes.ts";
import { resultIn } from "../output/job-files.ts";
import { handedBack } from "./create.ts";
import { PodLog } from "./log.ts";
import { isDeleted, mainContainer, type Pod } from "./pod.ts";
import { isEnding, reasonInEvents, verdictOn, wasStoppedAt, type PodEnding, type PodProgress } from "./verdict.ts";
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
