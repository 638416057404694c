// Tests that the Python and TypeScript clients work together on a real node. Each client enqueues, upserts and awaits jobs that are defined
// in the other language, and sends outbox rows that the other client wrote.

import assert from "node:assert/strict";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { connect, defineJob, type Pawl } from "../../src/library/index.ts";
import { TOKEN, layOut } from "../support/processes.ts";
import { needsPython, runUnittest } from "./python.ts";

type Bill = { amount: string; due: string };

const echo = defineJob("ts_echo", { run: (given: Bill) => given });
const defer = defineJob<Bill, Bill>("py_defer", {});
const bill = { amount: "1.10", due: "2027-01-01T00:00:00.000Z" };

async function callPython(pawl: Pawl): Promise<void> {
  const deferred = { amount: "2.20", due: "2027-01-02T00:00:00.000Z" };
  assert.deepEqual(await (await pawl.enqueue(defer, bill)).result(), deferred);
  const first = await pawl.set(defer, { ...bill, amount: "0" }, { key: 1, in: "1h" });
  await pawl.set(defer, bill, { key: 1 });
  assert.deepEqual(await first.result(), deferred);
  await assert.rejects((await pawl.enqueue(defer, { ...bill, due: "soon" })).result(), /payload\.due: expected datetime/);

  const traceparent = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`;
  const waiting = await pawl.enqueue(defineJob("py_wait", {}), undefined, { traceparent, labels: { team: "shop" } });
  await waiting.result({
    onProgress(progress) {
      assert.deepEqual(progress, [traceparent, "default", { team: "shop" }]);
      return pawl.enqueue(defineJob("py_finish", {}));
    },
  });
}

await test("TypeScript and Python share jobs, keys, groups and an outbox", needsPython("sqlite3"), async (t) => {
  const { nodes, folder } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const env = { PAWL_SERVER: nodes[0]?.api ?? "", PAWL_TOKEN: TOKEN, DATABASE: join(folder, "shop.db") };
  await using pawl = connect({ servers: env.PAWL_SERVER, token: TOKEN });
  using database = new DatabaseSync(env.DATABASE);
  database.exec("CREATE TABLE pawl_outbox (id INTEGER PRIMARY KEY, job_id TEXT, job TEXT, error TEXT)");
  await pawl.outbox(database).enqueue(echo, bill, { key: "kept" });
  await pawl.outbox(database).set(echo, bill, { key: "set", atLatest: "1m" });
  await pawl.outbox(database).cancel(echo, "absent");
  const moved = await pawl.set(echo, { ...bill, amount: "0" }, { key: "zoë@example.com", in: "1h" });
  await pawl.enqueueMany(defer, [bill, bill], { key: 7, then: echo, thenPayload: bill });

  await Promise.race([pawl.work([echo]), Promise.all([runUnittest("test_languages.py", env), callPython(pawl)])]);
  assert.deepEqual(await moved.result(), bill);
  assert.deepEqual(await pawl.sendOutbox(database, { once: true }), { sent: 3, refused: 0 });
  assert.deepEqual(await pawl.result(await pawl.idOf(echo, "set")), { ...bill, amount: "5" });
});
