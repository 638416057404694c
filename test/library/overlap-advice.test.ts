// What Pawl tells you when a trigger runs beside another run, and when a schedule is faster than its rate.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { NewJob } from "../../src/client/index.ts";
import { defineJob, type JobContext } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

async function start(t: TestContext) {
  const slow = defineJob("slow", { run: (_: unknown, context: JobContext) => context.sleep("nap", "1h") });
  const pawl = await testPawl({ jobs: [slow] });
  t.after(() => pawl.close());
  return pawl;
}

test("a trigger's reply warns if its run can start beside another, although the job skips overlapping runs", async (t) => {
  const { client } = await start(t);
  const cases: readonly (readonly [Partial<NewJob>, boolean])[] = [
    [{}, true],
    [{ concurrency_key: "three", max_concurrent: 3 }, true],
    [{ max_concurrent: 1 }, false],
    [{ concurrency_key: "one" }, false],
    [{ overlap: "queue" }, false],
    [{ overlap: "allow" }, false],
  ];
  for (const [settings, isWarned] of cases) {
    const { job_id: id } = await client.jobs.submit({ job_type: "slow", schedule: { cron: "0 0 1 1 *" }, ...settings });
    assert.equal((await client.jobs.trigger(id)).warning, undefined);
    const { warning = "" } = await client.jobs.trigger(id);
    assert.equal(/can run beside it.*max_concurrent/.test(warning), isWarned, JSON.stringify(settings));
  }
});

test("`job why` says that a schedule is faster than its rate, and only then", async (t) => {
  const pawl = await start(t);
  const add = (id: string, schedule: NonNullable<NewJob["schedule"]>, key = id) =>
    pawl.client.jobs.submit({ job_id: id, job_type: "noop", schedule, concurrency_key: key, rate: "6/1m" });
  await add("interval", { every: "PT3S" });
  await add("cron", { cron: "*/3 * * * * *" });
  await add("equal", { every: "PT10S" }, "interval");
  await pawl.advance("65s");
  for (const id of ["interval", "cron"]) {
    const { text, next_step: next } = await pawl.client.jobs.why(id);
    assert.match(text, /Its schedule is faster than its rate of 6\/1m, so its runs can't all start on time\.$/);
    assert.match(next, /pawl job update/);
  }
  assert.doesNotMatch((await pawl.client.jobs.why("equal")).text, /faster/);
});
