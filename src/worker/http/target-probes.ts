// Remembers the targets that waiting runs couldn't reach from this node, and probes each until it accepts a connection
// (H59). A probe passes the same guard as a request, and sends none.

import type { buildConnector } from "undici";
import { backoffMs } from "../../base/backoff.ts";
import { PawlError } from "../../base/errors.ts";
import { targetLimits } from "../../limits/targets.ts";
import type { System, Timer } from "../../system.ts";

/** No other error tells an outage from a mistake: a resolver that is down can say "not found", and a firewall "not permitted". */
export function isRefusedByGuard(error: Error): boolean {
  return error instanceof PawlError && error.code === "forbidden";
}

/** How one request tells what it found. */
export type TargetWatch = {
  reached(): void;
  /** Without `isDown`, the attempt ended while it was still connecting, and a probe decides. */
  missed(isDown: boolean): void;
};

type Probe = { readonly url: URL; readonly forgetMs: number; isDown: boolean; triedAtMs: number; failures: number; timer?: Timer };

export class TargetProbes {
  /** Gets the whole list after each change. */
  report: (targets: readonly string[]) => void = () => undefined;
  private readonly system: System;
  private readonly connect: buildConnector.connector;
  private readonly probes = new Map<string, Probe>();
  private isReportDue = false;
  private isClosed = false;

  constructor(system: System, connect: buildConnector.connector) {
    this.system = system;
    this.connect = connect;
  }

  watch(target: string, url: URL, isSecret = false): TargetWatch {
    const forgetMs = isSecret ? targetLimits.forgetSecretMs : targetLimits.forgetMs;
    return { reached: () => this.forget(target), missed: (isDown) => this.missed(target, url, forgetMs, isDown) };
  }

  close(): void {
    this.isClosed = true;
    for (const { timer } of this.probes.values()) timer?.cancel();
    this.probes.clear();
  }

  private missed(target: string, url: URL, forgetMs: number, isDown: boolean): void {
    let probe = this.probes.get(target);
    if (probe === undefined) {
      if (this.isClosed || this.probes.size >= targetLimits.targetsMax) return;
      this.probes.set(target, (probe = { url: new URL(url.origin), forgetMs, isDown: false, triedAtMs: 0, failures: 0 }));
      this.probeLater(target, probe);
    }
    probe.triedAtMs = this.system.monotonicMs();
    if (isDown) this.markDown(probe);
  }

  private probeLater(target: string, probe: Probe): void {
    const pauseMs = backoffMs(probe.failures++, targetLimits.probeMinMs, targetLimits.probeMaxMs);
    probe.timer = this.system.after(pauseMs, () => {
      if (this.system.monotonicMs() - probe.triedAtMs >= probe.forgetMs) return this.forget(target);
      const { protocol, host, hostname, port } = probe.url;
      this.connect({ protocol, host, hostname: hostname.replace(/^\[|\]$/g, ""), port }, (error, socket) => {
        socket?.destroy();
        if (this.probes.get(target) !== probe) return;
        if (error === null || isRefusedByGuard(error)) return this.forget(target);
        this.markDown(probe);
        this.probeLater(target, probe);
      });
    });
  }

  private markDown(probe: Probe): void {
    if (!probe.isDown) this.reportSoon();
    probe.isDown = true;
  }

  private forget(target: string): void {
    const probe = this.probes.get(target);
    if (probe === undefined) return;
    probe.timer?.cancel();
    this.probes.delete(target);
    if (probe.isDown) this.reportSoon();
  }

  private reportSoon(): void {
    if (this.isReportDue) return;
    this.isReportDue = true;
    this.system.soon(() => {
      this.isReportDue = false;
      if (!this.isClosed) this.report([...this.probes].flatMap(([target, { isDown }]) => (isDown ? [target] : [])));
    });
  }
}
