// A backlog fills a small real disk, and then runs (H49h, H49i).

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { freeSpaceOf } from "../../src/base/freespace.ts";
import { spaceUse } from "../../src/client/index.ts";
import { gauge, layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { installed, linux, requires, rootUser } from "../support/requires.ts";
import { pawl, startOnTmpfs } from "./small-disks.ts";

const PRIORITIES = ["high", "medium", "low"];

/** Returns false if the disk is full. Two jobs in three will fail. */
async function submitBatch({ api }: RealNode): Promise<boolean> {
  const lines = Array.from({ length: 100 }, (_, at) => {
    const payload = { fail: at % 3 !== 2, data: randomBytes(7_500).toString("base64") };
    const job = { job_type: "noop", schedule_time: new Date(), priority: PRIORITIES[at % 3], retry: { max_attempts: 1 }, payload };
    return `${JSON.stringify(job)}\n`;
  });
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/x-ndjson" };
  const text = await (await fetch(`${api}/api/v1/jobs/batch?results=errors`, { method: "POST", headers, body: lines.join("") })).text();
  assert.match(text, /disk_full|"submitted":100/);
  return !text.includes("disk_full");
}

test("H49h: a backlog that has filled the disk runs to its end, and free-space leads to all of its room", async (t) => {
  if (!requires(t, linux, rootUser, installed("unshare"))) return;
  const cluster = await layOut(t, ["a"]);
  const node = cluster.nodes[0] as RealNode;
  const folder = startOnTmpfs(t, node, 128);
  await node.ready();
  await pawl(cluster, "cluster pause");
  while (await submitBatch(node));
  assert.match(await pawl(cluster, "cluster free-space"), /about \d\d MiB in .* unfinished jobs.*pawl job rm/);
  await pawl(cluster, "cluster resume");
  await until("all have run", 60_000, async () => (await spaceUse(cluster.client)).waiting?.jobs === 0, 500);
  assert.match(await pawl(cluster, "cluster free-space"), /about \d\d MiB in .* dead letters.*pawl dead-letter aside/);
  await pawl(cluster, "dead-letter aside --all --reason full");
  await until("the payloads have moved", 60_000, async () => (await spaceUse(cluster.client)).moving === false, 500);
  await pawl(cluster, "cluster free-space --through today");
  await until("the room is back", 60_000, async () => (await freeSpaceOf(folder)).bytes > 90 * 2 ** 20);
  await until("the node has noticed", 60_000, async () => (await gauge(node, "pawl_disk_full")) === 0, 500);
  assert.ok(await submitBatch(node));
});
