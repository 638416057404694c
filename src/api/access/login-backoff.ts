// Per-node backoff after wrong passwords or codes. Failures are counted per source: an address, or a user name paired with an address.
// - An attempt counts as failed until it succeeds, so concurrent attempts can't bypass the limit.
// (B2) When there are too many sources, the least recently seen source is evicted.

import { isIPv6 } from "node:net";
import { backoffMs } from "../../base/backoff.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { HttpRefusal, problems } from "../problem.ts";

type Source = { readonly wrong: number; readonly lastMs: number; readonly untilMs: number };

const noFailures: Source = { wrong: 0, lastMs: 0, untilMs: 0 };

export class BackOff {
  private readonly system: Pick<System, "monotonicMs">;
  /** Ordered by last failure, oldest first. */
  private readonly sources = new Map<string, Source>();

  constructor(system: Pick<System, "monotonicMs">) {
    this.system = system;
  }

  /**
   * Begins a login attempt, which counts as a failure until you call the returned function. Throws if the caller is still locked out by
   * earlier failures. Omit `name` when checking a code that is too long to guess.
   */
  begin(name: string | undefined, address: string): () => void {
    const from = networkOf(address);
    const nameKey = name === undefined ? undefined : `${from} ${name}`;
    const waitMs = Math.max(nameKey === undefined ? 0 : this.waitOf(nameKey), this.waitOf(from));
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1_000);
      const why = `too many failed logins from this address; try again in ${seconds} s`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why, { "retry-after": String(seconds) });
    }
    if (nameKey !== undefined) this.count(nameKey, limits.wrongPerNameMax);
    this.count(from, limits.wrongPerAddressMax);
    return () => {
      if (nameKey !== undefined) this.sources.delete(nameKey);
      const { wrong, lastMs, untilMs } = this.sources.get(from) ?? noFailures;
      this.sources.set(from, { wrong: Math.max(0, wrong - 1), lastMs, untilMs: wrong > limits.wrongPerAddressMax ? untilMs : 0 });
    };
  }

  private waitOf(source: string): number {
    return (this.sources.get(source)?.untilMs ?? 0) - this.system.monotonicMs();
  }

  private count(source: string, max: number): void {
    const nowMs = this.system.monotonicMs();
    const known = this.sources.get(source) ?? noFailures;
    const isExpired = nowMs - Math.max(known.lastMs, known.untilMs) > limits.wrongForgottenMs;
    const wrong = isExpired ? 1 : known.wrong + 1;
    const waitMs = wrong < max ? 0 : backoffMs(wrong - max, limits.backOffMinMs, limits.backOffMaxMs);
    this.sources.delete(source);
    this.sources.set(source, { wrong, lastMs: nowMs, untilMs: nowMs + waitMs });
    const oldest = this.sources.keys().next().value;
    if (this.sources.size > limits.wrongSourcesMax && oldest !== undefined) this.sources.delete(oldest);
  }
}

/** Groups IPv6 addresses by their /64 prefix, because an ISP gives each customer a whole /64. */
function networkOf(address: string): string {
  const bare = address.replace(/^::ffff:(?=\d+\.)/i, "");
  if (!isIPv6(bare)) return bare;
  const [head = "", tail] = bare.split("%", 1)[0]?.split("::") ?? [];
  const groups = head === "" ? [] : head.split(":");
  const after = tail === undefined || tail === "" ? [] : tail.split(":");
  const whole = tail === undefined ? groups : [...groups, ...Array<string>(8 - groups.length - after.length).fill("0"), ...after];
  return `${whole
    .slice(0, 4)
    .map((group) => group.replace(/^0+(?=.)/, ""))
    .join(":")}::/64`;
}
