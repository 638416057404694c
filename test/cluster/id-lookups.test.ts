// What a node asks its database when a job is submitted (H51).

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { at, spec } from "../jobs/machine.ts";
import { writeBackFilters } from "../sim/filters.ts";
import { Alone } from "../support/alone.ts";

test("new ids and idempotency keys aren't looked up, even after a restart, and used ones are still found", async (t) => {
  const alone = await Alone.leading();
  const submit = async (jobId: string, scope: string): Promise<string> => {
    let reply = "none";
    const create = { kind: "create", jobId, spec: spec(at(alone.core.replica.state.clockMs + 100)) } as const;
    alone.core.replica.submit(create, { scope, bodyHash: jobId }, limits.proposalTimeoutMs, (outcome) => {
      reply = "status" in outcome ? outcome.status : outcome.code;
    });
    await alone.pass(3 * limits.checkpointMaxMs);
    return reply;
  };
  assert.equal(await submit("one", "first"), "submitted");
  writeBackFilters(alone.node);
  await alone.restart();
  assert.ok(alone.core.cold.filters.every(({ isComplete, bytes }) => isComplete && bytes > 0));
  await alone.pass(5_000);
  const { mock } = t.mock.method(alone.core.store.kv, "get");
  assert.equal(await submit("two", "second"), "submitted");
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]).filter((key) => /^x\/(ended|key|gen)\//.test(key)),
    [],
  );
  assert.equal(await submit("one", "third"), "exists");
  assert.equal(await submit("three", "first"), "key_reused");
});
