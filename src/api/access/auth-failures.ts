// Counts rejected credentials for /metrics, and logs one warning per address per minute. Never logs the credential itself.

import { MINUTE_MS } from "../../base/duration.ts";
import { Exposition } from "../../base/exposition.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

const reasons = ["token", "password", "code", "too_many"] as const;
export type LoginRefusal = (typeof reasons)[number];

export class Refusals {
  private readonly counts = new Map<LoginRefusal, number>(reasons.map((why) => [why, 0]));
  private readonly system: Pick<System, "monotonicMs">;
  private readonly warn: (fields: object, message: string) => void;
  private minute = 0;
  private readonly told = new Set<string>();

  constructor(system: Pick<System, "monotonicMs">, warn: (fields: object, message: string) => void) {
    this.system = system;
    this.warn = warn;
  }

  count(why: LoginRefusal, address: string): void {
    this.counts.set(why, (this.counts.get(why) ?? 0) + 1);
    const minute = Math.floor(this.system.monotonicMs() / MINUTE_MS);
    if (minute !== this.minute) this.told.clear();
    this.minute = minute;
    if (this.told.has(address) || this.told.size >= limits.refusedSourcesToldMax) return;
    this.told.add(address);
    this.warn({ from: address, why }, "a credential was refused; further refusals from this address within a minute are only counted");
  }

  text(): string {
    const help = "Credentials that this node refused.";
    return new Exposition().labelled("pawl_refused_credentials_total", "counter", help, "why", [...this.counts]).text;
  }
}
