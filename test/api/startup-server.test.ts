// The placeholder server that responds while a node is starting, then frees the port for the API.

import assert from "node:assert/strict";
import { createServer, type AddressInfo } from "node:net";
import { test } from "node:test";
import { serveStartup } from "../../src/api/http/startup-server.ts";
import { freePorts } from "../support/processes.ts";

test("reports live but starting, then frees the port", async () => {
  const [port = 0] = await freePorts(1);
  const listen = { host: "127.0.0.1", port };
  const server = await serveStartup("a", listen);
  const alive = await fetch(`http://127.0.0.1:${port}/livez`);
  assert.deepEqual([alive.status, await alive.json()], [200, { status: "ok" }]);
  for (const method of ["GET", "POST"]) {
    const refused = await fetch(`http://127.0.0.1:${port}/api/v1/jobs`, { method });
    const { code, detail, outcome } = (await refused.json()) as Record<string, string>;
    assert.deepEqual([refused.status, code], [503, "unavailable"]);
    assert.match(detail ?? "", /^a is starting/);
    assert.equal(outcome, method === "POST" ? "rejected" : undefined);
  }
  server.close();
  const next = createServer();
  await new Promise<void>((resolve) => next.listen(listen, resolve));
  const second = await serveStartup("b", listen);
  assert.equal((next.address() as AddressInfo).port, port, "whoever has the port keeps it");
  second.close();
  next.close();
});
