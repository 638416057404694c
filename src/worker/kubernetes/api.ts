// The calls that a worker makes to the Kubernetes API. Every request that changes a pod includes the pod's UID, because pod names can be
// reused.

import { isObject } from "../../base/values.ts";
import type { PodRef } from "../../jobs/pods/types.ts";
import { KubernetesClient, requestFailure, type KubernetesCall } from "../../kubernetes/client.ts";
import type { Credentials } from "../../kubernetes/credentials.ts";
import { limits } from "../../limits.ts";
import { marks, type Pod, type PodEvent } from "./pod.ts";

const NAMESPACES = "api/v1/namespaces";

export type PodChange = { readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR"; readonly object: Pod };

type Page<T> = { readonly items: readonly T[]; readonly metadata: { readonly resourceVersion: string; readonly continue?: string } };

export class KubernetesApi {
  private readonly client: KubernetesClient;

  constructor(credentials: Credentials) {
    this.client = new KubernetesClient(credentials);
  }

  /** Validation is strict, or else a misspelled field in a template would be dropped silently. */
  async create(namespace: string, kind: "pods" | "secrets", body: object, signal: AbortSignal): Promise<PodRef> {
    const call = { method: "POST", query: { fieldValidation: "Strict" }, body, signal } as const;
    const { name, uid } = (await this.client.json<Pod>(`${NAMESPACES}/${namespace}/${kind}`, call)).metadata;
    return { namespace, name, uid };
  }

  /** Undefined if the pod is gone. */
  async read(ref: PodRef, signal: AbortSignal): Promise<Pod | undefined> {
    const pod = await this.onPod(ref, { signal });
    return pod?.metadata.uid === ref.uid ? pod : undefined;
  }

  /** Lets the pod be scheduled. Only Pawl's scheduling gate is removed, since a queueing controller may have added a gate of its own. */
  async ungate(ref: PodRef, signal: AbortSignal): Promise<void> {
    const body = { metadata: { uid: ref.uid }, spec: { schedulingGates: [{ name: marks.gate, $patch: "delete" }] } };
    await this.onPod(ref, { method: "PATCH", body, signal });
  }

  /**
   * Deletes the pod. The grace period is capped so that the pod stops before the leader gives up on the attempt. Pawl's finalizer keeps the
   * pod's status readable afterward.
   */
  async delete({ metadata, spec }: Pod, signal?: AbortSignal): Promise<void> {
    const gracePeriodSeconds = Math.min(spec.terminationGracePeriodSeconds ?? Infinity, limits.podStopMs / 1_000);
    await this.onPod(metadata, { method: "DELETE", body: { preconditions: { uid: metadata.uid }, gracePeriodSeconds }, signal });
  }

  async clearFinalizer(ref: PodRef): Promise<void> {
    const body = { metadata: { uid: ref.uid, "$deleteFromPrimitiveList/finalizers": [marks.finalizer] } };
    await this.onPod(ref, { method: "PATCH", body });
  }

  async list(namespace: string, pool: string): Promise<{ readonly pods: readonly Pod[]; readonly version: string }> {
    const pods: Pod[] = [];
    for (let next = ""; ;) {
      const query = { labelSelector: `${marks.pool}=${pool}`, limit: String(limits.kubernetesPageSize), continue: next };
      const { items, metadata } = await this.client.json<Page<Pod>>(`${NAMESPACES}/${namespace}/pods`, { query });
      pods.push(...items);
      next = metadata.continue ?? "";
      if (next === "") return { pods, version: metadata.resourceVersion };
    }
  }

  watch(namespace: string, pool: string, resourceVersion: string, onAccepted: () => void): AsyncIterable<PodChange> {
    const timeoutSeconds = String(limits.kubernetesWatchMs / 1_000);
    const query = { labelSelector: `${marks.pool}=${pool}`, watch: "true", allowWatchBookmarks: "true", resourceVersion, timeoutSeconds };
    return this.client.watch(`${NAMESPACES}/${namespace}/pods`, { query, onAccepted });
  }

  async events({ namespace, uid }: PodRef, signal: AbortSignal): Promise<readonly PodEvent[]> {
    const query = { fieldSelector: `involvedObject.uid=${uid}`, limit: String(limits.kubernetesPageSize) };
    return (await this.client.json<Page<PodEvent>>(`${NAMESPACES}/${namespace}/events`, { query, signal })).items;
  }

  log({ namespace, name }: PodRef, query: Readonly<Record<string, string>>, signal: AbortSignal): AsyncIterable<Buffer> {
    return this.client.stream(`${NAMESPACES}/${namespace}/pods/${name}/log`, { query, signal });
  }

  close(): void {
    this.client.close();
  }

  private async onPod({ namespace, name }: PodRef, call: KubernetesCall): Promise<Pod | undefined> {
    try {
      return await this.client.json<Pod>(`${NAMESPACES}/${namespace}/pods/${name}`, call);
    } catch (error) {
      const { status, reply: { details } = {} } = requestFailure(error);
      if (status === 404 && isObject(details) && details["kind"] === "pods") return undefined;
      throw error;
    }
  }
}
