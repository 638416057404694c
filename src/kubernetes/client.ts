// Sends requests to the Kubernetes API server, for workers that run pods and for the Helm chart's commands. Callers do their own retries.

import { request, type Dispatcher } from "undici";
import { messageOf } from "../base/errors.ts";
import { serviceDispatcher } from "../base/outgoing-http.ts";
import { pause } from "../base/pause.ts";
import { retryAfterMs } from "../base/backoff.ts";
import { isObject, orElse } from "../base/values.ts";
import { limits } from "../limits.ts";
import { realSystem, type System } from "../system.ts";
import type { Credentials } from "./credentials.ts";

export class KubernetesError extends Error {
  /** The HTTP status, or 0 if there was no complete response. */
  readonly status: number;
  /** The refusal's JSON body. Without one, the status may be a proxy's, and proves nothing. */
  readonly reply: Readonly<Record<string, unknown>> | undefined;

  constructor(status: number, message: string, reply?: KubernetesError["reply"]) {
    super(message);
    this.status = status;
    this.reply = reply;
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

export type KubernetesCall = {
  readonly method?: "POST" | "PATCH" | "DELETE";
  readonly patchType?: "strategic-merge-patch+json" | "apply-patch+yaml";
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: object;
  readonly signal?: AbortSignal | undefined;
  readonly onAccepted?: () => void;
};

export class KubernetesClient {
  private readonly credentials: Credentials;
  private readonly agent: Dispatcher;
  private readonly system: System;
  private readonly closing = new AbortController();
  /** The end of the server's last Retry-After, on the monotonic clock. */
  private quietUntilMs = -Infinity;

  constructor(credentials: Credentials, connectMs?: number, system: System = realSystem) {
    this.system = system;
    this.credentials = credentials;
    this.agent = serviceDispatcher({ tls: credentials.tls, connectMs, silenceMs: limits.kubernetesRequestMs, allowH2: false });
  }

  close(): void {
    this.closing.abort();
    void this.agent.destroy();
  }

  async *watch<T>(path: string, call: KubernetesCall): AsyncIterable<T> {
    const decoder = new TextDecoder();
    let unfinished = "";
    for await (const chunk of this.stream(path, call)) {
      const lines = bounded(unfinished + decoder.decode(chunk, { stream: true })).split("\n");
      unfinished = lines.pop() ?? "";
      for (const line of lines) yield objectIn(line, "object") as T;
    }
  }

  async json<T>(path: string, call: KubernetesCall): Promise<T> {
    return objectIn(await textOf(this.stream(path, call)), "metadata") as T;
  }

  /** Throws only KubernetesError. */
  async *stream(path: string, call: KubernetesCall): AsyncIterable<Buffer> {
    const { method, patchType = "strategic-merge-patch+json", query, body, signal, onAccepted } = call;
    const { server, token } = this.credentials;
    const { system, closing } = this;
    const quietMs = this.quietUntilMs - system.monotonicMs();
    if (quietMs > 0) await pause(system, quietMs, AbortSignal.any(signal ? [closing.signal, signal] : [closing.signal]));
    try {
      const bearer = token();
      const response = await request(`${server}/${path}?${new URLSearchParams(query).toString()}`, {
        dispatcher: this.agent,
        method: method ?? "GET",
        headers: {
          "user-agent": "pawl",
          "content-type": method === "PATCH" ? `application/${patchType}` : "application/json",
          ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
        },
        body: body === undefined ? null : JSON.stringify(body),
        signal: signal ?? null,
      });
      const askedMs = retryAfterMs((name) => response.headers[name]?.toString(), system.wallMs());
      if (askedMs > 0) this.quietUntilMs = system.monotonicMs() + Math.min(askedMs, limits.kubernetesRetryAfterMaxMs);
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
  const reply = isObject(parsed) ? parsed : undefined;
  const message = reply?.["message"];
  return new KubernetesError(status, typeof message === "string" ? message : `Kubernetes returned status ${status}`, reply);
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
