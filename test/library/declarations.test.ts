// Keys that are unique while a job is unfinished, and sets of schedules, on the test clock (H38).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, GiveUp } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

const now = "2027-03-27T00:30:00Z";
const hourly = "0 * * * *";

test("H38a: a unique key is free again once its job has finished, unless a new run would repeat steps", async () => {
  const scan = defineJob("scan", {
    unique: "unfinished",
    async run(how: string, { step }) {
      if (how === "step") await step("charge", () => 1);
      if (how === "step" || how === "fail") throw new GiveUp();
      return how;
    },
  });
  await using pawl = await testPawl({ jobs: [scan] });
  const enqueue = async (how: string): Promise<string> => (await pawl.enqueue(scan, how, { key: 1 })).status;
  const both = await Promise.all(["a", "b"].map((how) => pawl.enqueue(scan, how, { key: 1 })));
  assert.deepEqual(await Promise.all(both.map(async (job) => `${job.status} ${await job.result()}`)), ["submitted a", "kept a"]);
  assert.equal(await (await pawl.enqueue(scan, "c", { key: 1 })).result(), "c");
  for (const how of ["fail", "step"]) {
    assert.equal(await enqueue(how), "submitted");
    await pawl.advance("1s");
  }
  assert.equal(await enqueue("d"), "kept");
  await pawl.client.deadLetters.putAside(await pawl.idOf(scan, 1));
  assert.equal(await enqueue("e"), "submitted");
  await assert.rejects(pawl.enqueue(scan, "f"), { field: "key" });
  await assert.rejects(pawl.enqueue(scan, "f", { key: 2, unique: true as never }), { field: "unique" });
  const stranger = { job_id: await pawl.idOf(scan, 1), job_type: "noop", namespace: "other" };
  await assert.rejects(pawl.client.jobs.upsert(stranger, { if_exists: "keep_unfinished" }), { code: "exists" });
});

async function started() {
  const ran: string[] = [];
  const report = defineJob("report", { run: (name: string) => pawl.delay("10m").then(() => void ran.push(name)) });
  const pawl = await testPawl({ jobs: [report], now, namespace: "shop" });
  const declare = (names: readonly string[], version?: number, set = "system") =>
    pawl.setSchedules(
      set,
      names.map((key) => ({ job: report, key, payload: key, cron: hourly })),
      { version },
    );
  const runsIn = async (duration: string): Promise<string> => (await pawl.advance(duration), ran.splice(0).sort().join(" "));
  return { pawl, report, declare, runsIn };
}

test("H38b: a set becomes its list, and leaves other jobs and an operator's pause alone", async () => {
  const { pawl, report, declare, runsIn } = await started();
  for (const key of ["own", "adopted"]) await pawl.set(report, key, { key, cron: hourly });
  await declare(["other"], 0, "second");
  const [a, b, adopted] = ["a", "b", "adopted"].map((key) => `shop:report:${key}`);
  assert.deepEqual(await declare(["a", "b", "adopted"]), {
    status: "changed",
    version: 0,
    created: [a, b],
    updated: [adopted],
    removed: [],
  });
  assert.equal((await declare(["adopted", "b", "a"])).status, "unchanged");
  await pawl.client.jobs.pause(String(a));
  const changes = await pawl.setSchedules("system", [{ job: report, key: "a", payload: "newer", every: "30m" }]);
  assert.deepEqual([changes.updated, changes.removed], [[a], [adopted, b]]);
  assert.equal(await runsIn("1h"), "other own");
  await pawl.client.jobs.resume(String(a));
  assert.equal(await runsIn("45m"), "newer other own");
  await assert.rejects(pawl.set(report, "a", { key: "a", cron: hourly }), /managed by `setSchedules\("system"\)`/);
  await assert.rejects(declare(["b", "other"]), /jobs\.1: it is managed by `setSchedules\("second"\)`/);
  assert.deepEqual((await declare(["b"])).created, [b]);
  assert.equal(await runsIn("1h"), "b other own");
  await pawl.close();
});

test("H38c: a lower version changes nothing, even if both calls race or the higher one changed nothing", async (t) => {
  t.mock.method(console, "warn", () => undefined);
  const { pawl, declare, runsIn } = await started();
  const job = (key: string) => ({ job_id: `shop:report:${key}`, job_type: "report", payload: key, schedule: { cron: hourly } });
  const versions = [3, 5, 1, 5, 4];
  await Promise.all(
    versions.map((version) => pawl.client.scheduleSets.set({ name: "system", namespace: "shop", version, jobs: [job(`v${version}`)] })),
  );
  assert.equal(await runsIn("1h"), "v5");
  await declare(["v6"], 6);
  assert.equal((await declare(["v6"], 8)).status, "unchanged");
  for (const version of [7, undefined]) {
    assert.deepEqual(await declare([], version), { status: "outdated", version: 8, created: [], updated: [], removed: [] });
  }
  const elsewhere = { name: "system", namespace: "other", jobs: [] };
  assert.equal((await pawl.client.scheduleSets.set(elsewhere)).status, "unchanged");
  await assert.rejects(pawl.client.scheduleSets.set({ ...elsewhere, jobs: [job("free"), { ...job("v6") }] }), { code: "exists" });
  assert.equal(await runsIn("1h"), "v6");
  await pawl.close();
});

test("H38d: the runs of a removed job finish, whether they are running or waiting for a worker", async () => {
  const { pawl, report, runsIn } = await started();
  const schedule = (key: string, tags: string[]) => ({ job: report, key, payload: key, cron: hourly, tags });
  await pawl.setSchedules("system", [schedule("running", []), schedule("waiting", ["gpu"]), schedule("paused", [])]);
  await pawl.advance("31m");
  await pawl.client.jobs.pause("shop:report:paused");
  assert.equal((await pawl.setSchedules("system", [])).removed.length, 3);
  assert.equal(await runsIn("3h"), "paused running");
  void pawl.work([report], { tags: ["gpu"] });
  assert.equal(await runsIn("3h"), "waiting");
  const statuses = (await pawl.client.jobs.page({ job_ids: ["running", "waiting", "paused"].map((key) => `shop:report:${key}`).join() }))
    .items;
  assert.deepEqual(new Set(statuses.map(({ status }) => status)), new Set(["completed"]));
  await pawl.close();
});

test("a list with one bad schedule changes nothing, and the error names it", async () => {
  const { pawl, report, declare, runsIn } = await started();
  await declare(["a"]);
  const good = { job: report, payload: "b", cron: hourly };
  const refused = (bad: object, expected: object): Promise<void> =>
    assert.rejects(pawl.setSchedules("system", [good, bad as never]), expected);
  await refused({ ...good, key: "c", cron: "61 * * * *" }, { field: "jobs.1" });
  await refused(good, { field: "schedules.1.key" });
  await refused({ job: report, payload: "c" }, /needs `cron` or `every`/);
  await refused({ ...good, key: "c", in: "1h" }, { code: "invalid" });
  await assert.rejects(declare([], "12" as never), { field: "version" });
  await assert.rejects(declare([], 1, "a:b"), { field: "name" });
  assert.equal(await runsIn("1h"), "a");
  await pawl.close();
});
