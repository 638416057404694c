// The command line and a single node that keeps its own time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, HOUR_MS } from "../../src/base/duration.ts";
import { fakeServer, NOW_MS, ranWith } from "./helpers.ts";

test("job add sends its clock for now and for delays, and announces the run by the node's time", async (t) => {
  const nodeMs = NOW_MS + DAY_MS;
  const headers = { "pawl-clock": String(nodeMs), "pawl-next-run": new Date(nodeMs + 2 * HOUR_MS).toISOString(), "pawl-timezone": "UTC" };
  const sent: unknown[] = [];
  const { env } = await fakeServer(t, {
    "POST /api/v1/jobs": (_url, _key, clock) => {
      sent.push(clock);
      return { status: 201, headers, body: { status: "submitted", job_id: "a" } };
    },
  });
  for (const time of [[], ["--in", "2h"], ["--at", "2027-01-01T00:00:00Z"]]) {
    assert.match((await ranWith(["job", "add", "--type", "noop", ...time], { env })).stderr, /, in 2 h\n/);
  }
  assert.deepEqual(sent, [String(NOW_MS), String(NOW_MS), undefined]);
});

test("a command that asks for the node's time doesn't wait twice for a node that is down", async (t) => {
  const down = { status: 503, body: { code: "unavailable", detail: "starting" } };
  const { env, asked } = await fakeServer(t, { "GET /api/v1/auth/me": down, "GET /api/v1/executions": down });
  const plain = await ranWith(["execution", "ls"], { env });
  asked.length = 0;
  assert.deepEqual(await ranWith(["execution", "ls", "--from", "1h"], { env }), plain);
  assert.deepEqual(new Set(asked.map(({ url }) => url)), new Set(["/api/v1/auth/me"]));
});
