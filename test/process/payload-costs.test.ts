// Counts what a plain job costs each member: how often its payload goes through JSON, and its lookups in LevelDB.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect, defineJob } from "../../src/library/index.ts";
import { TOKEN, gauge, layOut, until } from "../support/processes.ts";

const JOBS = 40;
const payload = { counted: [{ sku: "A-1", quantity: 2 }] };
const preload = `--import ${join(import.meta.dirname, "payload-costs-preload.mjs")}`;

test("only the member that is asked parses and writes a payload, at most once, and no lookup misses", async (t) => {
  const { nodes, folder, client } = await layOut(t, ["a", "b"]);
  const fileOf = (id: string): string => join(folder, `${id}.costs`);
  for (const node of nodes) node.start({ NODE_OPTIONS: preload, COSTS_FILE: fileOf(node.id) });
  await Promise.all(nodes.map((node) => node.ready()));
  const leader = await until("a leader is known", 20_000, async () => (await client.cluster.status()).leader_id ?? undefined);
  const asked = nodes.find(({ id }) => id !== leader);
  assert.ok(asked);
  const received: unknown[] = [];
  const order = defineJob("order", {
    retry: { attempts: 3, delay: "1ms" },
    run: (own: typeof payload, { attempt }) => (attempt < 3 ? Promise.reject(new Error("not yet")) : received.push(own)),
  });
  await using pawl = connect({ servers: [asked.api], token: TOKEN, namespace: "default", logger: { warn: () => undefined } });
  void pawl.work([order], { concurrency: JOBS });
  await (await pawl.enqueue(order, payload)).result({ timeout: "2m" });

  const post = async (): Promise<void> => {
    const retry = { max_attempts: 3, initial_delay: "1ms" };
    const body = JSON.stringify({ job_type: "order", schedule_time: new Date().toISOString(), retry, payload });
    const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
    assert.equal((await fetch(`${asked.api}/api/v1/jobs`, { method: "POST", headers, body })).status, 201);
  };
  const awaitResult = async (): Promise<unknown> => (await pawl.enqueue(order, payload)).result({ timeout: "2m" });
  for (const [way, send] of Object.entries({ enqueue: () => pawl.enqueue(order, payload), awaitResult, post })) {
    for (const { id } of nodes) writeFileSync(fileOf(id), "");
    received.length = 0;
    await Promise.all(Array.from({ length: JOBS }, send));
    await until("all have run", 60_000, async () => received.length >= JOBS || undefined);
    for (const each of received) assert.deepEqual(each, payload);
    for (const node of nodes) {
      const left = async (): Promise<number> => (await gauge(node, "pawl_jobs")) + (await gauge(node, "pawl_jobs_unarchived"));
      await until("all are archived", 60_000, async () => (await left()) === 0 || undefined);
      const lines = readFileSync(fileOf(node.id), "utf8").split("\n");
      const eachJob = (what: string): number => Math.floor(lines.filter((line) => line.startsWith(what)).length / JOBS);
      const said = `${way}, on ${node.id}: ${[...new Set(lines)].join(", ")}`;
      // A library's payload is stored as it came. Reading a result first looks for it in the state.
      const expected = node === asked ? [send === post, send === post, send === awaitResult].map(Number) : [0, 0, 0];
      assert.deepEqual(["parse", "write", "miss"].map(eachJob), expected, said);
      // These rows are read again only if a checkpoint came during the job's life.
      const own = /^read (?:def|together|note|ended)$/;
      assert.ok(lines.filter((line) => line.startsWith("read") && !own.test(line)).length < JOBS && eachJob("read") <= 4, said);
    }
  }
});
