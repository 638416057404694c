// Removes pods whose attempts have ended. A worker removes pods nowhere else, so an attempt's outcome is always committed before its pod
// disappears. The worker takes container jobs only after a sweep. That way, a pod left over from an outage or a restore is stopped before
// its run is retried.

import { backoffMs } from "../../base/backoff.ts";
import { forEachLimited } from "../../base/concurrency.ts";
import { pause } from "../../base/pause.ts";
import { requestFailure } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import type { ExecutorHost, Logger } from "../executor.ts";
import type { KubernetesApi } from "./api.ts";
import { isDeleted, marks, type Pod } from "./pod.ts";
import { CONNECTING, type PodWatch, type PodWatchOptions } from "./watch.ts";

type SweepOptions = PodWatchOptions & { readonly logger: Logger };

/** Deletes the pod and clears Pawl's finalizer. Kubernetes then deletes the pod's Secret, because the pod owns it. */
export async function removePod(api: KubernetesApi, pod: Pod): Promise<void> {
  if (!isDeleted(pod)) await api.delete(pod);
  if (hasFinalizer(pod)) await api.clearFinalizer(pod.metadata);
}

export class Sweeper {
  private readonly watches: ReadonlyMap<string, PodWatch>;
  private readonly options: SweepOptions;
  private hurried = new AbortController();
  private isOnHold = false;

  constructor(watches: ReadonlyMap<string, PodWatch>, options: SweepOptions) {
    this.watches = watches;
    this.options = options;
    options.closed.addEventListener("abort", () => this.hurry());
  }

  hurry(): void {
    this.hurried.abort();
  }

  async run(host: ExecutorHost): Promise<void> {
    const { system, closed } = this.options;
    for (let sweeps = 0; !closed.aborted; sweeps++) {
      await pause(system, backoffMs(sweeps, limits.podSweepMinMs, limits.podSweepMaxMs), this.hurried.signal);
      if (this.hurried.signal.aborted) {
        this.hurried = new AbortController();
        sweeps = 0;
        await pause(system, limits.podSweepMinMs, closed);
      }
      const watches = [...this.watches.values()];
      if (closed.aborted || watches.some(({ problem }) => problem === CONNECTING)) continue;
      const current = watches.filter(({ problem }) => problem === undefined);
      if ((await this.sweep(current, host)) && current.some(({ problem }) => problem === undefined)) host.setOffered(true);
    }
  }

  /** Returns false if the cluster didn't say which attempts have ended. */
  private async sweep(watches: readonly PodWatch[], host: ExecutorHost): Promise<boolean> {
    const { api, logger } = this.options;
    const candidates = watches
      .flatMap(({ pods, listeners }) => [...pods.values()].filter(({ metadata }) => !listeners.has(metadata.uid)))
      .filter((pod) => !isDeleted(pod) || hasFinalizer(pod));
    if (candidates.length === 0) return true;
    const response = await host.endedTokens(candidates.map((pod) => labelOf(pod, marks.token)));
    if (response === undefined) return false;
    const wasOnHold = this.isOnHold;
    this.isOnHold = response.isOnHold === true;
    if (this.isOnHold) {
      if (!wasOnHold) logger.warn({}, "no pods will start until the restored cluster is resumed and its old pods are deleted");
      host.setOffered(false);
      return false;
    }
    const tokens = new Set(response.ended);
    const ended = candidates.filter((pod) => labelOf(pod, marks.cluster) === response.idSpace && tokens.has(labelOf(pod, marks.token)));
    await forEachLimited(ended, limits.podRemovalsAtOnce, (pod) =>
      removePod(api, pod).catch((error: unknown) => {
        const { isTransient, message } = requestFailure(error);
        if (!isTransient) logger.warn({ pod: pod.metadata.name, reason: message }, "failed to remove a pod");
      }),
    );
    return true;
  }
}

function hasFinalizer({ metadata }: Pod): boolean {
  return metadata.finalizers?.includes(marks.finalizer) === true;
}

function labelOf({ metadata }: Pod, label: string): string {
  return metadata.labels?.[label] ?? "";
}
