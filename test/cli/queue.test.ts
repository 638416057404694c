// Tests what `pawl queue` and `pawl node drain` send and print.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeServer, ranWith } from "./helpers.ts";

const etl = {
  name: "etl",
  weight: 3,
  max_concurrent: 50,
  rate_limit: { count: 100, per: "PT1M", burst: 10 },
  paused: { by: "alice", at: "2026-11-21T09:00:00.000Z", reason: "a backup" },
  running: 2,
  waiting: 7,
  oldest_due_at: "2026-11-21T09:10:00.000Z",
};
const none = { max_concurrent: null, rate_limit: null, paused: null, waiting: null, oldest_due_at: null };
const plain = { ...etl, name: "default", weight: 1, ...none };

test("flags are sent as API fields, and none clears a setting", async (t) => {
  const fake = await fakeServer(t, { "PUT /api/v1/queues/etl": { body: etl } });
  const table: readonly (readonly [string, object])[] = [
    ["--weight 3", { weight: 3 }],
    ["--max-concurrent none --rate none", { max_concurrent: null, rate_limit: null }],
    ["--rate 100/1m --burst 10", { rate_limit: { count: 100, per: "PT60S", burst: 10 } }],
    ["--rate 5/s", { rate_limit: { count: 5, per: "PT1S" } }],
    ["--burst none", { rate_limit: { burst: null } }],
  ];
  for (const [flags, body] of table) {
    assert.equal((await ranWith(["queue", "set", "etl", ...flags.split(" ")], { env: fake.env })).code, 0, flags);
    assert.deepEqual(fake.asked.at(-1)?.body, body, flags);
  }
  const requestCount = fake.asked.length;
  const wrong = [
    ["", /nothing to change/],
    ["--rate fast", /like 100\/1m/],
    ["--weight many", /--weight: expected a number/],
  ] as const;
  for (const [flags, message] of wrong) {
    const { code, stderr } = await ranWith(["queue", "set", "etl", ...flags.split(" ").filter(Boolean)], { env: fake.env });
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
  assert.equal(fake.asked.length, requestCount);
});

test("queue ls shows running and waiting counts, and who paused a queue", async (t) => {
  const fake = await fakeServer(t, { "GET /api/v1/queues": { body: [plain, etl] } });
  const { stdout } = await ranWith(["queue", "ls"], { env: fake.env });
  assert.deepEqual(
    stdout
      .split("\n")
      .slice(1, 3)
      .map((line) => line.split(/ {2,}/)),
    [
      ["default", "1", "2", "?"],
      ["etl", "3", "2 of 50", "7", "2026-11-21 09:10:00Z", "100 in 1 min, burst 10", "by alice: a backup"],
    ],
  );
});

test("queue ls asks for the largest pages, because each sorts all queues", async (t) => {
  const fake = await fakeServer(t, { "GET /api/v1/queues": { body: [plain] } });
  await ranWith(["queue", "ls"], { env: fake.env });
  assert.deepEqual(
    fake.asked.map(({ url }) => url),
    ["/api/v1/queues?limit=1000"],
  );
});

test("drain waits for the node to be idle, up to --wait, and reports how many runs remain", async (t) => {
  let polls = 0;
  const node = (running: number): object => ({ node_id: "b", state: "up", session: 1, slots: 4, running, tags: [], draining: null });
  const nodes = {
    get body() {
      return [node(Math.max(0, 2 - polls++))];
    },
  };
  const drained = { body: { status: "draining", node_id: "b" } };
  const fake = await fakeServer(t, { "POST /api/v1/nodes/b/drain": drained, "GET /api/v1/nodes": nodes });
  const waited = await ranWith(["node", "drain", "b", "--wait", "10m", "--reason", "disk"], { env: fake.env });
  assert.deepEqual([waited.code, waited.stdout, waited.stderr], [0, "draining b\n", "no runs are in progress on this node\n"]);
  assert.deepEqual(fake.asked[0]?.body, { reason: "disk" });
  polls = 0;
  const quick = await ranWith(["node", "drain", "b"], { env: fake.env });
  assert.deepEqual([quick.code, quick.stderr], [0, "2 runs are still in progress\n"]);
  polls = 0;
  const late = await ranWith(["node", "drain", "b", "--wait", "500ms"], { env: fake.env });
  assert.equal(late.code, 3);
  assert.match(late.stderr, /b is draining, but 1 run is still in progress after 500ms/);
});
