// What finished jobs cost on one node, at a tenth of the size and at the whole: disk, writes, backups, lookups, restarts and memory.

import { setTimeout as wait } from "node:timers/promises";
import { memoryOf } from "../cpu.ts";
import { figuresOf, known, progress, type Figure } from "../figure.ts";
import { MemoryWatch } from "../memorywatch.ts";
import { capacityErrors } from "./estimate.ts";
import { expireIdle, expireUnderLoad } from "./expiry.ts";
import { checkpointed, JOBS_PER_USER, runJobs, type Load } from "./jobs.ts";
import { joinFigures } from "./join.ts";
import { lookUpUsers } from "./reads.ts";
import type { Plan } from "./plan.ts";
import { PRELOAD_MS, within, type Rig, type Usage } from "./rig.ts";

const MIB = 2 ** 20;
const RETENTION_DAYS = 30;
/** The jobs between the two sizes aren't measured, so they come in bulk. */
const FILLING_JOBS_PER_REQUEST = 250;

/** The last tenth of the jobs is measured, because costs rise with what the node already has. */
type Tail = { readonly load: Load; readonly usage: Usage; readonly seconds: number; readonly highestMib: number };

type Size = {
  readonly figures: readonly Figure[];
  readonly writtenPerJob: number;
  readonly lookupMs: number;
  readonly restartMs: number;
  readonly restMib: number;
};

export async function finishedFigures(rig: Rig, plan: Plan): Promise<Figure[]> {
  const tenth = JOBS_PER_USER * Math.ceil(plan.jobs / 10 / JOBS_PER_USER);
  const first = await runTail(rig, plan, tenth);
  const small = await measure(rig, plan, first, tenth);
  await rig.skipDays(1);
  const second = await runTail(rig, plan, tenth);
  await rig.skipDays(1);
  await runJobs(rig, 7 * tenth, { jobsPerRequest: FILLING_JOBS_PER_REQUEST });
  const large = await measure(rig, plan, await runTail(rig, plan, tenth), 10 * tenth);
  const ratio = (name: "lookupMs" | "restartMs" | "restMib"): number => large[name] / small[name];
  const ratios = known([
    { figure: "one user's jobs, at ten times the size", value: ratio("lookupMs"), unit: "times", aim: "<= 2" },
    { figure: "restart, at ten times the size", value: ratio("restartMs"), unit: "times", aim: "<= 1.2" },
    { figure: "memory at rest, at ten times the size", value: ratio("restMib"), unit: "times", aim: "<= 1.2" },
  ]);
  const idle = await expireIdle(rig, plan, first.load, rig.keptBytes() / 10, RETENTION_DAYS - 1);
  const busy = await expireUnderLoad(rig, plan, second.load, large.writtenPerJob);
  return [...small.figures, ...large.figures, ...ratios, ...idle, ...busy, ...(await joinFigures(rig, 9 * tenth))];
}

async function runTail(rig: Rig, { settleMs }: Plan, count: number): Promise<Tail> {
  const [before, sinceMs, memory] = [rig.usage(), performance.now(), new MemoryWatch([rig.node])];
  const load = await runJobs(rig, count).catch((error: unknown) => {
    memory.stop();
    throw error;
  });
  const seconds = (performance.now() - sinceMs) / 1_000;
  if (settleMs > 0) await checkpointed(rig);
  await wait(settleMs + PRELOAD_MS);
  return { load, usage: rig.usageSince(before), seconds, highestMib: memory.stop().ownMib };
}

async function measure(rig: Rig, plan: Plan, { load, usage, seconds, highestMib }: Tail, jobs: number): Promise<Size> {
  const [keptBytes, diskMib, perSecond] = [rig.keptBytes(), rig.diskBytes() / MIB, load.count / seconds];
  const writtenPerJob = usage.writtenBytes / load.count;
  const errors = capacityErrors(plan.build, { jobs, perSecond }, { diskMib, memoryMib: highestMib });
  const backupBytes = await backupWithoutBodies(rig);
  const lookup = await lookUpUsers(rig, load, "jobs");
  if (plan.settleMs > 0) await rig.restart();
  const restartMs = rig.usage().cpuMs;
  const restMib = await memoryAtRest(rig, plan);
  const figures = known([
    { figure: "jobs finished", value: perSecond, unit: "/s" },
    { figure: "processor time per job", value: (1_000 * usage.cpuMs) / load.count, unit: "us" },
    { figure: "disk", value: diskMib, unit: "MiB" },
    { figure: "disk per job, without the log", value: keptBytes / jobs, unit: "bytes", aim: "<= 1,356" },
    { figure: "written per job", value: writtenPerJob, unit: "bytes", aim: "<= 6,000" },
    { figure: "LevelDB lookups per new job", value: usage.gets / load.count, unit: "lookups" },
    { figure: "backup without bodies, per job", value: backupBytes / jobs, unit: "bytes", aim: "<= 85" },
    { figure: "one user's jobs", value: lookup.requests, unit: "requests", aim: "<= 1" },
    { figure: "one user's jobs, processor time", value: lookup.cpuMs, unit: "ms" },
    { figure: "restart, processor time", value: restartMs, unit: "ms" },
    { figure: "own memory under load", value: highestMib, unit: "MiB" },
    { figure: "own memory at rest", value: restMib, unit: "MiB" },
    { figure: "error of the disk estimate", value: errors.disk, unit: "%", aim: "<= 25" },
    { figure: "error of the memory estimate", value: errors.memory, unit: "%", aim: "<= 25" },
  ]);
  const named = figuresOf(`${jobs.toLocaleString("en")} jobs`, figures);
  progress(named);
  return { figures: named, writtenPerJob, lookupMs: lookup.cpuMs, restartMs, restMib };
}

/** A build that can't leave bodies out refuses the parameter, and is measured by its whole backup. */
async function backupWithoutBodies(rig: Rig): Promise<number> {
  const asked = await rig.request("/cluster/backup?bodies=false");
  const { ok, status, body } = asked.status === 400 ? await rig.request("/cluster/backup") : asked;
  if (!ok || body === null) throw new Error(`the backup was refused with ${status}`);
  let bytes = 0;
  for await (const chunk of body) bytes += (chunk as Uint8Array).length;
  return bytes;
}

/** After a start, a node verifies its files and reads the ids of finished jobs. It is at rest once that is over. */
async function memoryAtRest(rig: Rig, { patienceMs, settleMs }: Plan): Promise<number> {
  let readBytes = -1;
  const isResting = async (): Promise<boolean> => {
    const before = readBytes;
    readBytes = rig.databaseReads().bytes;
    return readBytes === before && (await rig.metric("pawl_scrub_rounds")) > 0;
  };
  if (settleMs > 0) await within(patienceMs, isResting, settleMs);
  await wait(3 * settleMs);
  const memory = memoryOf(rig.node.pid);
  return memory === undefined ? Number.NaN : memory.anonymousMib + memory.sharedMib;
}
