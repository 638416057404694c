// Several connections enqueue, set and cancel one key, through the real API and state machine. The network holds requests back, loses
// responses and delivers old copies late. Some order of the calls, each taking effect at most once, must explain all that was seen (H56).

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { TransportError, type Transport, type TransportRequest, type TransportResponse } from "../../src/client/transport.ts";
import { createConnection } from "../../src/library/connection.ts";
import { defineJob, type PawlConnection } from "../../src/library/index.ts";
import { ClusterLink } from "../../src/library/link.ts";
import { seeded } from "../../src/testing/eventqueue.ts";
import { Application } from "../lifecycle/application.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { TestSystem } from "../worker/fixtures.ts";

const note = defineJob<number>("note");
const CLIENTS = 3;
const CALLS_EACH = 6;
const NONE = 0;

/** `seen` is undefined if the outcome is unknown. Such a call may have no effect, and none after its connection's next answered call. */
type Call = { kind: "enqueue" | "set" | "cancel" | "read"; value: number; from: number; until: number; seen?: unknown; before?: Call };
type Held = { readonly request: TransportRequest; answer(response: TransportResponse): void; lose(): void };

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

class Scene {
  readonly calls: Call[] = [];
  private readonly held: Held[] = [];
  private readonly system = new TestSystem();
  private readonly app: Application;
  private readonly random: () => number;
  private readonly key: string;
  private moments = 0;

  constructor(app: Application, seed: number) {
    this.app = app;
    this.random = seeded(seed);
    this.key = String(seed);
    Object.assign(this.system, { random: this.random });
  }

  async play(): Promise<void> {
    let running = CLIENTS;
    const clients = Array.from({ length: CLIENTS }, () => this.callInTurn(this.connect()).finally(() => running--));
    // Copies that nobody waits for any more arrive last.
    while (running > 0 || this.held.length > 0) {
      await new Promise(setImmediate);
      this.system.turn();
      await this.move();
    }
    await Promise.all(clients);
  }

  private connect(): PawlConnection {
    const send: Transport["send"] = (request) =>
      new Promise((answer, reject) => {
        const lose = (): void => reject(new TransportError("no response", true, undefined));
        request.signal?.addEventListener("abort", lose);
        // No member answers a check, so only retries make copies.
        if (request.isCheck !== true) this.held.push({ request, answer, lose });
      });
    const transport = { send, close: async () => undefined, renewal: { renew: () => undefined, silences: new Map() } };
    const link = new ClusterLink({
      servers: ["a"],
      token: "t",
      namespace: "default",
      patienceMs: 0,
      system: this.system,
      transport,
      warn: assert.fail,
    });
    return createConnection(link, { work: assert.fail, batchJobsMax: 1 });
  }

  private async callInTurn(pawl: PawlConnection): Promise<void> {
    const unknown: Call[] = [];
    for (let made = 0; made < CALLS_EACH; made++) {
      const kind = (["enqueue", "enqueue", "cancel", "cancel", "set"] as const)[Math.floor(5 * this.random())] ?? "set";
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

  private async move(): Promise<void> {
    const [draw, at] = [this.random(), Math.floor(this.random() * this.held.length)];
    const held = this.held[at];
    if (held === undefined || draw < 0.1) return this.system.advance(2_000);
    if (draw < 0.55) return held.lose();
    this.held.splice(at, 1);
    const response = await this.app.transport.send({ ...held.request, signal: undefined });
    const body = await text(response.body);
    if (draw < 0.75) held.lose();
    else held.answer({ ...response, body: Readable.from([]), text: body });
    const { payload = NONE, status } = await this.app.send<{ payload?: number; status: unknown }>("GET", `/jobs/default:note:${this.key}`);
    const seen = status === "scheduled" ? payload : NONE;
    this.calls.push({ kind: "read", value: NONE, from: ++this.moments, until: ++this.moments, seen });
  }
}

test("H56f, H56g: calls from several connections are linearizable, with copies and cancellations", async () => {
  await using app = await Application.start([]);
  let unknown = 0;
  for (const seed of seeds(sized(12, 60))) {
    const scene = new Scene(app, seed);
    await scene.play();
    const calls = scene.calls.filter(({ from }) => !Number.isNaN(from));
    unknown += calls.filter(({ before }) => before !== undefined).length;
    const told = calls.map(({ kind, value, from, until, seen }) => `${from}-${until} ${kind} ${value}: ${String(seen)}`);
    assert.ok(isLinearizable(calls), `seed ${seed}:\n${told.join("\n")}`);
    await app.pawl.cancel(note, seed);
  }
  assert.ok(unknown > 0, "no call gave up, which proves nothing");
});

test("H56f: a copy of setSchedules leaves the list that another call has declared since", async () => {
  await using app = await Application.start([]);
  const declare = async (id: string, call: string): Promise<void> => {
    const body = JSON.stringify({ name: "system", jobs: [{ job_id: id, job_type: "noop", schedule: { every: "PT1H" } }] });
    const headers = { "pawl-call": call };
    assert.equal((await app.transport.send({ server: "", method: "POST", path: "/api/v1/schedule-sets", headers, body })).status, 200);
  };
  await declare("old", "0123456789abcdef.0");
  await declare("new", "fedcba9876543210.0");
  await declare("old", "0123456789abcdef.1");
  await app.pawl.advance("2h");
  assert.deepEqual(
    (await app.pawl.runs()).map(({ job_id: id }) => id),
    ["new", "new"],
  );
});
