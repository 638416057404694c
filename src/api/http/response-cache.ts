// Caches responses for callers that send `Cache-Control: max-age`, such as pages that poll, so identical requests query the core once.
// (S2) Only routes marked `isShared` are cached. A response depends on the URL and on who is asking, so the cache key includes the caller's
//      identity and rights. Authentication and permission checks run before the cache lookup (registry.ts, A12).
// - An erasure outdates every entry (H35).
// - The cache is limited by total bytes, because one page of jobs with recent runs can take several hundred kilobytes.

import { Kept } from "../../base/kept.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Backend } from "../backend.ts";
import type { Call, Result, Route } from "../registry.ts";

type CacheEntry = {
  readonly atMs: number;
  readonly erasureId: number | undefined;
  readonly result: Promise<Result>;
  readonly bytes: number;
  readonly signal: AbortSignal | undefined;
};

/** Bytes added to the size of every cache entry. An entry whose response is still pending counts as just this size. */
const OVERHEAD_BYTES = 4_096;

export class SharedAnswers {
  private readonly system: Pick<System, "monotonicMs">;
  private readonly backend: Pick<Backend, "lastErasureId">;
  private readonly kept = new Kept<string, CacheEntry>(limits.sharedAnswersMaxBytes, ({ bytes }) => bytes);

  constructor(system: Pick<System, "monotonicMs">, backend: Pick<Backend, "lastErasureId">) {
    this.system = system;
    this.backend = backend;
  }

  of(route: Route): Route {
    if (route.isShared !== true) return route;
    return {
      ...route,
      handle: (call) => {
        const maxAgeMs = maxAgeOf(call.header("cache-control"));
        return maxAgeMs === 0 ? route.handle(call) : this.answer(route, call, maxAgeMs);
      },
    };
  }

  private async answer(route: Route, call: Call<unknown, unknown>, maxAgeMs: number): Promise<Result> {
    const nowMs = this.system.monotonicMs();
    const cached = this.kept.get(cacheKey(call));
    const isFresh = cached !== undefined && nowMs - cached.atMs <= maxAgeMs && cached.erasureId === this.backend.lastErasureId?.();
    const entry = isFresh ? cached : this.make(route, call, nowMs);
    const { headers, ...result } = await entry.result.catch((error: unknown) => {
      // The caller whose request was shared has left, and that stopped the read.
      if (entry.signal?.aborted === true && call.origin.signal?.aborted !== true) return this.answer(route, call, maxAgeMs);
      throw error;
    });
    return { ...result, headers: { ...headers, age: String(Math.round((this.system.monotonicMs() - entry.atMs) / 1000)) } };
  }

  private make(route: Route, call: Call<unknown, unknown>, atMs: number): CacheEntry {
    const key = cacheKey(call);
    const erasureId = this.backend.lastErasureId?.();
    const entry = { atMs, erasureId, result: render(route, call), bytes: OVERHEAD_BYTES, signal: call.origin.signal };
    const settle = (body?: unknown): void => {
      if (this.kept.get(key) !== entry) return;
      this.kept.forget(key);
      if (body !== undefined) this.kept.add(key, { ...entry, bytes: OVERHEAD_BYTES + (body as Buffer).length });
    };
    this.kept.add(key, entry);
    entry.result.then(
      ({ body }) => settle(body),
      () => settle(),
    );
    return entry;
  }
}

function cacheKey({ url, caller: { number, scope } }: Call<unknown, unknown>): string {
  return number === 0 ? url : `${url} ${number} ${scope}`;
}

/** Runs the handler and serializes the body once, so cache hits can reuse the bytes. */
async function render(route: Route, call: Call<unknown, unknown>): Promise<Result> {
  const result = await route.handle(call);
  if (Buffer.isBuffer(result.body)) return result;
  return { ...result, body: Buffer.from(JSON.stringify(result.body)), contentType: "application/json; charset=utf-8" };
}

function maxAgeOf(header: string | undefined): number {
  const seconds = Number(/(?:^|[\s,])max-age=(\d{1,9})(?:$|[\s,])/i.exec(header ?? "")?.[1] ?? 0);
  return /no-cache|no-store/i.test(header ?? "") ? 0 : Math.min(1000 * seconds, limits.sharedAnswerMaxAgeMs);
}
