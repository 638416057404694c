// `pawl health`, against servers with canned responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { serveWorkerHealth } from "../../src/cli/daemon/worker-health.ts";
import { freePorts } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { fakeServer, ranWith } from "./helpers.ts";

test("health asks each server, without a token, and names the one that is not ready", async (t) => {
  const good = await fakeServer(t, { "GET /readyz": { body: { status: "ok" } }, "GET /livez": { body: { status: "ok" } } });
  const refusal = { status: 503, body: { code: "unavailable", detail: "no majority is heard" } };
  const alone = await fakeServer(t, { "GET /readyz": refusal, "GET /livez": { body: { status: "ok" } } });
  const health = (...argv: string[]): ReturnType<typeof ranWith> => ranWith(["health", "--server", `${good.url},${alone.url}`, ...argv]);
  assert.deepEqual(await health(), { code: 5, stdout: "", stderr: `pawl: ${alone.url}: no majority is heard\n` });
  assert.deepEqual(await health("--live"), { code: 0, stdout: `${good.url} is alive\n${alone.url} is alive\n`, stderr: "" });
  assert.deepEqual(
    [...good.asked, ...alone.asked].map(({ token }) => token),
    ["", "", "", ""],
  );
  const [unusedPort] = await freePorts(1);
  const unreachable = await ranWith(["health", "--server", `http://127.0.0.1:${unusedPort}`]);
  assert.deepEqual([unreachable.code, unreachable.stdout], [5, ""]);
});

test("health waits until a server is ready, up to the timeout", async (t) => {
  let requests = 0;
  const slow = await fakeServer(t, { "GET /readyz": () => ({ status: ++requests < 4 ? 503 : 200, body: { status: "ok" } }) });
  assert.equal((await ranWith(["health", "--server", slow.url, "--wait", "1s"])).code, 5);
  assert.equal(requests, 3);
  assert.equal((await ranWith(["health", "--server", slow.url, "--wait", "1s"])).code, 0);
});

test("in a container, health checks the worker only if it is asked to", async (t) => {
  if (!requires(t, linux)) return;
  const server = await fakeServer(t, { "GET /readyz": { body: { status: "ok" } } });
  const env = { ...server.env, PAWL_IN_CONTAINER: "1" };
  const health = async (...argv: string[]): Promise<number> => (await ranWith(["health", ...argv], { env })).code;
  assert.deepEqual([await health("--local"), await health("--worker", "--live")], [0, 5]);
  const attached = Promise.withResolvers<void>();
  const listener = serveWorkerHealth(attached.promise, assert.fail);
  t.after(() => listener.close());
  assert.deepEqual([await health(), await health("--local"), await health("--local", "--live")], [0, 5, 0]);
  attached.resolve();
  assert.equal(await health("--worker"), 0);
});
