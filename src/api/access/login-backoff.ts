// Owns: how long somebody must wait who gives wrong passwords or codes, by name and address and by address alone. Each node counts for
// itself.
// - A try counts as wrong from its beginning until it was right: many at once are no way around.
// (B2) The longest forgotten go when there are too many sources.

import { isIPv6 } from "node:net";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { HttpRefusal, problems } from "../problem.ts";

type Source = { readonly wrong: number; readonly lastMs: number; readonly untilMs: number };

const nothing: Source = { wrong: 0, lastMs: 0, untilMs: 0 };

export class BackOff {
  private readonly system: Pick<System, "monotonicMs">;
  /** Those that failed last come last. */
  private readonly sources = new Map<string, Source>();

  constructor(system: Pick<System, "monotonicMs">) {
    this.system = system;
  }

  /**
   * Throws overloaded while the source must wait. What it answers is to be called when the try was right. A code is of no name: nobody
   * guesses one.
   */
  begin(name: string | undefined, address: string): () => void {
    const from = networkOf(address);
    const own = name === undefined ? undefined : `${from} ${name}`;
    const waitMs = Math.max(own === undefined ? 0 : this.waitOf(own), this.waitOf(from));
    if (waitMs > 0) {
      const seconds = Math.ceil(waitMs / 1_000);
      const why = `too many failed logins from this address; try again in ${seconds} s`;
      throw new HttpRefusal(429, "overloaded", problems.overloaded.title, why, { "retry-after": String(seconds) });
    }
    if (own !== undefined) this.count(own, limits.wrongPerNameMax);
    this.count(from, limits.wrongPerAddressMax);
    return () => {
      if (own !== undefined) this.sources.delete(own);
      const { wrong, lastMs, untilMs } = this.sources.get(from) ?? nothing;
      this.sources.set(from, { wrong: Math.max(0, wrong - 1), lastMs, untilMs: wrong > limits.wrongPerAddressMax ? untilMs : 0 });
    };
  }

  private waitOf(source: string): number {
    return (this.sources.get(source)?.untilMs ?? 0) - this.system.monotonicMs();
  }

  private count(source: string, most: number): void {
    const nowMs = this.system.monotonicMs();
    const known = this.sources.get(source) ?? nothing;
    const isForgotten = nowMs - Math.max(known.lastMs, known.untilMs) > limits.wrongForgottenMs;
    const wrong = isForgotten ? 1 : known.wrong + 1;
    const waitMs = wrong < most ? 0 : Math.min(limits.backOffMaxMs, limits.backOffMinMs * 2 ** (wrong - most));
    this.sources.delete(source);
    this.sources.set(source, { wrong, lastMs: nowMs, untilMs: nowMs + waitMs });
    const oldest = this.sources.keys().next().value;
    if (this.sources.size > limits.wrongSourcesMax && oldest !== undefined) this.sources.delete(oldest);
  }
}

/** Of IPv6 each customer has a whole network of addresses. */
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
