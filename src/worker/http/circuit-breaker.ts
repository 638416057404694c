// Owns: which targets of http jobs are given a rest, since nothing answers there: a circuit breaker for each origin, of this node alone.
// - What counts is that no connection comes about: refused, no way there, no answer. Any answer, whatever its status, ends the count.
// (B2) After limits.circuitFailures in a row attempts are given back, unsent, until the rest is over. Then one goes through; while it is on
//      its way the others are given back for the shortest rest. If it fails too, the next rest is twice as long.
// - Who fails this seldom that limits.circuitForgetMs pass in between is counted from the beginning.

import type { buildConnector } from "undici";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";

/** Nobody answered in time. */
export class NoAnswerError extends Error {}

const UNREACHABLE = new Set(["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH", "EHOSTDOWN", "ETIMEDOUT"]);

type Circuit = {
  failures: number;
  failedAtMs: number;
  restMs: number;
  /** Attempts are given back until then. */
  untilMs: number;
  isTrying: boolean;
};

export class Circuits {
  private readonly system: System;
  /** Only of those that fail; the one that failed first comes first. */
  private readonly circuits = new Map<string, Circuit>();

  constructor(system: System) {
    this.system = system;
  }

  /** How long an attempt has to wait, 0 when it may go. Who may go does so: it may be the one that tries (B2). */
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

  /** The connector, with an eye on what becomes of its connections. */
  watching(connect: buildConnector.connector): buildConnector.connector {
    return (target, callback) =>
      connect(target, (...answer) => {
        const [error] = answer;
        if (error === null) this.answered(originOf(target));
        else if (isUnreachable(error)) this.failed(originOf(target));
        callback(...answer);
      });
  }

  private failed(origin: string): void {
    const nowMs = this.system.monotonicMs();
    const circuit = this.circuits.get(origin) ?? this.added(origin);
    if (nowMs - circuit.failedAtMs > limits.circuitForgetMs) Object.assign(circuit, unbroken);
    circuit.failedAtMs = nowMs;
    circuit.failures++;
    // Those that were on their way when the rest began say nothing new.
    if (circuit.failures < limits.circuitFailures || (circuit.untilMs > 0 && !circuit.isTrying)) return;
    circuit.isTrying = false;
    circuit.restMs = Math.min(limits.circuitRestMaxMs, Math.max(limits.circuitRestMinMs, 2 * circuit.restMs));
    circuit.untilMs = nowMs + circuit.restMs;
  }

  private added(origin: string): Circuit {
    const [oldest] = this.circuits.keys();
    if (this.circuits.size >= limits.circuitsMax && oldest !== undefined) this.circuits.delete(oldest);
    const circuit = { ...unbroken, failedAtMs: this.system.monotonicMs() };
    this.circuits.set(origin, circuit);
    return circuit;
  }

  /** Targets that are given a rest now. */
  get openCount(): number {
    const sinceMs = this.system.monotonicMs() - limits.circuitForgetMs;
    return [...this.circuits.values()].filter(({ untilMs, failedAtMs }) => untilMs > 0 && failedAtMs >= sinceMs).length;
  }
}

const unbroken = { failures: 0, restMs: 0, untilMs: 0, isTrying: false };

function originOf({ protocol, hostname, port }: buildConnector.Options): string {
  const name = hostname.includes(":") ? `[${hostname}]` : hostname;
  return new URL(`${protocol}//${name}${port === "" ? "" : `:${port}`}`).origin;
}

function isUnreachable(error: Error): boolean {
  return error instanceof NoAnswerError || ("code" in error && UNREACHABLE.has(String(error.code)));
}
