// Values that the library fits to the API, its warnings about settings, and stopped handlers, on the test clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";
import { Application, inTurn } from "../lifecycle/application.ts";

const run = (payload: unknown): unknown => payload;
const plain = defineJob("plain", { run });

test("a delay that has passed means now, and a keep of zero means the shortest", async () => {
  await using pawl = await testPawl({ jobs: [plain] });
  const job = await pawl.enqueue(plain, 1, { in: -5, keep: { completed: 0, failed: "0s" } });
  assert.equal(await job.result(), 1);
  assert.deepEqual((await pawl.client.jobs.get(job.id)).keep, { completed: "PT1S", failed: "PT1S" });
  await pawl.advance("1h");
  assert.equal(await job.result(), 1, "a test may skip far ahead before it reads a result");
  for (const options of [{ in: Number.NaN }, { in: -Infinity }, { keep: { completed: -1 } }]) {
    await assert.rejects(pawl.enqueue(plain, 1, options), { code: "invalid" });
  }
});

test("a concurrency key can be any text or whole number, and is stored as Python stores it", async () => {
  await using pawl = await testPawl({ jobs: [plain] });
  const stored = await inTurn([7, "😀".repeat(128), "a\n😀", "x".repeat(140)], async (key) => {
    const { id } = await pawl.enqueue(plain, 1, { concurrencyKey: key as string });
    return (await pawl.client.jobs.get(id)).concurrency_key;
  });
  assert.deepEqual(stored, ["7", "😀".repeat(128), "a__#3f0a198324e9d2bb", `${"x".repeat(100)}#e218bc7ffe0ce8d5`]);
});

test('":mail" is that queue of the namespace, however the job is created', async () => {
  const mail = defineJob("mail", { queue: ":mail", run });
  const caller = defineWorkflow("caller", { run: (_: void, { call }) => call("child", mail, 1) });
  await using pawl = await testPawl({ jobs: [mail, caller], namespace: "shop" });
  const queue = pawl.queue(":mail");
  assert.equal((await queue.status()).paused, undefined);
  await queue.pause();
  await pawl.enqueue(mail, 1);
  await pawl.enqueue(caller);
  await pawl.set(mail, 1, { key: 1 });
  await pawl.enqueueMany(mail, [1], { key: 2, then: mail });
  await pawl.setSchedules("system", [{ job: mail, every: "1d" }]);
  await pawl.advance("1s");
  const { waiting, scheduled } = await queue.jobs().counts();
  assert.equal(waiting + scheduled, 6);
  assert.ok((await pawl.queue("shop:mail").status()).paused);
});

test("a shared queue and an own one with the same name give one warning", async () => {
  await using app = await Application.start([defineJob("mail", { queue: "mail", run })]);
  await app.pawl.enqueue(plain, 1, { queue: ":scans" });
  for (const name of ["default:scans", "default:mail", "default:mail", "scans"]) app.pawl.queue(name);
  const named = app.warnings.map((warning) => warning.split(" are ")[0]);
  assert.deepEqual(named, ['"mail" and "default:mail"', '"scans" and ":scans"']);
});
