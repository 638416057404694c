// Cancelling and pausing a backlog, through the library and the API on a simulated clock (H22h, H22i).

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { OperationRequest } from "../../src/client/operations.ts";
import { defineJob, defineWorkflow } from "../../src/library/index.ts";
import { SimulatedCluster } from "../../src/testing/cluster.ts";
import { testPawl } from "../../src/testing/index.ts";

const labels = { campaign: "2" };

/** Two jobs run at a time, and each takes a second. */
async function start(t: TestContext, names: readonly string[] = []) {
  const begun: string[] = [];
  const send = defineJob("send", {
    queue: "default",
    async run(name: string) {
      begun.push(name);
      await pawl.delay("1s");
      if (name === "fails") throw new Error("down");
    },
  });
  const order = defineWorkflow("order", {
    run: (name: string, context) => Promise.all([1, 2, 3, 4].map((part) => context.call(`part-${part}`, send, `${name}${part}`))),
  });
  const pawl = await testPawl({ jobs: [send, order], now: "2027-03-01T00:00:00Z" });
  t.after(() => pawl.close());
  const { client } = pawl;
  await client.queues.set("default", { max_concurrent: 2 });
  const ids: string[] = [];
  for (const name of names) ids.push((await pawl.enqueue(send, name, { labels })).id);
  await pawl.advance("100ms");
  const begin = async (action: OperationRequest["action"], more: Partial<OperationRequest> = {}): Promise<string> => {
    return (await client.operations.begin({ action, select: { labels }, ...more })).operation_id;
  };
  const statuses = (): Promise<string[]> => Promise.all(ids.map(async (id) => (await client.jobs.get(id)).status));
  return { pawl, client, send, order, begun, ids, begin, statuses };
}

test("the jobs that a cancellation has yet to reach wait, say why, hold up no others, and go on if it is stopped", async (t) => {
  const { pawl, client, send, begun, ids, begin } = await start(t, [..."abcdefghij"]);
  const operation = await begin("cancel", { rate: 1 });
  await pawl.enqueue(send, "other");
  await pawl.advance("3s");
  assert.deepEqual(begun, ["a", "b", "other"]);
  const why = await client.jobs.why(ids.at(-1) ?? "");
  assert.match(why.text, new RegExp(`^It won't start: operation ${operation}, .* is about to cancel it`));
  assert.equal(why.next_step, `\`pawl operation get ${operation}\` shows its progress`);
  await client.operations.cancel(operation);
  await pawl.advance("10s");
  assert.deepEqual(begun.slice(-3), ["h", "i", "j"]);
});

test("a paused job's queued run doesn't count as waiting", async (t) => {
  const { pawl, client, send, begin } = await start(t);
  for (const name of "abcd") await pawl.enqueue(send, name, { labels, tags: ["absent"] });
  await pawl.advance("2m");
  assert.equal((await client.executions.page({ status: "queued" })).items.length, 4);
  const counted = async (): Promise<unknown[]> => {
    const all = [await pawl.jobs(send).counts(), await pawl.jobs(send).counts({ labels })];
    const listed = await Array.fromAsync(pawl.jobs(send).list({ status: "waiting" }));
    return [...all.map(({ waiting, paused }) => `${waiting} waiting, ${paused} paused`), listed.length];
  };
  assert.deepEqual(await counted(), ["4 waiting, 0 paused", "4 waiting, 0 paused", 4]);
  await begin("pause");
  await pawl.advance("1s");
  assert.deepEqual(await counted(), ["0 waiting, 4 paused", "0 waiting, 4 paused", 0]);
  await begin("resume");
  await pawl.advance("1s");
  assert.deepEqual(await counted(), ["4 waiting, 0 paused", "4 waiting, 0 paused", 4]);
});

test("a cancelled job counts as its running attempt ends", async (t) => {
  const { pawl, client, send, ids, begin, statuses } = await start(t, ["a", "fails", "c"]);
  const operation = await begin("cancel");
  const counts = (): Promise<unknown> => client.operations.get(operation).then(({ done, left_running: running }) => [done, running]);
  await pawl.advance("500ms");
  assert.deepEqual(await counts(), [1, 2]);
  await pawl.advance("1m");
  assert.deepEqual(
    [await counts(), await statuses()],
    [
      [2, undefined],
      ["completed", "cancelled", "cancelled"],
    ],
  );
  const listed = async (status: "completed" | "cancelled"): Promise<string[]> =>
    (await client.jobs.page({ status })).items.map((job) => job.job_id);
  assert.deepEqual([await listed("completed"), (await listed("cancelled")).length], [ids.slice(0, 1), 2]);
  assert.equal((await pawl.jobs(send).counts({ completed: true })).completed, 1);
  assert.doesNotMatch((await client.jobs.why(ids[0] ?? "")).text, /deleted/);
});

test("a job that is deleted by its id stays so, however its attempt ends", async (t) => {
  const { pawl, client, ids, statuses } = await start(t, ["a", "b"]);
  await pawl.cancel(ids[0] ?? "");
  for (const id of ids) await client.jobs.cancel(id);
  await pawl.advance("1m");
  assert.deepEqual(await statuses(), ["cancelled", "cancelled"]);
});

test("no child starts once its workflow is selected", async (t) => {
  const { pawl, order, begun, begin } = await start(t);
  for (const name of "uvwxyz") await pawl.enqueue(order, name, { queue: ":orders" });
  await pawl.advance("500ms");
  const before = [...begun];
  await begin("cancel", { select: { job_type: "order" }, rate: 1 });
  await pawl.advance("1m");
  assert.deepEqual([begun, before.length], [before, 2]);
});

test("a cancellation of scheduled jobs takes those that become due before their turn", async (t) => {
  const { pawl, send, begun, begin } = await start(t);
  for (const name of "abcde") await pawl.enqueue(send, name, { in: "1s" });
  await begin("cancel", { select: { job_type: "send", counted_as: "scheduled" }, rate: 1 });
  await pawl.advance("1m");
  assert.deepEqual(begun, []);
});

test("a paused job's queued run waits for the resume", async (t) => {
  const { pawl, client, begin } = await start(t);
  const late = defineJob("late", { run: () => "done" });
  const { id } = await pawl.enqueue(late, undefined, { labels });
  await pawl.advance("15s");
  const shown = async (): Promise<unknown[]> => {
    const lists = await Promise.all((["queued", "paused"] as const).map((status) => client.jobs.page({ status })));
    return [(await client.jobs.get(id)).status, ...lists.map(({ items }) => items.length)];
  };
  assert.deepEqual(await shown(), ["queued", 1, 0]);
  await begin("pause");
  await pawl.advance("1s");
  assert.deepEqual(await shown(), ["paused", 0, 1]);
  pawl.work([late]);
  await pawl.advance("1m");
  assert.equal((await client.jobs.why(id)).text, "It won't start: its job is paused.");
  await begin("resume");
  await pawl.advance("1s");
  assert.equal((await client.jobs.get(id)).status, "completed");
});

test("a pause withholds the jobs that it matches by their error", async (t) => {
  const { pawl, client, send, begun, begin } = await start(t);
  for (const key of "abcdefgh") await pawl.set(send, "fails", { key, cron: "0 * * * *", retry: { attempts: 1 } });
  await pawl.advance("119m");
  await pawl.advance("58s");
  const before = begun.length;
  const operation = await begin("pause", { select: { match: "down" }, rate: 1 });
  await pawl.advance("1m");
  assert.deepEqual([before, begun.length, (await client.operations.get(operation)).done], [8, 8, 8]);
});

test("a group is cancelled by its first change, and an item whose attempt completes counts as completed", async (t) => {
  const { pawl, send, begun } = await start(t);
  const names = Array.from({ length: 200 }, (_, at) => `item-${at}`);
  await pawl.enqueueMany(send, names, { key: "all", then: send, thenPayload: "summary" });
  await pawl.advance("500ms");
  const group = pawl.group(send, "all");
  const { mock } = t.mock.method(SimulatedCluster.prototype, "change");
  assert.equal(await group.cancel(), 201);
  const [first, ...others] = mock.calls.flatMap(({ arguments: [change, key] }) => (change.kind === "cancel" ? { ...change, key } : []));
  assert.deepEqual([first?.along, others.length], [others.map(({ jobId, key }) => ({ jobId, key })), 200]);
  await pawl.advance("1m");
  assert.deepEqual([begun.length, (await group.status()).counts], [2, { completed: 2, cancelled: 198 }]);
});
