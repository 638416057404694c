// Calls to the real API and state machine, over a network that holds requests back, loses responses and delivers old copies late.

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { TransportError, type Transport, type TransportRequest, type TransportResponse } from "../../src/client/transport.ts";
import { seeded } from "../../src/testing/clock.ts";
import { Application } from "../lifecycle/application.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { TestSystem } from "../worker/fixtures.ts";
import { CallHistory } from "./call-history.ts";

const CLIENTS = 3;
const CALLS_EACH = 6;

type Held = { readonly request: TransportRequest; answer(response: TransportResponse): void; lose(): void };

class Scene {
  readonly history: CallHistory;
  private readonly held: Held[] = [];
  private readonly system = new TestSystem();
  private readonly app: Application;
  private readonly random: () => number;

  constructor(app: Application, seed: number) {
    this.app = app;
    this.random = seeded(seed);
    this.history = new CallHistory(app, Object.assign(this.system, { random: this.random }), seed);
  }

  async play(): Promise<void> {
    const { history } = this;
    let running = CLIENTS;
    const call = (): Promise<void> => history.callInTurn(history.connect("a", "t", this.transport()), CALLS_EACH).finally(() => running--);
    const clients = Array.from({ length: CLIENTS }, call);
    // Copies that nobody waits for any more arrive last.
    while (running > 0 || this.held.length > 0) {
      await new Promise(setImmediate);
      this.system.turn();
      await this.move();
    }
    await Promise.all(clients);
  }

  private transport(): Transport {
    const send: Transport["send"] = (request) =>
      new Promise((answer, reject) => {
        const lose = (): void => reject(new TransportError("no response", true, undefined));
        request.signal?.addEventListener("abort", lose);
        // No member answers a check, so only retries make copies.
        if (request.isCheck !== true) this.held.push({ request, answer, lose });
      });
    return { send, close: async () => undefined, renewal: { renew: () => undefined, silences: new Map() } };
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
    await this.history.read();
  }
}

test("H56f, H56g: calls from several connections are linearizable, with copies and cancellations", async () => {
  await using app = await Application.start([]);
  let unknown = 0;
  for (const seed of seeds(sized(12, 60))) {
    const scene = new Scene(app, seed);
    await scene.play();
    await scene.history.check();
    unknown += scene.history.unknown;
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
