// Tests `pawl.queue` and a key's rate in simulated time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const START_MS = Date.parse("2027-03-01T00:00:00Z");

test("an application limits, pauses and resumes its queue, in call order", async () => {
  const sent: string[] = [];
  const mail = defineJob("mail", { queue: "default:mail", run: (to: string) => void sent.push(to) });
  await using pawl = await testPawl({ jobs: [mail], now: new Date(START_MS) });
  const queue = pawl.queue("default:mail");
  const none = { concurrency: undefined, rate: undefined, burst: 0, fair: false, paused: undefined };
  assert.deepEqual(await queue.status(), none);
  const limits = { concurrency: 3, rate: "1/1h", burst: 1, fair: true };
  assert.deepEqual(await queue.set(limits), { ...none, ...limits });
  await Promise.all([queue.pause(), queue.resume(), queue.pause({ reason: "bounces" })]);
  for (const to of ["a", "a", "a", "b"]) await pawl.enqueue(mail, to, { concurrencyKey: to, maxConcurrent: 9 });
  await pawl.advance("10s");
  assert.deepEqual([sent, (await queue.status()).paused], [[], { by: "admin", reason: "bounces", isByOperator: false }]);
  await pawl.enqueue(mail, "elsewhere", { queue: "default", in: "1d" });
  await pawl.enqueue(mail, "unwanted", { in: "1d" });
  const { waiting, scheduled } = await queue.jobs().counts();
  assert.deepEqual([waiting, scheduled, (await queue.jobs().cancel({ status: "scheduled" })).changed], [4, 1, 1]);
  await queue.resume();
  await pawl.advance("59m");
  assert.deepEqual(sent.toSorted(), ["a", "b"]);
  await pawl.advance("1m");
  assert.equal(sent.length, 3);
  assert.deepEqual(await queue.set({ concurrency: null, rate: null, fair: false }), none);
  await pawl.advance("1s");
  assert.equal(sent.length, 4);
});

test("a mistake is refused by name", async () => {
  const mail = defineJob("mail", { run: () => undefined });
  await using pawl = await testPawl({ jobs: [mail] });
  await assert.rejects(pawl.queue("mail").pause(), { code: "forbidden", message: /whose queues are default and names like default:mail/ });
  await assert.rejects(pawl.queue("news:mail").status(), { code: "not_found" });
  await assert.rejects(pawl.queue("default").set({ rate: "fast" }), { code: "invalid", field: "rate" });
  for (const concurrency of [0, Number.NaN, Infinity]) {
    await assert.rejects(pawl.queue("default").set({ concurrency }), { code: "invalid", field: "concurrency" });
  }
  await assert.rejects(pawl.queue("default").set({ limit: 3 } as object), { code: "invalid", field: "limit" });
  await assert.rejects(pawl.enqueue(mail, undefined, { queue: "news:mail" }), /only for jobs in the namespace news/);
  await assert.rejects(pawl.enqueue(mail, undefined, { rate: "1/1m" }), /needs a concurrency_key/);
});

test("each key's runs start exactly at its rate", async () => {
  const sent: string[] = [];
  const sms = defineJob("sms", { rate: "1/7h", run: (to: string) => void sent.push(to) });
  await using pawl = await testPawl({ jobs: [sms], now: new Date(START_MS) });
  for (const to of ["a", "a", "b"]) await pawl.enqueue(sms, to, { concurrencyKey: to });
  await pawl.advance("419m");
  assert.deepEqual(sent.toSorted(), ["a", "b"]);
  await pawl.advance("61s");
  assert.equal(sent.length, 3);
});
