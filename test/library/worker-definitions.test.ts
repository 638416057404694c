// What the worker's own definition of a job decides, whatever the caller's says (H16.2, H16.17).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, type JobDefinition } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";

const validate = (value: unknown): { value: number } | { issues: { message: string }[] } =>
  typeof value === "number" ? { value } : { issues: [{ message: "expected a number" }] };
const input = { "~standard": { version: 1, vendor: "test", validate } } as const;
const bare = (type: string, concurrencyKey?: string): JobDefinition => defineJob<unknown>(type, { concurrencyKey });
const endings = async (pawl: TestPawl, job: JobDefinition): Promise<string[]> =>
  (await pawl.runs(job)).map(({ status, attempt }) => `${status} ${attempt}`);

test("a worker's at-most-once counts after an error, a timeout and a step's failure", async () => {
  const calls: string[] = [];
  const fail = (name: string): never => assert.fail(String(calls.push(name)));
  const delivery = "at_most_once";
  const jobs: JobDefinition[] = [
    defineJob("pay", { delivery, run: (_, { isLastAttempt }) => fail(`pay ${isLastAttempt}`) }),
    defineJob("hang", { delivery, run: (_, { signal }): Promise<void> => (calls.push("hang"), pawl.delay("1d", { signal })) }),
    defineWorkflow("wire", {
      delivery,
      run: (_: void, { step, sleep }) => sleep("wait", "1m").then(() => step("send", () => fail("wire"))),
    }),
  ];
  await using pawl = await testPawl({ jobs });
  for (const { type } of jobs) await pawl.enqueue(bare(type), undefined, { retry: { attempts: 5 }, timeout: "1m" });
  await pawl.advance("1h");
  assert.deepEqual(calls.toSorted(), ["hang", "pay true", "wire"]);
  assert.deepEqual((await Promise.all(jobs.map((job) => endings(pawl, job)))).flat(), ["failed 1", "unknown 1", "failed 2"]);
});

test("the caller still chooses the retries", async () => {
  const mail = defineJob("mail", { retry: { attempts: 9 }, run: () => assert.fail("down") });
  await using pawl = await testPawl({ jobs: [mail] });
  await pawl.enqueue(bare("mail"), undefined);
  await pawl.advance("1h");
  assert.deepEqual(await endings(pawl, mail), ["failed 3"]);
});

test("an unreadable payload waits for a newer worker, uncounted, and no later job with its key overtakes it", async () => {
  const ran: unknown[] = [];
  const own = { delivery: "at_most_once", run: (payload: unknown) => void ran.push(payload), onFailure: () => ran.push("hook") } as const;
  await using pawl = await testPawl({ jobs: [] });
  const old = new AbortController();
  void pawl.work([defineJob("save", { input, ...own })], { signal: old.signal });
  for (const payload of ["new form", 2]) await pawl.enqueue(bare("save", "doc"), payload, { retry: { attempts: 1 } });
  await pawl.advance("9m");
  assert.deepEqual(ran, []);
  old.abort();
  void pawl.work([defineJob("save", own)]);
  await pawl.advance("1m");
  assert.deepEqual(ran, ["new form", 2]);
});

test("it fails after ten minutes, or at once with `invalid: false`, and then frees its key", async () => {
  for (const [retry, early] of [
    [{}, 0],
    [{ invalid: true }, 0],
    [{ invalid: false }, 2],
  ] as const) {
    const ran: unknown[] = [];
    const save = defineJob("save", { input, retry, run: () => ran.push("next"), onFailure: (_, { error }) => ran.push(error) });
    await using pawl = await testPawl({ jobs: [save] });
    for (const payload of ["bad", 2]) await pawl.enqueue(bare("save", "doc"), payload);
    await pawl.advance("590s");
    assert.equal(ran.length, early);
    await pawl.advance("30s");
    assert.deepEqual(ran.toSorted(), ["can't read the payload: expected a number", "next"]);
  }
});
