// Fills small real file systems with finished jobs, and frees them with the command that the refusal names (H49).

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { freeSpaceOf } from "../../src/base/freespace.ts";
import { createClient, expireOverdue, freeSpace, spaceUse } from "../../src/client/index.ts";
import { limits } from "../../src/limits.ts";
import { layOut, until, type RealCluster } from "../support/processes.ts";
import { installed, linux, requires, rootUser } from "../support/requires.ts";
import { pawl, startOnTmpfs } from "./small-disks.ts";

const MIB = 2 ** 20;
const DISK_BYTES = 760 * MIB;
/** Their bodies take 189 MiB. */
const JOBS = 1_100;
/** Once it has been compacted, the log takes less than this, together with the database. */
const LOG_BYTES = 110 * MIB;

/** Returns the message if the disks are full. */
async function submit({ client }: RealCluster, id: number | string, bytes = 180_000): Promise<string | undefined> {
  const payload = { data: randomBytes(bytes).toString("base64") };
  try {
    await client.jobs.submit({ job_id: `job-${id}`, job_type: "noop", labels: { user: String(id) }, payload });
    return undefined;
  } catch (error) {
    if (!(error instanceof PawlError) || error.code !== "disk_full") throw error;
    return error.message;
  }
}

/** Another file takes the rest of the room, so that only dropping the bodies can end the shortage. */
async function fill(cluster: RealCluster, folders: readonly string[]): Promise<void> {
  for (let id = 1; id <= JOBS; id++) await until("it is accepted", 60_000, async () => (await submit(cluster, id)) === undefined);
  const total = async (field: "jobs" | "bytes"): Promise<number> =>
    (await spaceUse(cluster.client)).days.reduce((sum, day) => sum + day[field], 0);
  await until("the bodies are in files", 60_000, async () => (await total("jobs")) >= JOBS);
  const restBytes = DISK_BYTES - (await total("bytes"));
  let writes = 0;
  const isCompacted = async (): Promise<boolean> => {
    // An idle log doesn't shrink: it drops old entries with its next write.
    await submit(cluster, `small-${++writes}`, 1);
    return (await Promise.all(folders.map(freeSpaceOf))).every(({ bytes }) => bytes > restBytes - LOG_BYTES);
  };
  await until("the logs are compacted", 60_000, isCompacted, 500);
  for (const folder of folders) writeFileSync(join(folder, "other"), Buffer.alloc(restBytes - limits.diskReserveBytes));
}

for (const ids of [["a"], ["a", "b", "c"]]) {
  test(`H49: the command in the refusal frees the full disks of ${ids.join(", ")}`, async (t) => {
    if (!requires(t, linux, rootUser, installed("unshare"))) return;
    const cluster = await layOut(t, ids);
    const { nodes, client } = cluster;
    const folders = nodes.map((node) => startOnTmpfs(t, node, DISK_BYTES / MIB));
    for (const node of nodes) await until("it is ready", 60_000, () => node.isReady());
    const leastFree = async (): Promise<number> => Math.min(...(await Promise.all(folders.map(freeSpaceOf))).map(({ bytes }) => bytes));
    await fill(cluster, folders);
    let count = JOBS;
    const refusal = await until("jobs are refused", 60_000, () => submit(cluster, ++count), 500);
    const [, command = ""] = /`pawl (.+)`/.exec(refusal) ?? [];
    assert.match(await pawl(cluster, command), /MiB\n.*free-space --through DAY/);
    assert.match(await pawl(cluster, `${command} --through today --dry-run`), /^would drop/);
    assert.equal((await client.jobs.get("job-1")).removed, undefined);

    const backup = (await client.cluster.backup())[Symbol.asyncIterator]();
    await backup.next();
    const [beganMs, before] = [performance.now(), await leastFree()];
    t.diagnostic(await pawl(cluster, `${command} --through today`));
    await until("jobs are accepted", 60_000, async () => (await submit(cluster, `new-${++count}`)) === undefined);
    const tookMs = Math.round(performance.now() - beganMs);
    const isShrunk = (folder: string): boolean => !readdirSync(join(folder, "bodies")).some((name) => name.startsWith("0000000001.0"));
    await until("the old files have gone", 60_000, async () => folders.every(isShrunk) && (await spaceUse(client)).dropping_bytes === 0);
    t.diagnostic(`accepted after ${tookMs} ms; free: ${Math.round(before / MIB)} MiB, then ${Math.round((await leastFree()) / MIB)}`);
    await assert.rejects(async () => {
      while ((await backup.next()).done !== true);
    });
    assert.equal((await client.jobs.get("job-1")).removed, "expired");
    assert.match(await pawl(cluster, "job erase --label user=1 --thorough --now"), /^erased 1 job\nevery member has wiped/);
    assert.match(await pawl(cluster, "audit ls --json"), /cluster\.drop_bodies/);
    assert.equal(await pawl(cluster, "cluster expire"), "nothing is past its retention\n");
    const { token } = await client.tokens.add({ name: "team", grants: ["admin@team"] });
    const team = createClient({ servers: nodes.map(({ api }) => api), token: token ?? "" });
    t.after(() => team.close());
    await assert.rejects(freeSpace(team, { through: "today", dry_run: true }), { code: "forbidden" });
    await assert.rejects(expireOverdue(team, { dry_run: true }), { code: "forbidden" });
  });
}
