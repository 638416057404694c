// What all of the library's calls share: the caller, the namespace, and the fallback for older members.

import { isUnknownField, PawlError } from "../base/errors.ts";
import { pause } from "../base/pause.ts";
import { isObject } from "../base/values.ts";
import { Caller, asUnknown, textOf, type CallerOptions, type ClientCall } from "../client/caller.ts";
import { TransportError, type TransportResponse } from "../client/transport.ts";
import { Rights } from "../jobs/access.ts";
import { libraryLimits } from "../limits/library.ts";
import type { System } from "../system.ts";
import { invalid } from "./errors.ts";
import { KeyQueues, QueueNames } from "./queue-names.ts";

export const API = "/api/v1";
const NEW_NAMES = ["if_exists", "at_latest", "declare_type", "restart", "keep_signals", "traceparent", "finished"];
/** No older request can carry these settings, so one job that has them must not make every call fall back. */
const NEW_SETTINGS = ["rate", "burst", "queue", "large_values"];

export type ClusterLinkOptions = CallerOptions & { readonly namespace: string | undefined; readonly warn: (message: string) => void };

/** The fields of a job that the library reads. */
export type FetchedJob = {
  readonly job_type: string;
  readonly namespace?: string;
  readonly status: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly removed?: string;
  readonly execution_id?: string | null;
  readonly error?: string | null;
};

export class ClusterLink {
  readonly options: ClusterLinkOptions;
  readonly caller: Caller;
  readonly system: System;
  private knownNamespace: Promise<string> | undefined;
  private readonly warned = new Set<string>();
  private readonly queues = new QueueNames();
  private readonly keyQueues = new KeyQueues();
  private fallbackUntilMs: number | undefined;

  constructor(options: ClusterLinkOptions) {
    const { namespace } = options;
    if (namespace !== undefined && (typeof namespace !== "string" || !/^(?!-)[a-z0-9-]{1,63}(?<!-)$/.test(namespace))) {
      throw invalid("namespace", "expected 1 to 63 lowercase letters, digits or inner hyphens");
    }
    this.options = options;
    this.caller = new Caller(options);
    this.system = options.system;
    if (namespace !== undefined) this.knownNamespace = Promise.resolve(namespace);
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

  job(id: string, signal?: AbortSignal): Promise<FetchedJob> {
    return this.json({ method: "GET", path: jobPath(id), signal });
  }

  /** The configured namespace, or else the one that the cluster would choose for this token, or else the only one that it can read. */
  namespace(): Promise<string> {
    return (this.knownNamespace ??= this.askNamespace().catch((error: unknown) => {
      this.knownNamespace = undefined;
      throw error;
    }));
  }

  private async askNamespace(): Promise<string> {
    const { grants } = await this.json<{ grants: string[] }>({ method: "GET", path: `${API}/auth/me` });
    const rights = new Rights(grants);
    const allowed = [...(rights.where("jobs:write") ?? ["default"])].sort();
    if (allowed.includes("default")) return "default";
    if (allowed.length > 1) throw invalid("namespace", `pass one of ${allowed.join(", ")} to connect()`);
    const [readable = "default", another] = rights.where("jobs:read") ?? [];
    return allowed[0] ?? (another === undefined ? readable : "default");
  }

  /** Calls `current`, and falls back to `older` if a member is too old for that request. After that, it skips `current` for a while. */
  async withFallback<T>(current: () => Promise<T>, older: () => Promise<T>): Promise<T> {
    if (this.fallbackUntilMs !== undefined && this.system.monotonicMs() < this.fallbackUntilMs) return older();
    try {
      return await current();
    } catch (error) {
      if (!isTooNew(error)) throw error;
      this.fallbackUntilMs = this.system.monotonicMs() + libraryLimits.fallbackMs;
      return older().catch((second: unknown) => {
        throw error.outcome === "unknown" && second instanceof PawlError ? asUnknown(second) : second;
      });
    }
  }

  /** Resolves early if the signal aborts. */
  sleep(forMs: number, signal?: AbortSignal): Promise<void> {
    return pause(this.system, forMs, signal);
  }
}

/** Whether a call was refused because some member is too old for it. */
export function isTooNew(error: unknown): error is PawlError {
  if (!(error instanceof PawlError) || NEW_SETTINGS.includes(error.field ?? "")) return false;
  return error.code === "upgrade_pending" || (NEW_NAMES.includes(error.field ?? "") && isUnknownField(error));
}

export function jobPath(id: string): string {
  return `${API}/jobs/${encodeURIComponent(id)}`;
}

export function hasFinished({ status }: FetchedJob): boolean {
  return ["completed", "failed", "cancelled", "unknown", "missed", "skipped"].includes(status);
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
