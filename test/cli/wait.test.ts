// `pawl job wait`, and how the command line shows progress and results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeServer, ranWith } from "./helpers.ts";

test("the exit code tells a failed run from one that hasn't ended", async (t) => {
  const { env } = await fakeServer(t, {
    "GET /api/v1/jobs/bad/result": { body: { done: true, status: "failed", error: "exit code 3" } },
    "GET /api/v1/jobs/slow/result": { body: { done: false, status: "running" } },
  });
  assert.deepEqual(await ranWith(["job", "wait", "bad"], { env }), { code: 1, stdout: "", stderr: "failed: exit code 3\n" });
  const slow = await ranWith(["job", "wait", "slow", "--timeout", "0s"], { env });
  assert.deepEqual(slow, { code: 5, stdout: "", stderr: "timed out: slow is still running\n" });
});

test("`execution get` shows a user's JSON as it is, even with keys that Pawl uses for durations", async (t) => {
  const value = { after: "row 7" };
  const { env } = await fakeServer(t, { "GET /api/v1/executions/c-1": { body: { progress: value, result: value, checkpoint: value } } });
  const { stdout } = await ranWith(["execution", "get", "c-1"], { env });
  assert.equal(stdout.split(JSON.stringify(value)).length, 4);
});
