// Per-caller rate limit on this node. A caller that has been idle may send a short burst.

import { SECOND_MS } from "../../base/duration.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { HttpRefusal, problems } from "../problem.ts";
import type { Requester } from "./authentication.ts";

export class RateLimiter {
  private readonly system: Pick<System, "monotonicMs">;
  /** When each token bucket will be full again, keyed by principal number or address. */
  private readonly fullAtMs = new Map<number | string, number>();

  constructor(system: Pick<System, "monotonicMs">) {
    this.system = system;
  }

  take({ name, number, rate }: Pick<Requester, "name" | "rate"> & { readonly number: number | string }): void {
    if (rate === undefined) return;
    const nowMs = this.system.monotonicMs();
    const costMs = SECOND_MS / rate;
    const fullAtMs = Math.max(nowMs, this.fullAtMs.get(number) ?? 0) + costMs;
    const waitMs = fullAtMs - nowMs - Math.max(costMs, limits.rateBurstSeconds * SECOND_MS);
    if (waitMs > 0) {
      const after = String(Math.ceil(waitMs / SECOND_MS));
      const why = `${name} is limited to ${rate} requests per second on each node`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why, { "retry-after": after });
    }
    this.fullAtMs.delete(number);
    this.fullAtMs.set(number, fullAtMs);
    // Evict the least recently seen caller, which resets its allowance.
    const oldest = this.fullAtMs.keys().next().value;
    if (this.fullAtMs.size > limits.principalsMax && oldest !== undefined) this.fullAtMs.delete(oldest);
  }
}
