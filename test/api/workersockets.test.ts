// How a node responds to a worker's WebSocket request when it can't accept workers, and which steps it refuses.

import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { PassThrough, type Duplex } from "node:stream";
import { test } from "node:test";
import { admin } from "../../src/api/access/authentication.ts";
import { UnsentResponses } from "../../src/api/stream/unsent-responses.ts";
import { serveRequest, WORKERS_PATH, WorkerSockets } from "../../src/api/workers/websockets.ts";
import type { StepWrite } from "../../src/definition/steps.ts";
import { serveUpgrades } from "../../src/api/http/upgrades.ts";
import { realSystem } from "../../src/system.ts";
import type { WorkerDoor } from "../../src/worker/remote/backend.ts";
import { STATE_VERSION_HEADER } from "../../src/worker/remote/older-workers.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";

/** The response of a node that has no cluster key yet. */
function responseTo(headers: IncomingMessage["headers"]): string {
  const vault = new Vault();
  const workerBackend: WorkerDoor = {
    writePod: async () => undefined,
    endedTokens: async () => undefined,
    needReady: () => void vault.needKey(),
    tell: () => undefined,
    listen: () => undefined,
    openSecret: () => undefined,
    save: async () => undefined,
    storeSteps: async () => [],
    progress: () => undefined,
    output: () => ({ write: () => undefined }),
    investigate: async () => undefined,
  };
  const access = { ofHeaders: () => admin, holdOpen: () => undefined };
  const backend = { query: () => Promise.reject(new Error("nothing is asked")) };
  const sockets = new WorkerSockets(backend, workerBackend, realSystem, access, { attached: () => true }, new UnsentResponses(realSystem));
  let upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void = () => undefined;
  serveUpgrades({ on: (_, listener) => void (upgrade = listener) }, new Map([[WORKERS_PATH, sockets.admit.bind(sockets)]]));
  const socket = new PassThrough();
  upgrade({ url: WORKERS_PATH, headers, socket: {} } as IncomingMessage, socket, Buffer.alloc(0));
  return String(socket.read());
}

test("a worker gets upgrade_pending until the cluster has a key", () => {
  assert.match(responseTo({ [STATE_VERSION_HEADER]: "8" }), /^HTTP\/1\.1 409 .*(?=.*"upgrade_pending")(?=.*cluster key)/s);
});

test("H59g: a worker from before 0.8.0 is told to upgrade", () => {
  for (const headers of [{}, { [STATE_VERSION_HEADER]: "7" }, { [STATE_VERSION_HEADER]: "new" }]) {
    assert.match(responseTo(headers), /^HTTP\/1\.1 409 .*this worker is older than 0\.8\.0.*upgrade Pawl on the worker/s);
  }
});

/** Returns the writes that go to the log. */
function parseSteps(frame: object): StepWrite[] {
  const stored: StepWrite[] = [];
  const door: Pick<WorkerDoor, "storeSteps"> = { storeSteps: async (writes) => void stored.push(...writes) };
  void serveRequest.steps(frame, door as WorkerDoor, () => 2);
  return stored;
}

test("steps with a field of the wrong type, or too many bytes, never reach the log", () => {
  const step = { name: "a", kind: "step", value: "1", durationMs: 0 };
  const write = { sequence: 1, token: 2, step };
  assert.deepEqual(parseSteps({ kind: "steps", id: 1, writes: [write] }), [write]);
  assert.equal(parseSteps({ id: 1, writes: [{ ...write, step: null }] })[0]?.step, undefined);
  const fields = [{ name: 1 }, { kind: "sleep" }, { value: null }, { value: undefined }, { durationMs: "1" }, { durationMs: -1 }];
  const wrong = [{ sequence: 0.5 }, { token: "2" }, { step: 1 }, ...fields.map((field) => ({ step: { ...step, ...field } }))];
  for (const writes of [undefined, {}, [null], ...wrong.map((field) => [{ ...write, ...field }])]) {
    assert.throws(() => parseSteps({ id: 1, writes }), { code: "invalid" }, JSON.stringify(writes));
  }
  assert.throws(() => parseSteps({ id: 1, writes: [{ ...write, step: { ...step, value: "x".repeat(2 ** 20) } }] }), { code: "too_large" });
});
