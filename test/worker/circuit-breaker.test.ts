// Tests when the circuit opens for an unreachable target, for how long, and what closes it.

import assert from "node:assert/strict";
import http from "node:http";
import { Socket, type AddressInfo } from "node:net";
import { test } from "node:test";
import type { buildConnector } from "undici";
import { limits } from "../../src/limits.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { Circuits, NoAnswerError } from "../../src/worker/http/circuit-breaker.ts";
import { TestSystem, contextOf, runnerWith, startBatch } from "./fixtures.ts";
import { causeOfText } from "../../src/migrations/old-errors.ts";

const { circuitFailures, circuitForgetMs, circuitRestMaxMs, circuitRestMinMs } = limits;
const A = "http://a.example";

class Targets {
  readonly system = new TestSystem();
  readonly circuits = new Circuits(this.system);

  /** Simulates connection attempts that fail with `error`, or succeed if it is null. */
  dial(error: Error | null, times = 1, host = "a.example"): void {
    const target = { hostname: host, protocol: "http:", port: "" } as buildConnector.Options;
    const connect = this.circuits.watching((_target, callback) => (error === null ? callback(null, new Socket()) : callback(error, null)));
    for (let n = 0; n < times; n++) connect(target, () => undefined);
  }

  /** Waits out the cooldown, then makes the probe request fail. Returns the new cooldown. */
  failAgain(): number {
    this.system.advance(this.circuits.restMs(A));
    assert.equal(this.circuits.restMs(A), 0, "one goes through when the rest is over");
    assert.equal(this.circuits.restMs(A), circuitRestMinMs, "and no other while it is on its way");
    this.dial(refused);
    return this.circuits.restMs(A);
  }
}

const refused = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });

test("ten failed connections in a row open the circuit, with a cooldown that doubles up to a minute", () => {
  const targets = new Targets();
  const { circuits } = targets;
  targets.dial(refused, circuitFailures - 1);
  targets.dial(new NoAnswerError("late"), 1, "b.example");
  assert.deepEqual([circuits.restMs(A), circuits.openCount], [0, 0]);
  targets.dial(new NoAnswerError("late"));
  assert.deepEqual([circuits.restMs(A), circuits.restMs("http://b.example"), circuits.openCount], [circuitRestMinMs, 0, 1]);
  targets.dial(refused, 50);
  assert.equal(circuits.restMs(A), circuitRestMinMs, "those that were on their way say nothing new");
  const rests = Array.from({ length: 5 }, () => targets.failAgain());
  assert.deepEqual(rests, [10_000, 20_000, 40_000, circuitRestMaxMs, circuitRestMaxMs]);
});

test("a connection or a response resets the count; DNS and certificate errors don't count", () => {
  const targets = new Targets();
  const { circuits, system } = targets;
  for (const end of [() => targets.dial(null), () => circuits.answered(A), () => system.advance(circuitForgetMs + 1)]) {
    targets.dial(refused, circuitFailures - 1);
    end();
    targets.dial(refused, circuitFailures - 1);
    assert.equal(circuits.restMs(A), 0);
    circuits.answered(A);
  }
  for (const code of ["ENOTFOUND", "CERT_HAS_EXPIRED"]) targets.dial(Object.assign(new Error(code), { code }), circuitFailures);
  assert.equal(circuits.restMs(A), 0);
  targets.dial(refused, circuitFailures);
  system.advance(circuitForgetMs + 1);
  assert.deepEqual([circuits.openCount, circuits.restMs(A), circuits.restMs(A)], [0, 0, 0], "nobody asked for it any more");
});

test("an http job is handed back unsent, with a reason and a delay, until its target recovers", async () => {
  const system = new TestSystem();
  const executor = httpExecutor({ system, allowAddresses: ["127.0.0.1"] });
  let requests = 0;
  const listen = (server: http.Server, port: number): Promise<void> =>
    new Promise((resolve) => void server.listen(port, "127.0.0.1", resolve));
  const first = http.createServer();
  await listen(first, 0);
  const { port } = first.address() as AddressInfo;
  await new Promise((resolve) => void first.close(resolve));
  const run = async (deliverOnce = false) => executor.run(contextOf({ url: `http://127.0.0.1:${port}/secret` }, { deliverOnce }).context);
  for (let n = 0; n < circuitFailures; n++) {
    const outcome = await run(n % 2 === 1);
    assert.deepEqual(outcome, { ok: false, error: `127.0.0.1:${port}: connection refused (ECONNREFUSED)`, isUnsent: true });
  }
  const until = new Date(system.wallMs() + circuitRestMinMs).toISOString();
  const error = `127.0.0.1:${port}: not attempted because 10 connections in a row failed; requests are on hold until ${until}`;
  assert.deepEqual(await run(), { ok: false, error, waitMs: 1.25 * circuitRestMinMs, isGivenBack: true, cause: "held_back" });
  assert.equal(causeOfText(error), "held_back", "a member of 0.8.0 finds the cause in the text");
  assert.equal(executor.restingCount?.(), 1);
  const second = http.createServer((_request, response) => void response.writeHead(++requests === 1 ? 500 : 200).end());
  await listen(second, port);
  system.advance(circuitRestMinMs);
  assert.match(JSON.stringify(await run()), /HTTP 500/);
  assert.deepEqual([await run(), requests, executor.restingCount?.()], [{ ok: true }, 2, 0]);
  executor.close?.();
  second.close();
});

test("a handed-back attempt is reported as not started, with its retry time", () => {
  const outcome = { ok: false, error: "later", waitMs: 5_000, isGivenBack: true } as const;
  const { runner, rows, batches, system } = runnerWith([{ type: "x", validate: () => undefined, run: () => outcome }]);
  runner.start(startBatch([{ sequence: 1, token: 1, type: "x", details: {} }]));
  const endAtMs = system.wallMs();
  assert.deepEqual(rows(), [{ sequence: 1, token: 1, outcome: "not_started", startAtMs: 0, endAtMs, error: "later" }]);
  assert.deepEqual(batches[0]?.retryAtMs, Float64Array.of(endAtMs + 5_000));
});
