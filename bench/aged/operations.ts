// What an operator's rare tasks cost on a node with many finished jobs: an erasure, a restore, and replacing the node under load.

import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { ask } from "../asking.ts";
import { BenchCluster, WORK, type BenchNode } from "../cluster.ts";
import { figuresOf, known, progress, type Figure } from "../figure.ts";
import { freePorts } from "../ports.ts";
import { scrape } from "../scrape.ts";
import { JOBS_PER_USER, submit, type Load } from "./jobs.ts";
import { PAYLOAD_BYTES } from "./plan.ts";
import { countJobs } from "./reads.ts";
import { PRELOAD_MS, until, type Rig } from "./rig.ts";

const MIB = 2 ** 20;
const NEW_MEMBER = "bench-2";
const JOBS_PER_SECOND = 500;
const JOBS_PER_REQUEST = 25;

const secondsSince = (sinceMs: number): number => (performance.now() - sinceMs) / 1_000;

function reported(of: string, figures: Figure[]): Figure[] {
  const named = figuresOf(of, known(figures));
  progress(named);
  return named;
}

export async function erasureFigures(rig: Rig, { users }: Load): Promise<Figure[]> {
  const { cluster, node } = rig;
  const [before, sinceMs] = [rig.usage(), performance.now()];
  const { erased } = await ask<{ erased: string[] }>(cluster, node, "/erasures", "POST", { label: `user=${users[0]}`, now: true });
  if (erased.length !== JOBS_PER_USER) throw new Error(`${erased.length} of ${JOBS_PER_USER} jobs were erased`);
  await until("the wipe", async () => (await ask<unknown[]>(cluster, node, "/erasures")).length === 0, PRELOAD_MS);
  const { cpuMs, writtenBytes } = rig.usageSince(before);
  return reported(`erasing ${JOBS_PER_USER} jobs`, [
    { figure: "until wiped", value: secondsSince(sinceMs), unit: "s" },
    { figure: "processor time", value: cpuMs / 1_000, unit: "s" },
    { figure: "written", value: writtenBytes / MIB, unit: "MiB" },
    { figure: "the node's data", value: rig.keptBytes() / MIB, unit: "MiB" },
  ]);
}

export async function restoreFigures({ cluster, node, env }: Rig, load: Load): Promise<Figure[]> {
  const [program = "", ...first] = cluster.program;
  const pawl = (...args: string[]): Promise<unknown> => promisify(execFile)(program, [...first, ...args], { env });
  const [file, expected, sinceMs] = [join(cluster.folder, "backup.pawl"), await contents(cluster, node, load), performance.now()];
  await pawl("backup", file, "--server", node.api, "--token-file", join(cluster.folder, "token"));
  const backupSeconds = secondsSince(sinceMs);
  const fills = async (dataDir: string): Promise<void> =>
    void (await pawl("restore", file, "--config", join(dirname(dataDir), "cluster.toml"), "--node-id", node.id, "--data-dir", dataDir));
  const restored = await BenchCluster.start({ nodes: 1, build: env["AGED_BUILD"] as string, env, fills });
  const restoreSeconds = secondsSince(sinceMs) - backupSeconds;
  const found = await contents(restored, restored.nodes[0] as BenchNode, load).finally(() => restored.stop());
  if (found !== expected) throw new Error("the restored node has other jobs");
  rmSync(file);
  return reported("a full backup", [
    { figure: "taken and verified", value: backupSeconds, unit: "s" },
    { figure: "restored and ready", value: restoreSeconds, unit: "s" },
  ]);
}

/** The count of jobs, and the payloads of a sample. */
async function contents(cluster: BenchCluster, node: BenchNode, { sample }: Load): Promise<string> {
  const jobs = await Promise.all(sample.map((id) => ask<{ payload: unknown }>(cluster, node, `/jobs/${id}`)));
  return JSON.stringify([await countJobs(cluster, node), jobs.map(({ payload }) => payload)]);
}

export async function replacementFigures(rig: Rig, load: Load): Promise<Figure[]> {
  const { cluster, node } = rig;
  const [peer, api] = (await freePorts(2)) as [number, number];
  const [jobsBefore, sinceMs, stop] = [await countJobs(cluster, node), performance.now(), new AbortController()];
  const sending = sendJobs(rig, stop.signal);
  await ask(cluster, node, "/cluster/members", "POST", { id: NEW_MEMBER, peer: `127.0.0.1:${peer}`, api: `http://127.0.0.1:${api}` });
  const member = await cluster.join(NEW_MEMBER, [peer, api], rig.env);
  const votes = async (): Promise<boolean> =>
    (await ask<{ members: { role: string }[] }>(cluster, node, "/cluster")).members.every(({ role }) => role !== "learner");
  await until("the new member to vote", votes, PRELOAD_MS);
  const voteSeconds = secondsSince(sinceMs);
  for (const name of ["pawl_bodies_missing", "pawl_history_missing"]) {
    await until(`${name} to be 0`, async () => (await scrape(cluster, member)).get(name) === 0, PRELOAD_MS);
  }
  const seconds = secondsSince(sinceMs);
  stop.abort();
  const sent = await sending;
  await until("the jobs to finish", async () => (await rig.metric("pawl_jobs")) === 0);
  const expected = await contents(cluster, node, load);
  await ask(cluster, node, `/cluster/members/${node.id}?force=true`, "DELETE");
  const count = await countJobs(cluster, member);
  if (count !== jobsBefore + sent) throw new Error(`the new member has ${count} jobs instead of ${jobsBefore + sent}`);
  if ((await contents(cluster, member, load)) !== expected) throw new Error("the new member has other jobs");
  return reported("replacing the member under load", [
    { figure: "until the new one votes", value: voteSeconds, unit: "s" },
    { figure: "until it has all bodies and history", value: seconds, unit: "s" },
    { figure: "jobs accepted meanwhile", value: sent / seconds, unit: "/s" },
  ]);
}

/** Submits jobs at a steady rate, and returns how many. */
async function sendJobs(rig: Rig, signal: AbortSignal): Promise<number> {
  const line = (): string => {
    const payload = { data: randomBytes((PAYLOAD_BYTES * 3) / 4).toString("base64") };
    return `${JSON.stringify({ job_id: `default:${WORK}:${randomUUID()}`, job_type: WORK, payload })}\n`;
  };
  let sent = 0;
  for (const sinceMs = performance.now(); !signal.aborted; sent += JOBS_PER_REQUEST) {
    await wait(Math.max(0, 1_000 * (sent / JOBS_PER_SECOND - secondsSince(sinceMs))));
    await submit(rig, Array.from({ length: JOBS_PER_REQUEST }, line).join(""));
  }
  return sent;
}
