// The benchmarks with records must notice a scheduler that is fast because it is wrong.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ratioTable } from "../../bench/builds/table.ts";
import { type CustomerOrder, type OrderHandler, OrderLoad, randomOrder } from "../../bench/peers/application/orders.ts";

/** Sends five jobs that fail twice through a scheduler that makes these attempts. */
async function send(attempts: readonly number[], deliver = (order: CustomerOrder): CustomerOrder => order): Promise<number> {
  let handler: OrderHandler;
  const load = new OrderLoad({
    join: async (_, run) => (handler = run),
    enqueue: (order) => Promise.allSettled(attempts.map((attempt) => handler(deliver(order), attempt))),
  });
  await load.join({ workers: 1, slots: 1 });
  return load.send({ records: 3, failures: 2, underWay: 2, jobs: 5 });
}

test("each job must get exactly its attempts", async () => {
  assert.equal(await send([1, 2, 3]), 5);
  await assert.rejects(send([1, 3]), /attempt 3 instead of 2/);
  await assert.rejects(send([1, 2, 3, 4]), /after it had succeeded/);
});

test("each attempt must get the payload that was sent", async () => {
  const sending = send([1, 2, 3], ({ key, lines }) => ({ key, lines: lines.map((line) => ({ ...line, quantity: 0 })) }));
  await assert.rejects(sending, /another payload/);
});

test("320 records are about 30 KB", () => {
  const { length } = JSON.stringify(randomOrder(320));
  assert.ok(length > 29_000 && length < 32_000, String(length));
});

test("the ratio is this build's figure over the other's", () => {
  const rounds = [1, 2, 9].map((cost) => [{ cost }, { cost: 8 }]);
  assert.match(ratioTable(rounds, "mean"), /cost +4 +8 +0\.50/);
  assert.match(ratioTable(rounds, "median"), /cost +2 +8 +0\.25/);
});
