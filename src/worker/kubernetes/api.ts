// The calls that Pawl makes to the Kubernetes API. Every request that changes a pod includes the pod's UID, because pod names can be
// reused.

import { Agent, request } from "undici";
import { messageOf } from "../../base/errors.ts";
import { isObject, orElse } from "../../base/values.ts";
import type { PodRef } from "../../jobs/pods.ts";
import { limits } from "../../limits.ts";
import type { Credentials } from "./credentials.ts";
import { marks, type Pod, type PodEvent } from "./pod.ts";

export class KubernetesError extends Error {
  /** The HTTP status, or 0 if there was no complete response. */
  readonly status: number;
  /** Whether Kubernetes itself said that the pod doesn't exist. A proxy's 404 proves nothing. */
  readonly isPodMissing: boolean;

  constructor(status: number, message: string, isPodMissing = false) {
    super(message);
    this.status = status;
    this.isPodMissing = isPodMissing;
  }

  /**
   * Whether the same request may succeed later. A 401 clears up once the token is rotated, and a 409 means that concurrent requests raced
   * to update a resource quota.
   */
  get isTransient(): boolean {
    return [0, 401, 408, 409, 429].includes(this.status) || this.status >= 500;
  }
}

/** Returns `error` if it comes from a failed Kubernetes request. Rethrows any other error. */
export function requestFailure(error: unknown): KubernetesError {
  if (error instanceof KubernetesError) return error;
  throw error;
}

export type PodChange = { readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR"; readonly object: Pod };

type Call = {
  readonly method?: "POST" | "PATCH" | "DELETE";
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  readonly signal?: AbortSignal | undefined;
  readonly onAccepted?: () => void;
};
type Page<T> = { readonly items: readonly T[]; readonly metadata: { readonly resourceVersion: string; readonly continue?: string } };

export class KubernetesApi {
  private readonly credentials: Credentials;
  private readonly agent: Agent;

  constructor(credentials: Credentials) {
    const timeout = limits.kubernetesRequestMs;
    const connect = Object.fromEntries(Object.entries(credentials.tls).filter(([, value]) => value !== undefined));
    this.credentials = credentials;
    this.agent = new Agent({ connect, headersTimeout: timeout, bodyTimeout: timeout, allowH2: false });
  }

  /** Validation is strict, or else a misspelled field in a template would be dropped silently. */
  async create(namespace: string, kind: "pods" | "secrets", body: object, signal: AbortSignal): Promise<PodRef> {
    const call = { method: "POST", query: { fieldValidation: "Strict" }, body, signal } as const;
    const { name, uid } = (await this.json<Pod>(`${namespace}/${kind}`, call)).metadata;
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
      const { items, metadata } = await this.json<Page<Pod>>(`${namespace}/pods`, { query });
      pods.push(...items);
      next = metadata.continue ?? "";
      if (next === "") return { pods, version: metadata.resourceVersion };
    }
  }

  async *watch(namespace: string, pool: string, resourceVersion: string, onAccepted: () => void): AsyncIterable<PodChange> {
    const timeoutSeconds = String(limits.kubernetesWatchMs / 1_000);
    const query = { labelSelector: `${marks.pool}=${pool}`, watch: "true", allowWatchBookmarks: "true", resourceVersion, timeoutSeconds };
    const decoder = new TextDecoder();
    let unfinished = "";
    for await (const chunk of this.stream(`${namespace}/pods`, { query, onAccepted })) {
      const lines = bounded(unfinished + decoder.decode(chunk, { stream: true })).split("\n");
      unfinished = lines.pop() ?? "";
      for (const line of lines) yield objectIn(line, "object") as PodChange;
    }
  }

  async events({ namespace, uid }: PodRef, signal: AbortSignal): Promise<readonly PodEvent[]> {
    const query = { fieldSelector: `involvedObject.uid=${uid}`, limit: String(limits.kubernetesPageSize) };
    return (await this.json<Page<PodEvent>>(`${namespace}/events`, { query, signal })).items;
  }

  log({ namespace, name }: PodRef, query: Readonly<Record<string, string>>, signal: AbortSignal): AsyncIterable<Buffer> {
    return this.stream(`${namespace}/pods/${name}/log`, { query, signal });
  }

  close(): void {
    void this.agent.destroy();
  }

  private async onPod({ namespace, name }: PodRef, call: Call): Promise<Pod | undefined> {
    try {
      return await this.json<Pod>(`${namespace}/pods/${name}`, call);
    } catch (error) {
      if (requestFailure(error).isPodMissing) return undefined;
      throw error;
    }
  }

  private async json<T>(path: string, call: Call): Promise<T> {
    return objectIn(await textOf(this.stream(path, call)), "metadata") as T;
  }

  /** Throws only KubernetesError. */
  private async *stream(path: string, { method, query, body, signal, onAccepted }: Call): AsyncIterable<Buffer> {
    const { server, token } = this.credentials;
    try {
      const bearer = token();
      const response = await request(`${server}/api/v1/namespaces/${path}?${new URLSearchParams(query).toString()}`, {
        dispatcher: this.agent,
        method: method ?? "GET",
        headers: {
          "user-agent": "pawl",
          "content-type": method === "PATCH" ? "application/strategic-merge-patch+json" : "application/json",
          ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
        },
        body: body === undefined ? null : JSON.stringify(body),
        signal: signal ?? null,
      });
      if (response.statusCode >= 300) throw refusalIn(await textOf(response.body), response.statusCode);
      onAccepted?.();
      yield* response.body as AsyncIterable<Buffer>;
    } catch (error) {
      throw error instanceof KubernetesError ? error : new KubernetesError(0, `can't reach Kubernetes at ${server}: ${messageOf(error)}`);
    }
  }
}

function refusalIn(text: string, status: number): KubernetesError {
  const parsed = orElse<unknown>(() => JSON.parse(text), undefined);
  const { message, details } = isObject(parsed) ? parsed : {};
  const isPodMissing = status === 404 && isObject(details) && details["kind"] === "pods";
  return new KubernetesError(status, typeof message === "string" ? message : `Kubernetes returned status ${status}`, isPodMissing);
}

function objectIn(text: string, requiredField: string): unknown {
  const parsed = orElse<unknown>(() => JSON.parse(text), undefined);
  if (isObject(parsed) && isObject(parsed[requiredField])) return parsed;
  throw new KubernetesError(0, "the server's response isn't a Kubernetes object");
}

async function textOf(body: AsyncIterable<Buffer>): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of body) text = bounded(text + decoder.decode(chunk, { stream: true }));
  return text;
}

function bounded(text: string): string {
  if (text.length > limits.kubernetesResponseMaxBytes) throw new KubernetesError(0, "the response from Kubernetes is too large");
  return text;
}
