// Remembers, for one call, which servers have asked it to wait with a Retry-After header.

import { SECOND_MS } from "../base/duration.ts";
import { retryAfterMs } from "../base/backoff.ts";
import type { System } from "../system.ts";
import { GatewayError } from "./failure.ts";
import type { TransportResponse } from "./transport.ts";

export class RetryAfter {
  private readonly servers: readonly string[];
  private readonly system: System;
  private notBeforeMs: Map<string, number> | undefined;

  constructor(servers: readonly string[], system: System) {
    this.servers = servers;
    this.system = system;
  }

  note(server: string, response: TransportResponse, failure: Error): void {
    const delayMs = retryAfterMs((name) => response.header(name), this.system.wallMs());
    // Pawl rounds every shorter delay up to a second. The usual backoff finds a new leader sooner.
    const ignoredMs = failure.cause instanceof GatewayError ? 0 : SECOND_MS;
    if (delayMs > ignoredMs) (this.notBeforeMs ??= new Map()).set(server, this.system.monotonicMs() + delayMs);
  }

  /** Returns the first turn after `failed` whose server may be asked soonest, and the time until then. */
  next(failed: number): { readonly turn: number; readonly waitMs: number } {
    const { servers, notBeforeMs } = this;
    if (notBeforeMs === undefined) return { turn: failed + 1, waitMs: 0 };
    const nowMs = this.system.monotonicMs();
    return servers
      .map((_, index) => failed + 1 + index)
      .map((turn) => ({ turn, waitMs: Math.max(0, (notBeforeMs.get(servers[turn % servers.length] as string) ?? nowMs) - nowMs) }))
      .reduce((soonest, other) => (other.waitMs < soonest.waitMs ? other : soonest));
  }
}
