// A per-origin circuit breaker for http jobs, local to this node.
// - Only connection failures (refused, unreachable, timed out) are counted. Any response resets the count, as does a gap of
//   limits.circuitForgetMs between failures.
// (B2) After limits.circuitFailures failures in a row, a cooldown begins. During the cooldown, attempts are handed back to the cluster
//      without sending a request. Afterwards, one attempt is let through as a probe. While the probe runs, other attempts are postponed by
//      the minimum cooldown. If the probe fails, the cooldown doubles.

import type { buildConnector } from "undici";
import { backoffMs } from "../../base/backoff.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** The connection attempt timed out. */
export class NoAnswerError extends Error {}

const UNREACHABLE = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH", "EHOSTDOWN", "ETIMEDOUT"]);

type Circuit = {
  failures: number;
  failedAtMs: number;
  cooldowns: number;
  /** The end of the cooldown. */
  untilMs: number;
  isTrying: boolean;
};

export class Circuits {
  private readonly system: System;
  /** Failing origins only, oldest first. */
  private readonly circuits = new Map<string, Circuit>();

  constructor(system: System) {
    this.system = system;
  }

  /**
   * Returns how long an attempt must wait. On 0, the caller must send its request, because the breaker may be relying on that request to
   * test whether the server has recovered (B2).
   */
  restMs(origin: string): number {
    const circuit = this.circuits.get(origin);
    if (circuit === undefined || circuit.untilMs === 0) return 0;
    const nowMs = this.system.monotonicMs();
    if (nowMs < circuit.untilMs) return Math.ceil(circuit.untilMs - nowMs);
    if (nowMs - circuit.failedAtMs > limits.circuitForgetMs) return 0;
    circuit.isTrying = true;
    circuit.untilMs = nowMs + limits.circuitRestMinMs;
    return 0;
  }

  answered(origin: string): void {
    if (this.circuits.size > 0) this.circuits.delete(origin);
  }

  /** Wraps a connector to record which connections succeed and fail. */
  watching(connect: buildConnector.connector): buildConnector.connector {
    return (target, callback) =>
      connect(target, (...result) => {
        const [error] = result;
        if (error === null) this.answered(originOf(target));
        else if (isUnreachable(error)) this.failed(originOf(target));
        callback(...result);
      });
  }

  private failed(origin: string): void {
    const nowMs = this.system.monotonicMs();
    const circuit = this.circuits.get(origin) ?? this.added(origin);
    if (nowMs - circuit.failedAtMs > limits.circuitForgetMs) Object.assign(circuit, CLOSED_CIRCUIT);
    circuit.failedAtMs = nowMs;
    circuit.failures++;
    // Don't extend the cooldown if the failed attempt started before the circuit opened.
    if (circuit.failures < limits.circuitFailures || (circuit.untilMs > 0 && !circuit.isTrying)) return;
    circuit.isTrying = false;
    circuit.untilMs = nowMs + backoffMs(circuit.cooldowns++, limits.circuitRestMinMs, limits.circuitRestMaxMs);
  }

  private added(origin: string): Circuit {
    const [oldest] = this.circuits.keys();
    if (this.circuits.size >= limits.circuitsMax && oldest !== undefined) this.circuits.delete(oldest);
    const circuit = { ...CLOSED_CIRCUIT, failedAtMs: this.system.monotonicMs() };
    this.circuits.set(origin, circuit);
    return circuit;
  }

  get openCount(): number {
    const sinceMs = this.system.monotonicMs() - limits.circuitForgetMs;
    return [...this.circuits.values()].filter(({ untilMs, failedAtMs }) => untilMs > 0 && failedAtMs >= sinceMs).length;
  }
}

const CLOSED_CIRCUIT = { failures: 0, cooldowns: 0, untilMs: 0, isTrying: false };

function originOf({ protocol, hostname, port }: buildConnector.Options): string {
  const name = hostname.includes(":") ? `[${hostname}]` : hostname;
  return new URL(`${protocol}//${name}${port === "" ? "" : `:${port}`}`).origin;
}

export function isUnreachable(error: Error): boolean {
  return error instanceof NoAnswerError || ("code" in error && UNREACHABLE.has(String(error.code)));
}
