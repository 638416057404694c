// What everyday work costs among many finished jobs: new jobs while a day expires, reads, and a restart after a kill.

import { memoryOf } from "../cpu.ts";
import { known, quantile, type Figure } from "../figure.ts";
import { expired } from "./expiry.ts";
import { runJobs, type Load } from "./jobs.ts";
import { checkLedger, checkRuns, drawnNumber, idOf, type Ledger } from "./ledger.ts";
import { countJobs, lookUpUsers, newestJobsMs } from "./reads.ts";
import type { Rig } from "./rig.ts";

const RETENTION_DAYS = 30;
const RESTARTS = 5;
/** With only a few, one step of background work would outweigh them. */
const COUNTS = 1_000;
const COUNTS_CPU_MS = 3_000;

export async function everydayFigures(rig: Rig, ledger: Ledger, settleMs: number): Promise<Figure[]> {
  if ((await rig.metric("pawl_id_filter_complete")) !== 1) throw new Error("the filter of ids is incomplete");
  const filterBytes = (await rig.metric("pawl_id_filter_bytes")) / ledger.jobs;
  const { load, figures } = await runNewJobs(rig, ledger, settleMs);
  const reads = known([
    { figure: "one label's jobs, processor time", value: (await lookUpUsers(rig, load, "jobs")).cpuMs, unit: "ms" },
    { figure: "one label's runs, processor time", value: (await lookUpUsers(rig, load, "executions")).cpuMs, unit: "ms" },
    { figure: "a namespace's count, processor time", value: await countingMs(rig, Math.min(COUNTS, ledger.early)), unit: "ms" },
    { figure: "the newest 20, processor time", value: await newestJobsMs(rig), unit: "ms" },
    { figure: "filter of ids, per job", value: filterBytes, unit: "bytes" },
  ]);
  const restarts = await restartFigures(rig, settleMs > 0 ? RESTARTS : 1);
  await checkLedger(rig, ledger, ledger.jobs);
  await checkRuns(rig, ledger, rig.node);
  return [...figures, ...reads, ...restarts];
}

/** The node must have no filter of ids, and build none. */
export async function unfilteredFigures(rig: Rig, ledger: Ledger, settleMs: number): Promise<Figure[]> {
  const { figures } = await runNewJobs(rig, ledger, settleMs);
  if ((await rig.metric("pawl_id_filter_bytes")) > 0) throw new Error("the node has built a filter of ids");
  return figures;
}

/** Runs as many new jobs as expire meanwhile. */
async function runNewJobs(rig: Rig, ledger: Ledger, settleMs: number): Promise<{ readonly load: Load; readonly figures: Figure[] }> {
  const { early, jobs } = ledger;
  const before = rig.usage();
  await rig.skipDays(RETENTION_DAYS);
  const sinceMs = performance.now();
  const load = await runJobs(rig, early, { hasTimeIds: true, oldIdOf: (draw) => idOf(ledger, drawnNumber(ledger, draw)) });
  const tookMs = performance.now() - sinceMs;
  await expired(rig, { settleMs }, { sample: [0, early - 2, early - 1].map((number) => idOf(ledger, number)) });
  const { cpuMs, writtenBytes, gets } = rig.usageSince(before);
  await checkLedger(rig, ledger, jobs);
  const figures = known([
    { figure: "processor time per new job", value: (1_000 * cpuMs) / early, unit: "us" },
    { figure: "wall time per new job", value: (1_000 * tookMs) / early, unit: "us" },
    { figure: "written per new job", value: writtenBytes / early, unit: "bytes" },
    { figure: "LevelDB lookups per new job", value: gets / early, unit: "lookups" },
  ]);
  return { load, figures };
}

async function countingMs(rig: Rig, countsMax: number): Promise<number> {
  const before = rig.usage();
  let counts = 0;
  for (; counts < countsMax && rig.usageSince(before).cpuMs < COUNTS_CPU_MS; counts++) await countJobs(rig.cluster, rig.node);
  return rig.usageSince(before).cpuMs / counts;
}

/** The first start also replays LevelDB's write-ahead file, whose size is a matter of chance. */
async function restartFigures(rig: Rig, restarts: number): Promise<Figure[]> {
  const [cpuMs, wallMs]: [number[], number[]] = [[], []];
  while (cpuMs.length < restarts) {
    await rig.restart();
    cpuMs.push(rig.usage().cpuMs);
    wallMs.push(rig.node.readyMs);
  }
  const memory = memoryOf(rig.node.pid);
  return known([
    { figure: "first restart, processor time", value: cpuMs[0], unit: "ms" },
    { figure: "first restart, wall time", value: wallMs[0], unit: "ms" },
    { figure: "restart, processor time", value: quantile(cpuMs, 0.5), unit: "ms" },
    { figure: "restart, wall time", value: quantile(wallMs, 0.5), unit: "ms" },
    { figure: "own memory after a restart", value: memory && memory.anonymousMib + memory.sharedMib, unit: "MiB" },
  ]);
}
