// Caches responses for callers that send `Cache-Control: max-age`, such as polling pages, so identical requests query the core once.
// (S2) Only routes marked `isShared` are cached. Their responses depend on the URL and the caller's rights, so the key includes the caller
//      and their rights. Authentication and permission checks run first (registry.ts, A12).
// - The cache is limited by total bytes, because one page of jobs with recent runs can take several hundred kilobytes.

import { Kept } from "../../base/kept.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Call, Result, Route } from "../registry.ts";

type Shared = { readonly atMs: number; readonly result: Promise<Result>; readonly bytes: number };

/** Size charged for a pending response, and as overhead for every entry. */
const LEAST_BYTES = 4_096;

export class SharedAnswers {
  private readonly system: Pick<System, "monotonicMs">;
  private readonly kept = new Kept<string, Shared>(limits.sharedAnswersMaxBytes, ({ bytes }) => bytes);

  constructor(system: Pick<System, "monotonicMs">) {
    this.system = system;
  }

  of(row: Route): Route {
    if (row.isShared !== true) return row;
    return {
      ...row,
      handle: (call) => {
        const maxAgeMs = maxAgeOf(call.header("cache-control"));
        return maxAgeMs === 0 ? row.handle(call) : this.answer(row, call, maxAgeMs);
      },
    };
  }

  private async answer(row: Route, call: Call<unknown, unknown>, maxAgeMs: number): Promise<Result> {
    const nowMs = this.system.monotonicMs();
    const known = this.kept.get(nameOf(call));
    const shared = known !== undefined && nowMs - known.atMs <= maxAgeMs ? known : this.make(row, call, nowMs);
    const { headers, ...result } = await shared.result;
    return { ...result, headers: { ...headers, age: String(Math.round((this.system.monotonicMs() - shared.atMs) / 1000)) } };
  }

  private make(row: Route, call: Call<unknown, unknown>, atMs: number): Shared {
    const name = nameOf(call);
    const shared = { atMs, result: written(row, call), bytes: LEAST_BYTES };
    const settle = (body?: unknown): void => {
      if (this.kept.get(name) !== shared) return;
      this.kept.forget(name);
      if (body !== undefined) this.kept.add(name, { ...shared, bytes: LEAST_BYTES + (body as Buffer).length });
    };
    this.kept.add(name, shared);
    shared.result.then(
      ({ body }) => settle(body),
      () => settle(),
    );
    return shared;
  }
}

/** The key includes the caller and their rights, so a response never reaches another caller (S2). */
function nameOf({ url, caller: { number, scope } }: Call<unknown, unknown>): string {
  return number === 0 ? url : `${url} ${number} ${scope}`;
}

/** Runs the handler and serializes the body once, so cache hits can reuse the bytes. */
async function written(row: Route, call: Call<unknown, unknown>): Promise<Result> {
  const result = await row.handle(call);
  if (Buffer.isBuffer(result.body)) return result;
  return { ...result, body: Buffer.from(JSON.stringify(result.body)), contentType: "application/json; charset=utf-8" };
}

function maxAgeOf(header: string | undefined): number {
  const seconds = Number(/(?:^|[\s,])max-age=(\d{1,9})(?:$|[\s,])/i.exec(header ?? "")?.[1] ?? 0);
  return /no-cache|no-store/i.test(header ?? "") ? 0 : Math.min(1000 * seconds, limits.sharedAnswerMaxAgeMs);
}
