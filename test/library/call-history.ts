// Several connections enqueue, set and cancel one key. Some order of the calls, each taking effect at most once, must explain all that was
// seen (H56).

import assert from "node:assert/strict";
import { PawlError } from "../../src/base/errors.ts";
import type { Transport } from "../../src/client/transport.ts";
import { createConnection } from "../../src/library/connection.ts";
import { defineJob, type PawlConnection } from "../../src/library/index.ts";
import { ClusterLink } from "../../src/library/link.ts";
import type { System } from "../../src/system.ts";
import type { Application } from "../lifecycle/application.ts";

const note = defineJob<number>("note");
const NONE = 0;

/** `seen` is undefined if the outcome is unknown. Such a call may have no effect, and none after its connection's next answered call. */
type Call = { kind: "enqueue" | "set" | "cancel" | "read"; value: number; from: number; until: number; seen?: unknown; before?: Call };

/** The job's payload after the call, or undefined if the call can't have seen what it did. */
function after(payload: number, { kind, value, seen }: Call): number | undefined {
  const results = {
    enqueue: payload === NONE ? ["submitted", value] : ["kept", payload],
    set: [payload === NONE ? "submitted" : "replaced", value],
    cancel: [payload !== NONE, NONE],
    read: [payload, payload],
  };
  const [result, next] = results[kind];
  return seen === undefined || seen === result ? Number(next) : undefined;
}

function isLinearizable(calls: readonly Call[]): boolean {
  const tried = new Set<string>();
  const search = (left: readonly Call[], payload: number): boolean => {
    const name = `${payload} ${left.map(({ from }) => from).join()}`;
    if (tried.has(name)) return false;
    tried.add(name);
    if (left.every(({ seen }) => seen === undefined)) return true;
    return left.some((call) => {
      const next = left.some(({ until }) => until < call.from) ? undefined : after(payload, call);
      const others = left.filter((other) => other !== call && other.before !== call);
      return next !== undefined && search(others, next);
    });
  };
  return search(calls, NONE);
}

export class CallHistory {
  private readonly calls: Call[] = [];
  private readonly app: Application;
  private readonly system: System;
  private readonly key: string;
  private moments = 0;

  constructor(app: Application, system: System, seed: number) {
    this.app = app;
    this.system = system;
    this.key = String(seed);
  }

  /** How many calls gave up, and were followed by one that was answered. */
  get unknown(): number {
    return this.calls.filter(({ before }) => before !== undefined).length;
  }

  connect(server: string, token: string, transport: Transport): PawlConnection {
    const { system } = this;
    const link = new ClusterLink({ servers: [server], token, namespace: "default", patienceMs: 0, system, transport, warn: assert.fail });
    return createConnection(link, { work: assert.fail, batchJobsMax: 1 });
  }

  async callInTurn(pawl: PawlConnection, count: number): Promise<void> {
    const unknown: Call[] = [];
    for (let made = 0; made < count; made++) {
      const kind = (["enqueue", "enqueue", "cancel", "cancel", "set"] as const)[Math.floor(5 * this.system.random())] ?? "set";
      const call: Call = { kind, value: this.calls.length + 1, from: ++this.moments, until: Infinity };
      this.calls.push(call);
      try {
        const options = { key: this.key, at: "2028-01-01T00:00:00Z" };
        call.seen = kind === "cancel" ? await pawl.cancel(note, this.key) : (await pawl[kind](note, call.value, options)).status;
        call.until = ++this.moments;
        for (const earlier of unknown.splice(0)) earlier.before = call;
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        if (error.outcome === "unknown") unknown.push(call);
        else call.from = Number.NaN;
      }
    }
  }

  /** Reads the job past the network, and returns its payload. */
  async read(): Promise<number> {
    const from = ++this.moments;
    const { payload = NONE, status } = await this.app.send<{ payload?: number; status: unknown }>("GET", `/jobs/default:note:${this.key}`);
    const seen = status === "scheduled" ? payload : NONE;
    this.calls.push({ kind: "read", value: NONE, from, until: ++this.moments, seen });
    return seen;
  }

  async check(): Promise<void> {
    const calls = this.calls.filter(({ from }) => !Number.isNaN(from));
    const told = calls.map(({ kind, value, from, until, seen }) => `${from}-${until} ${kind} ${value}: ${String(seen)}`);
    assert.ok(isLinearizable(calls), `PAWL_SEED=${this.key}:\n${told.join("\n")}`);
    await this.app.pawl.cancel(note, this.key);
  }
}
