// Caches a worker pool's pods in one Kubernetes namespace. The cache can lag, so a pod that is missing from it may still exist.

import { requestFailure } from "../../kubernetes/client.ts";
import type { System } from "../../system.ts";
import type { KubernetesApi } from "./api.ts";
import type { Pod } from "./pod.ts";
import { pause } from "../../base/pause.ts";
import { limits } from "../../limits.ts";

export const CONNECTING = "the worker is connecting to Kubernetes";

export type PodWatchOptions = { readonly api: KubernetesApi; readonly system: System; readonly pool: string; readonly closed: AbortSignal };

export class PodWatch {
  /** By UID. */
  readonly pods = new Map<string, Pod>();
  /** What to call when a pod changes, by UID. */
  readonly listeners = new Map<string, () => void>();
  /** Why `pods` is out of date, or undefined if the watch is working. */
  problem: string | undefined = CONNECTING;
  private readonly namespace: string;
  private readonly options: PodWatchOptions;
  private readonly onProblemChange: () => void;

  constructor(namespace: string, options: PodWatchOptions, onProblemChange: () => void) {
    this.namespace = namespace;
    this.options = options;
    this.onProblemChange = onProblemChange;
  }

  async run(): Promise<void> {
    const { system, closed } = this.options;
    while (!closed.aborted) {
      try {
        await this.follow(await this.list());
      } catch (error) {
        const { message } = requestFailure(error);
        if (!closed.aborted) this.setProblem(message);
      }
      await pauseBeforeRetry(system, closed);
    }
  }

  private async list(): Promise<string> {
    const { pods, version } = await this.options.api.list(this.namespace, this.options.pool);
    this.pods.clear();
    for (const pod of pods) this.pods.set(pod.metadata.uid, pod);
    for (const listener of this.listeners.values()) listener();
    return version;
  }

  /** Applies watch events until the pods must be listed again, usually because the resource version has expired (410). */
  private async follow(listedVersion: string): Promise<void> {
    const { api, pool, system, closed } = this.options;
    for (let version = listedVersion; !closed.aborted;) {
      const pace = pauseBeforeRetry(system, closed);
      try {
        for await (const { type, object } of api.watch(this.namespace, pool, version, () => this.setProblem(undefined))) {
          if (type === "ERROR") return;
          const { uid, resourceVersion = version } = object.metadata;
          version = resourceVersion;
          if (type === "DELETED") this.pods.delete(uid);
          else if (type !== "BOOKMARK") this.pods.set(uid, object);
          this.listeners.get(uid)?.();
        }
      } catch (error) {
        // A broken watch doesn't prove an outage, because load balancers cut long-lived connections. List the pods again to find out.
        if (this.problem === undefined && [0, 410].includes(requestFailure(error).status)) return;
        throw error;
      }
      await pace;
    }
  }

  private setProblem(problem: string | undefined): void {
    const hasChanged = this.problem === CONNECTING || (problem === undefined) !== (this.problem === undefined);
    this.problem = problem;
    if (hasChanged) this.onProblemChange();
  }
}

// Waits before a request to Kubernetes is retried.

/** The jitter keeps all attempts from hitting a recovering API server at once. */
export function pauseBeforeRetry(system: System, signal: AbortSignal): Promise<void> {
  return pause(system, limits.kubernetesRetryMs * (0.5 + system.random()), signal);
}
