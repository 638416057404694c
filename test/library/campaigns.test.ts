// Lists whose items have their own keys, times and labels, and counting, pausing and cancelling those by label.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, GiveUp, jobItem, type JobSetStatus } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { testPawl } from "../../src/testing/index.ts";

const now = "2027-03-01T00:00:00Z";
const labels = { campaign: "sale, 50%" };
const zones = ["Asia/Tokyo", "Europe/Berlin", "America/New_York"];

async function started() {
  const sent: string[] = [];
  const notify = defineJob("notify", {
    retry: { attempts: 2, delay: "1d", maxDelay: "1d" },
    async run(user: number) {
      if (user === -1) throw new GiveUp("no such phone");
      if (user === -2) throw new Error("busy");
      if (user === -3) await pawl.delay("1d");
      sent.push(`${user} ${pawl.now().toISOString().slice(11, 16)}`);
    },
  });
  const pawl = await testPawl({ jobs: [notify], now });
  const items = zones.map((timezone, user) => jobItem(user, { key: `sale:${user}`, timezone, labels: { user: String(user) } }));
  return { pawl, notify, sent, submit: () => pawl.enqueueMany(notify, items, { at: "2027-03-01T10:00", labels }) };
}

test("each item has its own key, local time and labels, and repeating the call adds nothing", async () => {
  const { pawl, notify, sent, submit } = await started();
  assert.deepEqual((await submit()).items.map(({ id, status }) => `${id} ${status}`)[1], `${await pawl.idOf(notify, "sale:1")} submitted`);
  const [found] = await Array.fromAsync(pawl.jobs().list({ labels: { ...labels, user: "1" } }));
  assert.deepEqual([found?.key, found?.labels], ["sale:1", { ...labels, user: "1" }]);
  await pawl.erase({ label: "user=1" }, { cancel: true });
  await pawl.advance("2h");
  assert.deepEqual(
    (await submit()).items.map(({ status }) => status),
    ["kept", "kept", "kept"],
  );
  await pawl.advance("1d");
  assert.deepEqual(sent, ["0 01:00", "2 15:00"]);
});

test("an item's time replaces the list's, also in a group, and a payload is never taken for an item", async () => {
  const { pawl, notify, sent } = await started();
  const echo = defineJob<{ payload: number; options: object; key: string }>("echo");
  const items = [1, jobItem(2, { in: "2h" }), jobItem(3, { at: "2027-03-01T04:00" }), jobItem(4, { at: new Date("2027-03-01T05:00Z") })];
  await pawl.enqueueMany(notify, items, { key: "group", at: "2027-03-01T02:00", timezone: "Europe/Berlin", then: notify, thenPayload: 5 });
  const lookalike = { payload: 1, options: { key: "k" }, key: "k" };
  const { id = "" } = (await pawl.enqueueMany(echo, [lookalike])).items[0] ?? {};
  await pawl.advance("1d");
  assert.deepEqual([sent, (await pawl.client.jobs.get(id)).payload], [["1 01:00", "2 02:00", "3 03:00", "4 05:00", "5 05:00"], lookalike]);
});

test("an item that is refused is named, and a unique item runs again once it has finished", async () => {
  const { pawl, notify } = await started();
  const refuses = (items: Parameters<typeof jobItem>[1][], message: RegExp, options = {}): Promise<void> =>
    assert.rejects(
      pawl.enqueueMany(
        notify,
        items.map((own) => jobItem(1, own)),
        options,
      ),
      message,
    );
  await refuses([{ key: 1 }], /either the list a key, or its items/, { key: "list" });
  await refuses([{ key: 1 }, { key: undefined as never }], /item 1: key/);
  await refuses([{}, { at: undefined as never }], /item 1: at: is undefined/);
  await refuses([{ labels: new Map() as never }], /item 0: labels/);
  assert.throws(() => jobItem(1, { cron: "* * * * *" } as never), { field: "cron" });
  assert.equal((await pawl.jobs().counts()).waiting, 0);
  await refuses([{ key: 1 }, { key: 2, at: "2027-03-01T10:00", timezone: "Mars/Olympus" }], /item 1: .*Mars.*adds only what is missing/, {
    at: now,
  });
  const scan = defineJob("notify", { ...notify.options, unique: "unfinished" });
  const again = async (): Promise<unknown> => (await pawl.enqueueMany(scan, [jobItem(1, { key: 1 })])).items[0]?.status;
  assert.deepEqual([await again(), await pawl.advance("1s"), await again()], ["kept", undefined, "submitted"]);
});

test("a campaign is paused, resumed and cancelled by its label, and other jobs in its queue go on", async () => {
  const { pawl, notify, sent, submit } = await started();
  const campaign = pawl.jobs(notify);
  await submit();
  await pawl.enqueue(notify, 9, { in: "3h" });
  await pawl.advance("30m");
  assert.deepEqual([(await campaign.pause({ labels, dryRun: true })).changed, (await campaign.counts()).paused], [3, 0]);
  assert.equal((await campaign.pause({ labels })).changed, 3);
  await pawl.advance("2d");
  assert.deepEqual([sent, (await campaign.counts({ labels })).paused], [["9 03:00"], 3]);
  await campaign.cancel({ labels: { ...labels, user: "2" } });
  assert.equal((await campaign.resume({ labels })).changed, 2);
  await pawl.advance("1m");
  assert.deepEqual(sent.sort(), ["0 00:30", "1 00:30", "9 03:00"]);
  for (const filter of [{ labels: undefined }, { status: "waiting" }])
    await assert.rejects(campaign.pause(filter as never), { code: "invalid" });
});

test("H42: counts takes the filters of list, and agrees with it, even if a scan takes many requests", async (t) => {
  const { pawl, notify } = await started();
  for (const own of [labels, { campaign: "other" }]) {
    const later = ["scheduled", "paused", "cancelled"].map((state) => jobItem(0, { in: "1d", labels: { state } }));
    await pawl.enqueueMany(notify, [1, 2, -1, -2, -3, ...later], { labels: own });
    await pawl.enqueue(defineJob("unserved"), undefined, { labels: own });
  }
  await pawl.jobs().pause({ labels: { state: "paused" } });
  await pawl.jobs().cancel({ labels: { state: "cancelled" } });
  await pawl.advance("1m");
  const one = { scheduled: 1, waiting: 1, running: 1, retrying: 1, sleeping: 0, paused: 1, failed: 1, completed: 2 };
  t.mock.property(limits, "surveySpendMs", 0 as never);
  assert.deepEqual(await pawl.jobs().counts({ labels, completed: true }), one);
  assert.deepEqual(await pawl.jobs(notify).counts({ labels, completed: true }), { ...one, waiting: 0 });
  const { id } = (await Array.fromAsync(pawl.jobs().list({ status: "failed" })))[0] ?? assert.fail();
  for (const filter of [{}, { labels }, { labels: { ...labels, state: "paused" } }, { id }]) {
    for (const status of [...Object.keys(one), "cancelled"] as JobSetStatus[]) {
      const counts = await pawl.jobs().counts({ ...filter, status });
      const { length } = await Array.fromAsync(pawl.jobs().list({ ...filter, status }));
      assert.deepEqual([status, counts[status], Object.values(counts).reduce((sum, count) => sum + count)], [status, length, length]);
    }
  }
  t.mock.property(limits, "pageMax", 1 as never);
  assert.deepEqual(await pawl.jobs().counts({ labels, completed: true }), one);
  const failed = async (filter: object): Promise<number> => (await pawl.jobs().counts({ status: "failed", ...filter })).failed;
  assert.deepEqual(
    [await failed({ error: "PHONE" }), await failed({ error: "phone", labels }), await failed({ error: "busy" })],
    [2, 1, 0],
  );
  t.mock.restoreAll();
  await assert.rejects(pawl.jobs().counts({ labels: undefined } as never), { field: "labels" });
  await pawl.jobs().cancel({ labels });
  const ended = await pawl.jobs().counts({ labels, status: "cancelled", completed: true });
  assert.deepEqual([(await pawl.jobs().counts({ labels })).running, ended.completed], [1, 2]);
});

test("H42: the cached counts of a label's finished jobs follow new runs, erasures and keep", async (t) => {
  const { pawl, notify } = await started();
  const finished = async (): Promise<unknown> => {
    const listed = (status: JobSetStatus): Promise<unknown[]> => Array.fromAsync(pawl.jobs().list({ labels, status }));
    const { completed, cancelled } = await pawl.jobs().counts({ labels, status: "cancelled", completed: true });
    assert.deepEqual([completed, cancelled], [(await listed("completed")).length, (await listed("cancelled")).length]);
    return [completed, cancelled];
  };
  const run = async (keys: readonly number[], options: object = {}): Promise<void> => {
    await pawl.enqueueMany(
      notify,
      keys.map((key) => jobItem(1, { key })),
      { labels, ...options },
    );
    await pawl.advance("10m");
  };
  await run([1, 2, 3]);
  await run([4], { keep: { completed: "1h" } });
  await run([5, 6], { in: "1d" });
  await pawl.jobs().cancel({ labels });
  await pawl.advance("10m");
  assert.deepEqual(
    [await finished(), await finished()],
    [
      [4, 2],
      [4, 2],
    ],
  );
  await pawl.set(notify, 1, { key: 1, in: "1m" });
  assert.deepEqual(await finished(), [3, 2]);
  await pawl.advance("10m");
  assert.deepEqual(await finished(), [4, 2]);
  for (const key of [2, 5]) await pawl.erase(notify, key);
  assert.deepEqual(await finished(), [3, 1]);
  for (let hours = 1; hours < 8; hours++) await pawl.enqueue(notify, 0, { in: `${hours}h` });
  await pawl.advance("8h");
  assert.deepEqual(await finished(), [2, 1]);
  await run([7]);
  t.mock.property(limits, "surveySpendMs", 0 as never);
  assert.deepEqual(await finished(), [3, 1]);
});
