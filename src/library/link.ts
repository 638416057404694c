// What all of the library's calls share: the caller, the namespace and the warnings.

import { pause } from "../base/pause.ts";
import { isObject } from "../base/values.ts";
import { Caller, textOf, type CallerOptions, type ClientCall } from "../client/caller.ts";
import { oldServerRefusal } from "../client/failure.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import { Rights } from "../jobs/access.ts";
import type { System } from "../system.ts";
import { invalid } from "./errors.ts";
import { KeyQueues, QueueNames } from "./queue-names.ts";

export const API = "/api/v1";

export type ClusterLinkOptions = CallerOptions & { readonly namespace: string | undefined; readonly warn: (message: string) => void };

/** The fields of a job that the library reads. */
export type FetchedJob = { readonly status: string; readonly labels?: Readonly<Record<string, string>>; readonly removed?: string };

export class ClusterLink {
  readonly options: ClusterLinkOptions;
  readonly caller: Caller;
  readonly system: System;
  private knownNamespace: string | Promise<string> | undefined;
  private readonly warned = new Set<string>();
  private readonly queues = new QueueNames();
  private readonly keyQueues = new KeyQueues();

  constructor(options: ClusterLinkOptions) {
    const { namespace } = options;
    if (namespace !== undefined && (typeof namespace !== "string" || !/^(?!-)[a-z0-9-]{1,63}(?<!-)$/.test(namespace))) {
      throw invalid("namespace", "expected 1 to 63 lowercase letters, digits or inner hyphens");
    }
    this.options = options;
    this.caller = new Caller(options);
    this.system = options.system;
    this.knownNamespace = namespace;
  }

  warnOnce(topic: string, message: string): void {
    if (this.warned.has(topic)) return;
    this.warned.add(topic);
    this.options.warn(message);
  }

  noteQueue(name: unknown): void {
    const warning = typeof name === "string" && this.queues.add(name);
    if (warning) this.warnOnce(warning, warning);
  }

  noteOrderingKey(key: string | undefined, queue: unknown): void {
    const isOwn = typeof queue !== "string" || queue === (this.options.namespace ?? "default");
    const warning = key !== undefined && this.keyQueues.add(key, isOwn ? "" : queue);
    if (warning) this.warnOnce("key order", warning);
  }

  json<T>(call: ClientCall): Promise<T> {
    return this.caller.run(call, readJson<T>);
  }

  job(id: string): Promise<FetchedJob> {
    return this.json({ method: "GET", path: jobPath(id) });
  }

  /** The configured namespace, or else the one that the cluster would choose for this token, or else the only one that it can read. */
  namespace(): string | Promise<string> {
    return (this.knownNamespace ??= this.askNamespace().then(
      (namespace) => (this.knownNamespace = namespace),
      (error: unknown) => {
        this.knownNamespace = undefined;
        throw error;
      },
    ));
  }

  private async askNamespace(): Promise<string> {
    const { grants, version } = await this.json<{ grants: string[]; version: string }>({ method: "GET", path: `${API}/auth/me` });
    const refusal = oldServerRefusal(version);
    if (refusal !== undefined) throw refusal;
    const rights = new Rights(grants);
    const allowed = [...(rights.where("jobs:write") ?? ["default"])].sort();
    if (allowed.includes("default")) return "default";
    if (allowed.length > 1) throw invalid("namespace", `pass one of ${allowed.join(", ")} to connect()`);
    const [readable = "default", another] = rights.where("jobs:read") ?? [];
    return allowed[0] ?? (another === undefined ? readable : "default");
  }

  /** Resolves early if the signal aborts. */
  sleep(forMs: number, signal?: AbortSignal): Promise<void> {
    return pause(this.system, forMs, signal);
  }
}

export function jobPath(id: string): string {
  return `${API}/jobs/${encodeURIComponent(id)}`;
}

export async function readJson<T>(response: TransportResponse): Promise<T> {
  return parseObject(await textOf(response)) as T;
}

export function parseObject(text: string): object {
  try {
    const value: unknown = JSON.parse(text);
    if (isObject(value)) return value;
    throw new TypeError("expected an object");
  } catch (error) {
    throw new TransportError("the response isn't a JSON object; is this a Pawl server?", true, error);
  }
}
