// Sends API requests to the node that served the page. The session cookie authenticates them.
// (D1) A change with an unknown outcome is retried under the same Idempotency-Key for up to a few minutes. If the user then submits the
//      change again, the key is reused, so the change is applied only once.
// (D4) If the cluster has no majority, reads fall back to stale data and report its age. A read that decides a change never does.

import { signal } from "@preact/signals";
import { QueryClient } from "@tanstack/query-core";
import { backoffMs } from "../../base/backoff.ts";
import { stalePathOf } from "../../client/stale-reads.ts";
import type { ProblemBody } from "./types.ts";
import { refusalText } from "../format/api-words.ts";
import { noteNodeTime } from "./node-time.ts";

const TIMEOUT_MS = 30_000;
const RETRY_FOR_MS = 5 * 60_000;
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 4_000;
const SLOW_MS = 2_000;
/** How many times to retry a request while there is no leader. Together, the retries take longer than an election. */
const ELECTION_RETRIES = 4;

export class Problem extends Error {
  readonly status: number;
  readonly code: string;
  readonly field: string | undefined;
  /** Per-field errors, if several fields are invalid. */
  readonly errors: ProblemBody["errors"];
  readonly isUnknown: boolean;

  constructor(status: number, body: Partial<ProblemBody>) {
    // The API's advice to read stale data is for programs.
    super(body.code === "no_quorum" ? "the cluster has no leader" : (body.detail ?? body.title ?? `the node returned HTTP ${status}`));
    this.status = status;
    this.code = body.code ?? "io";
    this.field = body.field;
    this.errors = body.errors;
    // If the response has no `outcome`, treat a 5xx as unknown and anything else as rejected.
    this.isUnknown = body.outcome === undefined ? status >= 500 : body.outcome === "unknown";
  }
}

/** Set when a request returns 401. */
export const signedOut = signal(false);
/** A change that hasn't been confirmed yet. `isLost` means that we got no response and are retrying the request. */
export const unconfirmedChange = signal<{ readonly what: string; readonly isLost: boolean } | undefined>(undefined);
/** While this is set, reads don't wait for a majority before they settle for stale data. */
export const isLeaderless = signal(false);

// The node may be reachable even when the browser thinks that it is offline. Polling takes the place of retries.
export const queryClient = new QueryClient({ defaultOptions: { queries: { networkMode: "always", retry: false } } });
queryClient.mount();

/** Fetches everything on the page again, past every cache. Requests that are under way may predate the news, so they start over. */
export async function refresh(): Promise<void> {
  await queryClient.cancelQueries();
  await queryClient.invalidateQueries();
}

export type FetchResult<T> = { readonly body: T; readonly next: string | undefined; readonly etag: string | undefined };

export type FetchOptions = {
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** Receives the age of the response's data. */
  readonly onAge?: (ageMs: number) => void;
  /** For a read that decides a change. It waits for an election, and fails rather than return stale data. */
  readonly isDecisive?: true;
};

const PREFIX = "/api/v1";

/** Returns the URL to read, which asks for stale data if `isStale` and the route would otherwise wait for a majority. */
export function readUrl(path: string, isStale = isLeaderless.peek()): string {
  return (isStale ? stalePathOf(PREFIX + path) : undefined) ?? PREFIX + path;
}

export async function fetchApi<T>(path: string, options: FetchOptions = {}): Promise<FetchResult<T>> {
  if ((options.method ?? "GET") !== "GET") return fetchOnce(PREFIX + path, options);
  for (let retries = 0; ; retries++) {
    try {
      return await fetchOnce(readUrl(path, !options.isDecisive && (retries > 0 || isLeaderless.peek())), options);
    } catch (error) {
      if (!(error instanceof Problem) || error.code !== "no_quorum" || retries === (options.isDecisive ? ELECTION_RETRIES : 1)) throw error;
    }
  }
}

type Paging<T> = FetchOptions & {
  readonly cursor?: string | undefined;
  /** Stops paging once at least this many items have been fetched. */
  readonly most?: number;
  readonly pagesMax?: number;
  readonly isEnough?: (page: readonly T[]) => boolean;
  /** Called with all the items fetched so far, whenever a page adds items and more pages follow. */
  readonly onProgress?: (items: readonly T[], next: string) => void;
};

/** Fetches successive pages of a list; any page may be short or empty. `path` must include a query string. */
export async function askPages<T>(path: string | ((page: number) => string), paging: Paging<T>): Promise<Omit<FetchResult<T[]>, "etag">> {
  const { most = Infinity, pagesMax = Infinity, isEnough, onProgress } = paging;
  const body: T[] = [];
  let next = paging.cursor;
  for (let page = 0; page < pagesMax && body.length < most; page++) {
    const cursor = next === undefined ? "" : `&cursor=${encodeURIComponent(next)}`;
    const result = await fetchApi<T[]>((typeof path === "string" ? path : path(page)) + cursor, paging);
    body.push(...result.body);
    next = isEnough?.(result.body) ? undefined : result.next;
    if (next === undefined) break;
    if (result.body.length > 0 && body.length < most) onProgress?.([...body], next);
  }
  return { body, next };
}

async function fetchOnce<T>(url: string, options: FetchOptions): Promise<FetchResult<T>> {
  const { method = "GET", body, headers = {}, signal: stop, onAge } = options;
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, {
    method,
    headers: { accept: "application/json", ...(body === undefined ? {} : { "content-type": "application/json" }), ...headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    signal: stop === undefined ? timeout : AbortSignal.any([stop, timeout]),
    credentials: "same-origin",
  });
  // Tolerate invalid JSON in an error response. In a success response it means that the body was truncated, so throw.
  const parsed = (await response.json().catch((error: unknown) => {
    if (response.ok) throw error;
    return {};
  })) as T & Partial<ProblemBody>;
  if (response.status === 401 && !url.startsWith(`${PREFIX}/auth/`)) {
    signedOut.value = true;
    throw new Problem(401, { ...parsed, detail: "you are logged out" });
  }
  // A gateway's 404 is an outage, and must not be shown as "this job doesn't exist".
  if (response.status === 404 && parsed.code !== "not_found" && parsed.code !== "unknown_member") {
    throw new Problem(502, { detail: "a proxy returned HTTP 404 instead of Pawl's response" });
  }
  if (!response.ok) throw new Problem(response.status, parsed);
  noteNodeTime(response.headers);
  onAge?.(Number(response.headers.get("pawl-staleness-ms")) + 1_000 * Number(response.headers.get("age")));
  const cursor = /[?&]cursor=([^&>]+)/.exec(response.headers.get("link") ?? "")?.[1];
  return { body: parsed, next: cursor && decodeURIComponent(cursor), etag: response.headers.get("etag") ?? undefined };
}

/** Maps each request whose outcome is still unknown to its idempotency key (D1). */
const pendingKeys = new Map<string, string>();

function newKey(): string {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const TRANSIENT_CODES = new Set(["no_quorum", "not_leader", "unavailable", "timeout", "overloaded", "history_incomplete", "unauthorized"]);

let changesUnderWay = 0;

/** Sends a change, retrying until its outcome is known (D1), and then refreshes the page. `what` is shown to the user in the meantime. */
export async function change<T>(
  what: string,
  method: string,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<T> {
  const name = JSON.stringify([method, path, body, headers]);
  const key = pendingKeys.get(name) ?? newKey();
  let isMaybeDone = pendingKeys.has(name);
  pendingKeys.set(name, key);
  const untilMs = Date.now() + RETRY_FOR_MS;
  const slow = setTimeout(() => (unconfirmedChange.value ??= { what, isLost: false }), SLOW_MS);
  changesUnderWay++;
  try {
    for (let retries = 0; ; retries++) {
      try {
        const { body: result } = await fetchApi<T>(path, { method, body, headers: { "idempotency-key": key, ...headers } });
        pendingKeys.delete(name);
        return result;
      } catch (error) {
        isMaybeDone ||= !(error instanceof Problem) || error.isUnknown;
        const isTransient = !(error instanceof Problem) || error.isUnknown || TRANSIENT_CODES.has(error.code);
        const awaitsLeader = error instanceof Problem && ["no_quorum", "not_leader"].includes(error.code) && retries < ELECTION_RETRIES;
        // A transient error doesn't tell us whether an earlier attempt succeeded. So if an earlier attempt's outcome is unknown, keep
        // retrying.
        if (!(isMaybeDone && isTransient) && !awaitsLeader) {
          pendingKeys.delete(name);
          throw error;
        }
        if (Date.now() > untilMs) throw new Error("Pawl couldn't confirm this change. You can safely send it again.");
        unconfirmedChange.value = { what, isLost: isMaybeDone };
        await pause(backoffMs(retries, RETRY_MIN_MS, RETRY_MAX_MS));
      }
    }
  } finally {
    clearTimeout(slow);
    unconfirmedChange.value = undefined;
    // A refusal, too, suggests that the page is out of date.
    if (--changesUnderWay === 0) void refresh();
  }
}

/** Whether the request got no response at all. */
export function isNetworkError(error: unknown): boolean {
  return error instanceof TypeError || error instanceof SyntaxError || (error instanceof DOMException && error.name === "TimeoutError");
}

export function errorMessage(error: unknown): string {
  if (isNetworkError(error)) return "no connection to the node";
  if (error instanceof Problem)
    return (error.errors ?? [{ field: error.field ?? "", detail: error.message }])
      .map(({ field, detail }) => refusalText(field, detail))
      .join("; ");
  return error instanceof Error ? error.message : String(error);
}
