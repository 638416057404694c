// Compares what the same work costs among a tenth of the finished jobs and among all of them, on one data set.

import { join, resolve } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { memoryOf } from "../cpu.ts";
import { figuresOf, known, progress, say, type BenchOptions, type Figure, type Scale } from "../figure.ts";
import { expired } from "./expiry.ts";
import { checkpointed, runJobs, type Load } from "./jobs.ts";
import { erasureFigures, replacementFigures, restoreFigures } from "./operations.ts";
import { countJobs, lookUpUsers, newestJobsMs } from "./reads.ts";
import { Rig } from "./rig.ts";

const MIB = 2 ** 20;
const RETENTION_DAYS = 30;
const SAMPLE_MS = 250;
/** With only a few, one step of background work would outweigh them. */
const COUNTS = 1_000;
const COUNTS_CPU_MS = 3_000;
const FILLING = { jobsPerRequest: 250, payloadBytes: 0, hasTimeIds: true } as const;

/** `batch` jobs are measured at each size, while as many expire. */
type Sizes = { readonly jobs: number; readonly batch: number; readonly settleMs: number };

const costs = {
  cpuUs: { figure: "processor time per new job", unit: "us", aim: "<= 1.5" },
  writtenBytes: { figure: "written per new job", unit: "bytes", aim: "<= 2" },
  restartMs: { figure: "restart, processor time", unit: "ms", aim: "<= 1.5" },
  jobsMs: { figure: "one label's jobs, processor time", unit: "ms", aim: "<= 2" },
  runsMs: { figure: "one label's runs, processor time", unit: "ms", aim: "<= 2" },
  countMs: { figure: "a namespace's count, processor time", unit: "ms", aim: "<= 2" },
  newestMs: { figure: "the newest 20, processor time", unit: "ms", aim: "<= 2" },
} as const;
const names = Object.keys(costs) as (keyof typeof costs)[];

type Measured = Readonly<Record<keyof typeof costs | "jobs" | "restMib" | "filterBytes" | "gets", number>> & { readonly load: Load };

export function benchGrowth(scale: Scale, { jobs = 10_000_000, ...options }: BenchOptions): Promise<Figure[]> {
  const build = resolve(options.build ?? join(import.meta.dirname, "..", ".."));
  const sizes = scale === "full" ? { jobs, batch: jobs / 50, settleMs: 5_000 } : { jobs: 1_000, batch: 20, settleMs: 0 };
  return Rig.with(build, (rig) => growthFigures(rig, sizes), options.data && resolve(options.data));
}

async function growthFigures(rig: Rig, sizes: Sizes): Promise<Figure[]> {
  const fillDay = async (): Promise<Load> => {
    const load = await runJobs(rig, sizes.batch, FILLING);
    await settle(rig, sizes);
    await rig.skipDays(1);
    return load;
  };
  const [first, second] = [await rig.once("first-day", fillDay), await rig.once("second-day", fillDay)];
  const small = await rig.once("small", () => measure(rig, { ...sizes, jobs: sizes.jobs / 10 }, first, RETENTION_DAYS - 1));
  const large = await rig.once("large", () => measure(rig, sizes, second, 1));
  const furtherBytes = (Math.max(0, large.restMib - small.restMib) * MIB) / (large.jobs - small.jobs);
  const ratios = known([
    ...names.map((name) => ({ ...costs[name], value: large[name] / Math.max(small[name], Number.EPSILON), unit: "times" })),
    { figure: "memory at rest, per further job", value: furtherBytes, unit: "bytes", aim: "<= 3" },
  ]);
  const erasure = await rig.once("erasure", () => erasureFigures(rig, large.load));
  const restore = await rig.once("restore", () => restoreFigures(rig, large.load));
  const replacement = await rig.once("replacement", () => replacementFigures(rig, large.load));
  return [...figuresAt(small), ...figuresAt(large), ...figuresOf("at ten times the size", ratios), ...erasure, ...restore, ...replacement];
}

async function settle(rig: Rig, { settleMs }: Sizes): Promise<void> {
  if (settleMs > 0) await checkpointed(rig);
  await wait(settleMs);
}

/** Fills the node and restarts it. Then new jobs run while `day` expires, which takes skipping `days`. */
async function measure(rig: Rig, sizes: Sizes, day: Load, days: number): Promise<Measured> {
  const { jobs, batch, settleMs } = sizes;
  for (let count = await countJobs(rig.cluster, rig.node); count < jobs; say(`${count.toLocaleString("en")} finished jobs`)) {
    count += (await runJobs(rig, Math.min(batch, jobs - count), FILLING)).count;
  }
  await settle(rig, sizes);
  // The first start replays LevelDB's write-ahead file, whose size is a matter of chance.
  if (settleMs > 0) for (let starts = 0; starts < 2; starts++) await rig.restart();
  const restartMs = rig.usage().cpuMs;
  const restMib = await lowestMib(rig, 20 * settleMs);
  const filterBytes = (await rig.metric("pawl_id_filter_bytes")) / jobs;
  const before = rig.usage();
  await rig.skipDays(days);
  const load = await runJobs(rig, batch, { hasTimeIds: true });
  await expired(rig, sizes, day);
  const { cpuMs, writtenBytes, gets } = rig.usageSince(before);
  const perJob = { cpuUs: (1_000 * cpuMs) / batch, writtenBytes: writtenBytes / batch, gets: gets / batch };
  const [jobsMs, runsMs] = [(await lookUpUsers(rig, load, "jobs")).cpuMs, (await lookUpUsers(rig, load, "executions")).cpuMs];
  const reads = { jobsMs, runsMs, countMs: await countingMs(rig, jobs), newestMs: await newestJobsMs(rig) };
  const measured = { jobs, load, restartMs, restMib, filterBytes, ...perJob, ...reads };
  progress(figuresAt(measured));
  return measured;
}

/** The scrub keeps making garbage, so a single reading can be 80 MiB higher. */
async function lowestMib(rig: Rig, forMs: number): Promise<number> {
  let lowest = Number.POSITIVE_INFINITY;
  for (let waitedMs = 0; waitedMs <= forMs; waitedMs += SAMPLE_MS) {
    await wait(SAMPLE_MS);
    const memory = memoryOf(rig.node.pid);
    lowest = Math.min(lowest, memory === undefined ? Number.NaN : memory.anonymousMib + memory.sharedMib);
  }
  return lowest;
}

async function countingMs(rig: Rig, expected: number): Promise<number> {
  const before = rig.usage();
  let counts = 0;
  for (; counts < COUNTS && rig.usageSince(before).cpuMs < COUNTS_CPU_MS; counts++) {
    const count = await countJobs(rig.cluster, rig.node);
    if (count !== expected) throw new Error(`the node counts ${count} jobs instead of ${expected}`);
  }
  return rig.usageSince(before).cpuMs / counts;
}

function figuresAt(measured: Measured): Figure[] {
  const figures = known([
    ...names.map((name) => ({ figure: costs[name].figure, unit: costs[name].unit, value: measured[name] })),
    { figure: "LevelDB lookups per new job", value: measured.gets, unit: "lookups" },
    { figure: "own memory at rest", value: measured.restMib, unit: "MiB" },
    { figure: "filter of ids, per job", value: measured.filterBytes, unit: "bytes" },
  ]);
  return figuresOf(`${measured.jobs.toLocaleString("en")} jobs`, figures);
}
