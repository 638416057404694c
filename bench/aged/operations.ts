// What rare tasks cost on a node with many finished jobs: a scrub, an erasure, backups, a restore, and adding a member under load.

import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { BACKUP_JOB } from "../../src/definition/backup-job.ts";
import { ask } from "../asking.ts";
import { WORK, type BenchNode } from "../cluster.ts";
import { ranOf } from "../cpu.ts";
import { bytesIn } from "../diskbytes.ts";
import { known, progress, type Figure } from "../figure.ts";
import { freePorts } from "../ports.ts";
import { scrape } from "../scrape.ts";
import { finished, JOBS_PER_USER, runJobs, submit } from "./jobs.ts";
import { checkLedger, checkRuns, contentsOf, type Ledger } from "./ledger.ts";
import { PAYLOAD_BYTES } from "./plan.ts";
import { PRELOAD_MS, until, type Rig } from "./rig.ts";

const MIB = 2 ** 20;
const NEW_MEMBER = "bench-2";
const JOBS_PER_SECOND = 100;
const JOBS_PER_REQUEST = 50;
const COPY_MAX_HOURS = 12;
const TRIES_MAX = 60;
const TICK_MS = 10;

const secondsSince = (sinceMs: number): number => (performance.now() - sinceMs) / 1_000;

/** A busy machine can fail a read, which mustn't cost an hour's step. */
async function retried<T>(read: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await read();
    } catch (error) {
      if (tries === TRIES_MAX) throw error;
      await wait(PRELOAD_MS);
    }
  }
}

export function timesOf(what: string, cpuMs: number, sinceMs: number): Figure[] {
  return known([
    { figure: `${what}, processor time`, value: cpuMs / 1_000, unit: "s" },
    { figure: `${what}, wall time`, value: secondsSince(sinceMs), unit: "s" },
  ]);
}

/** Damaged rows stop the node, but damaged files are only counted. */
export async function scrubFigures(rig: Rig): Promise<Figure[]> {
  const [before, sinceMs] = [rig.usage(), performance.now()];
  await until("the scrub", async () => (await rig.metric("pawl_scrub_rounds")) > 0, PRELOAD_MS);
  if ((await rig.metric("pawl_damaged_files")) > 0 || !(await hasEverything(rig, rig.node))) throw new Error("the scrub found damage");
  return timesOf("a scrub without pauses", rig.usageSince(before).cpuMs, sinceMs);
}

async function hasEverything({ cluster }: Rig, node: BenchNode): Promise<boolean> {
  const metrics = await scrape(cluster, node);
  return metrics.get("pawl_bodies_missing") === 0 && metrics.get("pawl_history_missing") === 0;
}

export async function erasureFigures(rig: Rig, ledger: Ledger): Promise<Figure[]> {
  const { cluster, node } = rig;
  const [before, sinceMs] = [rig.usage(), performance.now()];
  const label = `user=${contentsOf(ledger, ledger.jobs / 2).labels.user}`;
  const { erased } = await ask<{ erased: string[] }>(cluster, node, "/erasures", "POST", { label, now: true });
  if (erased.length !== JOBS_PER_USER) throw new Error(`${erased.length} of ${JOBS_PER_USER} jobs were erased`);
  await until("the wipe", async () => (await ask<unknown[]>(cluster, node, "/erasures")).length === 0, PRELOAD_MS);
  const [{ cpuMs, writtenBytes }, what] = [rig.usageSince(before), `erasing ${JOBS_PER_USER} jobs`];
  return known([...timesOf(what, cpuMs, sinceMs), { figure: `${what}, written`, value: writtenBytes / MIB, unit: "MiB" }]);
}

export function newJobsBetweenBackups({ jobs }: Ledger): number {
  return jobs / 100;
}

export async function backupFigures(rig: Rig, ledger: Ledger, to: string): Promise<Figure[]> {
  const schedule = { to, schedule: { cron: "0 0 1 7 *" }, keep: 2, incremental: true, timeout: `PT${COPY_MAX_HOURS}H` };
  await ask(rig.cluster, rig.node, "/cluster/backup/schedule", "PUT", schedule);
  const first = await backUp(rig, "first backup", to);
  progress(first);
  const likeOldJobs = { jobsPerRequest: 250, payloadBytes: 0, hasTimeIds: true, schedules: await rig.metric("pawl_jobs") };
  const { count } = await runJobs(rig, newJobsBetweenBackups(ledger), likeOldJobs);
  const second = await backUp(rig, "second backup", to);
  await checkLedger(rig, ledger, ledger.jobs + count);
  return [...first, ...second];
}

async function backUp(rig: Rig, what: string, to: string): Promise<Figure[]> {
  const { cluster, node } = rig;
  const [bytesBefore, before, sinceMs] = [bytesIn(to), rig.usage(), performance.now()];
  const { execution_id: id } = await ask<{ execution_id: string }>(cluster, node, `/jobs/${BACKUP_JOB}/trigger`, "POST", {});
  const isDone = async (): Promise<boolean> => {
    const run = await retried(() => ask<{ status: string; error?: string; warning?: string }>(cluster, node, `/executions/${id}`));
    const isWell = ["queued", "running", "completed"].includes(run.status) && !run.error && !run.warning;
    if (!isWell) throw new Error(`the ${what} went wrong: ${JSON.stringify(run)}`);
    return run.status === "completed";
  };
  await until(`the ${what}`, isDone, PRELOAD_MS, COPY_MAX_HOURS);
  const times = timesOf(what, rig.usageSince(before).cpuMs, sinceMs);
  return known([...times, { figure: `${what}, uploaded`, value: (bytesIn(to) - bytesBefore) / MIB, unit: "MiB" }]);
}

/** Restores the latest backup in a folder, and returns the command's processor time. */
export async function restore(from: string, dataDir: string, env: Rig["env"]): Promise<number> {
  const [pawl, beforeMs] = [join(env["AGED_BUILD"] as string, "bin", "pawl"), endedChildrenMs()];
  const flags = ["--config", join(dirname(dataDir), "cluster.toml"), "--node-id", "bench-1", "--data-dir", dataDir];
  const options = { env: { ...env, TMPDIR: tmpdir() }, timeout: COPY_MAX_HOURS * 3_600_000 };
  const { stderr } = await promisify(execFile)(process.execPath, [pawl, "restore", "--running", join(from, "latest"), ...flags], options);
  if (stderr.includes("warning: rows")) throw new Error(stderr);
  return endedChildrenMs() - beforeMs;
}

function endedChildrenMs(): number {
  const stat = process.platform === "linux" ? readFileSync("/proc/self/stat", "utf8") : "";
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return TICK_MS * (Number(fields[13]) + Number(fields[14]));
}

export async function memberFigures(rig: Rig, ledger: Ledger): Promise<Figure[]> {
  const [sinceMs, stop] = [performance.now(), new AbortController()];
  const [sent, { member, figures }] = await Promise.all([sendJobs(rig, stop.signal), addMember(rig).finally(() => stop.abort())]);
  const perSecond = sent / secondsSince(sinceMs);
  await finished(rig);
  // Once it is alone, the new member can answer only from its own copy.
  await ask(rig.cluster, rig.node, `/cluster/members/${rig.node.id}?force=true`, "DELETE");
  await checkLedger(rig, ledger, ledger.jobs + sent, member);
  await checkRuns(rig, ledger, member);
  return known([...figures, { figure: "jobs accepted during the join", value: perSecond, unit: "/s" }]);
}

/** The processor time is that of both members. */
async function addMember(rig: Rig): Promise<{ readonly member: BenchNode; readonly figures: Figure[] }> {
  const { cluster, node } = rig;
  const [peer, api] = (await freePorts(2)) as [number, number];
  const [before, sinceMs] = [rig.usage(), performance.now()];
  await ask(cluster, node, "/cluster/members", "POST", { id: NEW_MEMBER, peer: `127.0.0.1:${peer}`, api: `http://127.0.0.1:${api}` });
  const member = await cluster.join(NEW_MEMBER, [peer, api], rig.env);
  const timesUntil = async (what: string, holds: () => Promise<boolean>): Promise<Figure[]> => {
    await until(`the new member, until ${what}`, () => retried(holds), PRELOAD_MS, COPY_MAX_HOURS);
    return timesOf(`join until ${what}`, rig.usageSince(before).cpuMs + 1_000 * ranOf(member.pid), sinceMs);
  };
  const votes = async (): Promise<boolean> =>
    (await ask<{ members: { role: string }[] }>(cluster, node, "/cluster")).members.every(({ role }) => role !== "learner");
  const voting = await timesUntil("it votes", votes);
  progress(voting);
  return { member, figures: [...voting, ...(await timesUntil("it has everything", () => hasEverything(rig, member)))] };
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
