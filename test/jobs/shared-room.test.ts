// Tests the tables that tenants share: an operator's controls always fit, and nobody uses up another's room or checkpoint.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { emptyHistoryRow } from "../../src/jobs/history.ts";
import { scopedTypes } from "../../src/jobs/access/scoped-workers.ts";
import { knownTypes, settingNames } from "../../src/jobs/tables/settings.ts";
import { nodeOfRecord } from "../../src/jobs/views/show.ts";
import { limits } from "../../src/limits.ts";
import { Machine, NOON } from "./machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

const halt = { reason: "", by: "admin", atMs: NOON };
const rate = { weight: 1, rate: { count: 1, perMs: 60_000, burst: 0 } };

function lower(t: TestContext, lowered: Partial<Record<keyof typeof limits, number>>): void {
  const before = { ...limits };
  t.after(() => Object.assign(limits, before));
  Object.assign(limits, lowered);
}

class Cluster extends Machine {
  constructor(version = 5) {
    super();
    this.entry([{ kind: "raiseVersion", to: version }]);
  }

  /** Returns "changed", or why not. */
  put(name: string, value?: object, scope?: string): string {
    const key = scope === undefined ? undefined : { scope, bodyHash: "" };
    const reply = this.one({ kind: "put", key, name, text: value === undefined ? "" : JSON.stringify(value) });
    return reply.kind === "refused" ? wording(reply) : "changed";
  }

  attach(node: string, types: readonly string[], namespace?: string): void {
    const scope = namespace === undefined ? { namespaces: [] } : { namespaces: [namespace], granted: [namespace] };
    const offer = { types, ...scope, version: "1", cpuMilli: 0, memoryMib: 0 };
    const fields = { connection: 1, birth: 7, turn: 1, replaces: 0, newest: 0, slots: 4, lostAfterMs: 15_000, tags: ["x"], held: [] };
    this.entry([{ kind: "attach", node, offer, ...fields }]);
  }

  lose(node: string): void {
    this.entry([{ kind: "nodeLost", session: this.state.nodes.find(node)?.session ?? 0 }], 1);
  }
}

test("with every table full, an operator can still pause and drain, and a namespace can set its own limits", (t) => {
  lower(t, { settingsMax: 3, ownQueuesMax: 2, keysPerGenerationMax: 0 });
  const cluster = new Cluster();
  for (const name of ["a", "b", "c"]) cluster.put(settingNames.queue(name), rate);
  assert.match(cluster.put(settingNames.queue("d"), rate), /^3 queues and namespaces have settings/);
  for (const name of [settingNames.halt, settingNames.queueHalt("a"), settingNames.nodeHalt("n"), settingNames.offer("n")]) {
    assert.equal(cluster.put(name, halt, name), "changed");
  }
  assert.match(cluster.put(settingNames.ownQueueHalt("shop"), halt, "key"), /^too many Idempotency-Keys/);
  const own = ["shop", "shop:a", "shop:b", "news:a"].map((name) => cluster.put(settingNames.ownQueue(name), rate).slice(0, 31));
  assert.deepEqual(own, ["changed", "changed", "shop has set limits on 2 queues", "changed"]);
  for (const name of ["shop:a", "shop:b"]) assert.equal(cluster.put(settingNames.ownQueueHalt(name), halt), "changed");
  assert.match(cluster.put(settingNames.ownQueueHalt("shop:c"), halt), /^shop has paused 2 queues/);
  cluster.put(settingNames.ownQueueHalt("shop:a"));
  assert.equal(cluster.put(settingNames.ownQueueHalt("shop:c"), halt), "changed");
  assert.equal(cluster.restarted().state.settings.makeRoom(settingNames.ownQueueHalt("shop:a"))?.name, "too_many_paused_queues");
});

test("a namespace's resume times displace only its own", (t) => {
  lower(t, { settingsMax: 2 });
  const cluster = new Cluster();
  for (const name of ["etl", "@news:a", "@shop:a", "@shop:b", "@shop:c"]) {
    cluster.clockMs++;
    cluster.put(settingNames.queueHalt(name), halt);
    cluster.put(settingNames.queueHalt(name));
  }
  const kept = ["etl", "@news:a", "@shop:a", "@shop:c"].map((name) => cluster.state.settings.resumedAtMsOf(name) > 0);
  assert.deepEqual(kept, [true, true, false, true]);
});

test("an upgrade takes settings and workers that left out of the checkpoint's scalars, and a restart finds them all", () => {
  const cluster = new Cluster(4);
  const types = Array.from({ length: 40 }, (_, i) => `type-${i}`);
  for (let i = 0; i < 50; i++) {
    cluster.attach(`w${i}`, types, "shop");
    if (i > 1) cluster.lose(`w${i}`);
    cluster.put(settingNames.queue(`q${i}`), { weight: 2 });
  }
  cluster.put(settingNames.queue("slow"), rate);
  cluster.put(settingNames.queueHalt("slow"), halt);
  cluster.put(settingNames.queueHalt("slow"));
  cluster.state.groups.queue("slow").started(NOON);
  cluster.put(settingNames.nodeHalt("w7"), halt);
  assert.ok(cluster.state.encodeScalars().length > 30_000);
  cluster.entry([{ kind: "raiseVersion", to: 5 }]);
  cluster.lose("w1");
  cluster.attach("w9", types, "shop");
  assert.ok(cluster.state.encodeScalars().length < 2_500, `${cluster.state.encodeScalars().length} bytes`);
  const { state } = cluster.restarted();
  assert.deepEqual(state.nodes.rows, cluster.state.nodes.rows);
  assert.deepEqual([state.hash(), state.settings.used], [cluster.state.hash(), 51]);
  assert.equal(state.groups.queue("slow").opensAtMs(), NOON + 60_000);
});

test("a new worker takes the number of one that left, and an old run isn't credited to it", (t) => {
  lower(t, { nodeNamesMax: 1, formerNodesMax: 2 });
  const cluster = new Cluster();
  for (const name of ["a", "b", "c", "d"]) {
    cluster.attach(name, ["mail"]);
    cluster.state.lastOrdinal += 10;
    cluster.lose(name);
  }
  const { state } = cluster.restarted();
  const names = [5, 25, 35].map((ordinal) => nodeOfRecord(state, { ...emptyHistoryRow(), node: 1, ordinal }));
  assert.deepEqual([names, cluster.cold.under("gone/").length], [[undefined, "c", "d"], 1]);
});

test("a new member gets a session although workers have taken every number", (t) => {
  lower(t, { nodeNamesMax: 1 });
  const cluster = new Cluster();
  cluster.attach("first", ["mail"]);
  cluster.entry([{ kind: "nodeUp", node: "member", incarnation: 1, slots: 4, tags: [], held: [] }]);
  cluster.attach("second", ["mail"]);
  const { rows } = cluster.restarted().state.nodes;
  assert.deepEqual(
    rows.map(({ id, session }) => `${id} ${session}`),
    ["first 1", "member 2"],
  );
});

test("job types that nobody uses make room, and health counts the others", (t) => {
  lower(t, { jobTypesMax: 3, scopedTypeListsMax: 2 });
  const cluster = new Cluster();
  const used = (): number | undefined => stateFacts(cluster.state).limits?.find(({ what }) => what === "job types")?.used;
  cluster.attach("old", ["b", "c"]);
  cluster.attach("kept", ["a"]);
  assert.equal(used(), 3);
  cluster.lose("old");
  cluster.attach("new", ["d"]);
  assert.deepEqual([knownTypes(cluster.state.settings), used()], [["a", "c", "d"], 2]);
  for (const namespace of ["first", "second", "third"]) {
    cluster.attach(namespace, ["mail"], namespace);
    if (namespace === "second") cluster.lose(namespace);
  }
  assert.deepEqual([...scopedTypes(cluster.state.settings).keys()], ["first", "third"]);
});

test("a caller's many bulk operations don't displace another's, or the record of a pause", (t) => {
  lower(t, { operationsKeptMax: 4 });
  const { operations } = new Cluster().state;
  const calls = [["news", "redrive"], ["shop", "pause"], ...Array.from({ length: 5 }, () => ["shop", "redrive"] as const)] as const;
  for (const [number, [principal, action]] of calls.entries()) {
    const counts = { index: number, done: 1, refused: 0, refusals: [], beganAtMs: NOON, endedAtMs: NOON };
    operations.put({ number, action, select: {}, by: { number: 1, principal }, end: 1, at: "", ...counts });
  }
  operations.forget(NOON, 0, true);
  assert.deepEqual([...operations.rows.keys()], [0, 1, 5, 6]);
});

test("one caller's long bulk operations leave room for another's", (t) => {
  lower(t, { operationsMax: 2, operationsSpare: 2 });
  const accepted = (cluster: Cluster): string[] =>
    ["shop", "shop", "shop", "news", "news", "admin", "bank"].filter((principal) => {
      const text = JSON.stringify({ action: "pause", select: {}, by: { number: 1, principal }, end: 1, at: "1" });
      return cluster.one({ kind: "begin", key: undefined, text, times: new Uint8Array() }).kind === "done";
    });
  assert.deepEqual(accepted(new Cluster()), ["shop", "shop", "news", "admin"]);
  assert.deepEqual(accepted(new Cluster(4)), ["shop", "shop"]);
});
