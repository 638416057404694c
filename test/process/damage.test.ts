// Damages the files of bodies and history on real nodes, and compares every job, run and body afterward (H48).

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import { createClient } from "../../src/client/index.ts";
import { writeStandstill } from "../../src/config/standstill.ts";
import { listed } from "../support/listed.ts";
import { gauge, layOut, ran, TOKEN, until, type RealCluster, type RealNode } from "../support/processes.ts";

const WITHIN_MS = 90_000;
const JOBS = 60;

type Harm = (path: string) => void;
type Past = { readonly jobs: readonly { readonly job_id: string; readonly removed?: unknown }[]; readonly runs: readonly unknown[] };

const cut: Harm = (path) => truncateSync(path, statSync(path).size - 10);

function flipAt(share: number): Harm {
  return (path) => {
    const bytes = readFileSync(path);
    bytes[Math.floor(share * bytes.length)]! ^= 4;
    writeFileSync(path, bytes, { flag: "r+" });
  };
}

/** Harms the largest file of each kind. */
function damage({ dataDir }: RealNode, harm: Harm): void {
  for (const folder of ["bodies", "history/0"]) {
    const paths = readdirSync(join(dataDir, folder)).flatMap((name) => (name.endsWith(".removed") ? [] : join(dataDir, folder, name)));
    harm(paths.sort((a, b) => statSync(b).size - statSync(a).size)[0] as string);
  }
}

async function pawl({ nodes, folder }: RealCluster, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await ran(["--server", nodes[0]?.api ?? "", "--token-file", join(folder, "admin.token"), ...args], WITHIN_MS);
  return stdout + stderr;
}

async function restart(nodes: readonly RealNode[], meanwhile = (): void => undefined): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill("SIGTERM")));
  meanwhile();
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
}

/** A backup takes a checkpoint, so each round ends a block of the history on every member. */
async function finishJobs(cluster: RealCluster, rounds: number): Promise<void> {
  const { client, nodes } = cluster;
  await restart(nodes);
  for (let round = 0; round < rounds; round++) {
    const batch = Array.from({ length: JOBS }, (_, at) => ({
      job_id: `job-${round}-${at}`,
      job_type: "noop",
      schedule_time: new Date().toISOString(),
      payload: { data: randomBytes(500).toString("hex") },
    }));
    for await (const { errors } of client.jobs.import(batch)) assert.deepEqual(errors, []);
    for (const node of nodes) {
      await until("the jobs have finished", WITHIN_MS, async () => (await gauge(node, "pawl_finished_jobs")) === (round + 1) * JOBS);
      await until("they are in the files", WITHIN_MS, async () => {
        await (await fetch(`${node.api}/api/v1/cluster/backup`, { headers: { authorization: `Bearer ${TOKEN}` } })).arrayBuffer();
        return (await gauge(node, "pawl_bodies_bytes")) > (round + 1) * JOBS * 500;
      });
    }
  }
}

/** Asks only this node, until it refuses nothing. */
async function pastOf({ api, id }: RealNode): Promise<Past> {
  const client = createClient({ servers: [api], token: TOKEN });
  const read = async (): Promise<Past> => {
    const jobs = [];
    for (const { job_id: jobId } of await listed(client.jobs)) jobs.push(await client.jobs.get(jobId));
    return { jobs, runs: await listed(client.executions) };
  };
  return until(`${id} answers`, WITHIN_MS, () => read().catch(ignoreErrors("history_incomplete"))).finally(() => client.close());
}

test("three members repair flipped bits, cut files and deleted files from each other", async (t) => {
  const cluster = await layOut(t, ["a", "b", "c"]);
  const { nodes } = cluster;
  const [a, b, c] = nodes as [RealNode, RealNode, RealNode];
  await finishJobs(cluster, 5);
  const before = await pastOf(a);
  assert.ok(before.runs.length === 5 * JOBS && JSON.stringify(before.jobs).length > 5 * JOBS * 1_000);
  await restart(nodes, () => {
    damage(a, flipAt(0.05));
    damage(b, flipAt(0.5));
    damage(c, cut);
  });
  for (const node of nodes) {
    assert.deepEqual(await pastOf(node), before);
    await until("both files were found", WITHIN_MS, async () => (await gauge(node, "pawl_damaged_files")) === 2);
  }
  await restart([b], () => damage(b, rmSync));
  assert.deepEqual(await pastOf(b), before);
});

test("a single node loses only what was damaged, and says what, even if an earlier release stopped for it", async (t) => {
  const cluster = await layOut(t, ["a"]);
  const { nodes, client } = cluster;
  const [node] = nodes as [RealNode];
  await finishJobs(cluster, 3);
  const before = await pastOf(node);
  await restart(nodes, () => {
    damage(node, flipAt(0.5));
    writeStandstill(node.dataDir, {
      atMs: 1,
      by: "damage",
      reason: "bodies: what begins at byte 0 of bodies/0000000001.0 fails its checksum",
    });
  });
  assert.equal(existsSync(join(node.dataDir, "quarantined.json")), false);
  const { lost, lost_runs: runs = 0 } = await until("the loss is known", WITHIN_MS, async () => {
    const holders = await client.cluster.bodies();
    return holders.lost !== null && holders.lost_runs !== undefined && holders;
  });
  assert.ok(lost !== null && lost.jobs <= 16 && runs <= JOBS);
  assert.match(await pawl(cluster, "cluster", "status"), /no member has the payloads[^]*no member has the history/);
  assert.match(await pawl(cluster, "cluster", "bodies"), /a lacks the bodies of \d+ job[^]*no member has the bodies of .*restore a backup/);
  await assert.rejects(listed(client.jobs), { code: "history_incomplete", message: /^no member has .*--give-up/ });
  assert.match(await pawl(cluster, "backup", join(cluster.folder, "backup")), /no member has the bodies .*--without-bodies/);
  assert.match(await pawl(cluster, "cluster", "bodies", "--give-up"), /gave up the bodies of \d+ job.*\ngave up the history of/);
  assert.match(JSON.stringify(await listed(client.audit)), new RegExp(`${lost.jobs} jobs, ${runs} runs`));
  const after = await pastOf(node);
  const gone = after.jobs.filter(({ removed }) => removed === "lost").map(({ job_id: id }) => id);
  const logged = /finished jobs?: ([\w -]+)/.exec(`${node.process?.stdout}${node.process?.stderr}`)?.[1]?.split(" ");
  assert.doesNotMatch(`${node.process?.stdout}${node.process?.stderr}`, /complete again/);
  assert.deepEqual([gone.length, gone.sort()], [lost.jobs, logged?.sort()]);
  const payloads = ({ jobs }: Past): unknown[] =>
    jobs.flatMap((job) => (gone.includes(job.job_id) ? [] : ["payload" in job && job.payload]));
  assert.deepEqual(payloads(after), payloads(before));
  assert.equal(after.runs.length, before.runs.length - runs);
  assert.ok(after.runs.filter((run) => !before.runs.some((each) => isDeepStrictEqual(each, run))).length <= lost.jobs);
});
