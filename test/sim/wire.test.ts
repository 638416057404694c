// The library calls the real server over simulated connections, which are cut in the middle of a message or stall in one direction, while
// the member freezes and the token is revoked. The calls must be linearizable, and a revoked token must change nothing (H19, H56).

import assert from "node:assert/strict";
import http from "node:http";
import net from "node:net";
import { test, type TestContext } from "node:test";
import { createApi } from "../../src/api/server.ts";
import { renewable } from "../../src/client/renewable.ts";
import type { Transport } from "../../src/client/transport.ts";
import { httpTransport } from "../../src/library/node/http.ts";
import { withStreams } from "../../src/library/node/stream.ts";
import { simulatedBackend } from "../../src/testing/simulate.ts";
import { seeded } from "../../src/testing/clock.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { CallHistory } from "../library/call-history.ts";
import { Application } from "../lifecycle/application.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { TestSystem } from "../worker/fixtures.ts";
import { deliver, isPending, WireEnd, type WireDirection } from "./wire.ts";

const CLIENTS = 3;
const CALLS_EACH = 40;
const STALL_MAX_MS = 40_000;
const [GRANTED, REVOKED] = [["token"], ["another"]];

type Link = { readonly up: WireDirection; readonly down: WireDirection; isStream: boolean };

class WireScene {
  readonly history: CallHistory;
  private readonly system = new TestSystem();
  private readonly app: Application;
  private readonly random: () => number;
  private readonly faults: Set<string>;
  private links: Link[] = [];
  private tokens = GRANTED;
  private revokedAt = 0;

  constructor(app: Application, seed: number, faults: Set<string>) {
    this.app = app;
    this.faults = faults;
    this.random = seeded(seed);
    this.history = new CallHistory(app, Object.assign(this.system, { random: this.random }), seed);
  }

  async play(t: TestContext, usesStreams: boolean): Promise<void> {
    const { history, system } = this;
    const api = await this.serve(t);
    const open = (): Transport => (usesStreams ? withStreams(httpTransport(undefined), undefined, system) : httpTransport(undefined));
    let running = CLIENTS;
    const clients = Array.from({ length: CLIENTS }, async () => {
      const transport = renewable(open, new Map(), system);
      await history.callInTurn(history.connect("http://member", "token", transport), CALLS_EACH).finally(() => running--);
      await transport.close();
    });
    // What is still in flight arrives last.
    while (running > 0 || this.directions().some(isPending)) {
      await this.move();
      await this.settle();
    }
    await Promise.all(clients);
    await history.read();
    await api.close();
    t.mock.reset();
  }

  private async serve(t: TestContext): Promise<{ close(): Promise<void> }> {
    const { system, app } = this;
    const parts = { cluster: app.cluster, executors: new Map(), workerTypes: new Set(["note"]), vault: new Vault(), isOver: () => false };
    const created = t.mock.method(http, "createServer");
    const listen = { host: "127.0.0.1", port: 0 };
    const api = await createApi({
      backend: simulatedBackend(parts),
      token: "token",
      tokens: () => this.tokens,
      listen,
      system,
      logger: false,
    });
    const connect = (isStream: boolean): WireEnd => {
      const [client, member] = [new WireEnd(system), new WireEnd(system)];
      this.links.push({
        up: { from: client, to: member, stalledUntilMs: 0 },
        down: { from: member, to: client, stalledUntilMs: 0 },
        isStream,
      });
      created.mock.calls[0]?.result?.emit("connection", member);
      return client;
    };
    t.mock.method(http.Agent.prototype, "createConnection", () => connect(false));
    t.mock.method(net, "connect", () => connect(true));
    return api;
  }

  private directions(): WireDirection[] {
    this.links = this.links.filter(({ up, down }) => !up.to.destroyed || !down.to.destroyed);
    return this.links.flatMap(({ up, down }) => [up, down]);
  }

  private async settle(): Promise<void> {
    for (let turns = 0; turns < 3; turns++) {
      await new Promise(setImmediate);
      this.system.turn();
    }
  }

  private async move(): Promise<void> {
    const { random, system } = this;
    const ready = this.directions().filter((each) => isPending(each) && each.stalledUntilMs <= system.now);
    const [draw, direction] = [random(), ready[Math.floor(random() * ready.length)]];
    const link = this.links.find(({ up, down }) => up === direction || down === direction);
    if (this.tokens === REVOKED && random() < 0.2) return this.grant();
    if (direction === undefined || link === undefined) return system.advance(250);
    const note = (fault: string): unknown => this.faults.add(`${link.isStream ? "stream" : "HTTP"} ${fault}`);
    const stall = (each: WireDirection): number => (each.stalledUntilMs = system.now + random() * STALL_MAX_MS);
    if (draw < 0.95) return deliver(direction, Math.min(1, 3 * random()));
    if (draw < 0.965) {
      note(direction === link.up ? "cut in a request" : "cut in a response");
      deliver(direction, random());
      direction.from.inFlight = Buffer.alloc(0);
      direction.from.destroy();
    } else if (draw < 0.975) {
      note("reset, with a late request");
      link.up.from.destroy();
      stall(link.up);
    } else if (draw < 0.985) {
      note(direction === link.up ? "stalled" : "not read");
      stall(direction);
    } else if (draw < 0.99) {
      note("frozen");
      for (const { up } of this.links) stall(up);
    } else if (this.tokens === GRANTED) {
      note("revoked");
      await this.revoke();
    }
  }

  /** A request is admitted once its head has arrived, so those that have begun to arrive are completed first. */
  private async revoke(): Promise<void> {
    for (const { up, isStream } of this.links) if (!isStream && isPending(up)) deliver(up, 1);
    await this.settle();
    this.tokens = REVOKED;
    this.revokedAt = await this.history.read();
  }

  private async grant(): Promise<void> {
    assert.equal(await this.history.read(), this.revokedAt, "a revoked token changed the job");
    this.tokens = GRANTED;
  }
}

for (const [transport, usesStreams] of [
  ["stream", true],
  ["HTTP", false],
] as const) {
  test(`over ${transport}, calls are linearizable through cuts, stalls and revoked tokens`, async (t) => {
    await using app = await Application.start([]);
    const faults = new Set<string>();
    let unknown = 0;
    for (const seed of seeds(sized(8, 60), { failed: [2196353] })) {
      const scene = new WireScene(app, seed, faults);
      await scene.play(t, usesStreams).catch((cause: unknown) => Promise.reject(new Error(`PAWL_SEED=${seed}`, { cause })));
      await scene.history.check();
      unknown += scene.history.unknown;
    }
    assert.equal(
      [...faults].filter((each) => each.startsWith(transport)).length,
      7,
      `only these faults occurred: ${[...faults].join("; ")}`,
    );
    assert.ok(unknown > 0, "no call gave up, which proves nothing");
  });
}
