// The bodies that HTTP jobs keep as results, while they are still coming.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBudget } from "../../src/base/memory-budget.ts";
import type { RunOutcome } from "../../src/worker/executor.ts";
import { Circuits } from "../../src/worker/http/circuit-breaker.ts";
import { Exchange, type Sending } from "../../src/worker/http/exchange.ts";
import { contextOf, TestSystem } from "./fixtures.ts";

test("bodies that trickle share a budget, and only the namespace with the most loses results", () => {
  const system = new TestSystem();
  const partialResults = new MemoryBudget(system, 1_000);
  const outcomes: RunOutcome[] = [];
  const exchanges = ["shop", "hooks", "hooks", "hooks"].map((namespace) => {
    const { context } = contextOf({}, { namespace, keepsResult: true });
    const sending = { request: {}, context, circuits: new Circuits(system), partialResults, system } as Sending;
    const exchange = new Exchange(sending, (outcome) => void outcomes.push(outcome));
    exchange.onResponseStart(undefined, 200, {});
    for (const byte of Buffer.from("ü".repeat(128))) exchange.onResponseData(undefined, Uint8Array.of(byte));
    return exchange;
  });
  for (const exchange of exchanges) exchange.onResponseEnd();
  const kept = { ok: true, result: JSON.stringify("ü".repeat(128)) };
  const warning = "result omitted: the node had no room for it, because too many responses were unfinished";
  assert.deepEqual([outcomes, partialResults.usedBytes], [[kept, kept, kept, { ok: true, warning }], 0]);
});
