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
