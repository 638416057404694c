// Measures one node on a small machine: its memory with many schedules, its start after a power cut, and what it writes to the disk.

import { setTimeout as wait } from "node:timers/promises";
import { type BenchOptions, type Figure, figuresOf, known, progress, type Scale } from "./figure.ts";
import { Lines } from "./mix.ts";
import { growth, parseMetrics, percentiles, type Scrape } from "./scrape.ts";
import { SmallMachine } from "./smallmachine.ts";
import { API, executable, request, startNode, submit } from "./smallnode.ts";

const MEMORY_MIB = 256;
const BATCH_JOBS = 5_000;
const SAMPLE_MS = 5_000;
const DAY_MS = 86_400_000;
const SECTOR_BYTES = 512;
const COMPLETED = 'pawl_executions_total{status="completed"}';

type Plan = { readonly jobs: number; readonly ticks: number; readonly windowMs: number };
type Memory = { readonly ownMib: number; readonly availableMib: number };

async function onSmallMachine(measure: (machine: SmallMachine) => Promise<Figure[]>): Promise<Figure[]> {
  const machine = new SmallMachine(executable);
  try {
    await machine.boot(MEMORY_MIB);
    return await measure(machine);
  } finally {
    await machine.remove();
  }
}

export function benchEdge(scale: Scale, { jobs = 100_000, rate = 20, minutes = 2 }: BenchOptions): Promise<Figure[]> {
  const plan: Plan = scale === "full" ? { jobs, ticks: rate, windowMs: minutes * 60_000 } : { jobs: 500, ticks: 5, windowMs: 1_000 };
  return onSmallMachine(async (machine) => {
    const figures: Figure[] = [];
    for (const phase of [startEmpty, load, fire, restart]) {
      const own = await phase(machine, plan);
      progress(own);
      figures.push(...own);
    }
    return figures;
  });
}

async function startEmpty(machine: SmallMachine, { windowMs }: Plan): Promise<Figure[]> {
  const readyMs = await startNode(machine);
  await wait(windowMs / 4);
  return known([
    { figure: "first start, until it is ready", value: readyMs, unit: "ms" },
    { figure: "own memory while empty and idle", value: (await memoryOf(machine)).ownMib, unit: "MiB" },
    { figure: "data directory while empty", value: await dataMib(machine), unit: "MiB" },
  ]);
}

async function load(machine: SmallMachine, { jobs }: Plan): Promise<Figure[]> {
  const [atMs, sinceMs] = [Date.now(), performance.now()];
  let ownMib = 0;
  for (let from = 0; from < jobs; from += BATCH_JOBS) {
    await submit(machine, new Lines().make("mix", from, Math.min(jobs, from + BATCH_JOBS), atMs));
    ownMib = Math.max(ownMib, (await memoryOf(machine)).ownMib);
  }
  return known([
    { figure: "schedules", value: jobs, unit: "jobs" },
    { figure: "loaded", value: (1_000 * jobs) / (performance.now() - sinceMs), unit: "jobs/s" },
    { figure: "own memory while loading, highest", value: ownMib, unit: "MiB", aim: "<= 200" },
  ]);
}

async function fire(machine: SmallMachine, { ticks, windowMs }: Plan): Promise<Figure[]> {
  await submit(machine, new Lines().make("ticks", 0, ticks, Date.now()));
  await wait(windowMs / 8);
  const before = await metricsOf(machine);
  const sinceMs = performance.now();
  const samples: Memory[] = [];
  while (performance.now() - sinceMs < windowMs) {
    await wait(Math.min(SAMPLE_MS, windowMs));
    samples.push(await memoryOf(machine));
  }
  const after = await metricsOf(machine);
  const perSecond = (1_000 * growth(before, after, COMPLETED)) / (performance.now() - sinceMs);
  const lateness = percentiles([{ before, after }], "pawl_start_lateness_seconds");
  await runCommand(machine);
  return known([
    { figure: "own memory while they fire, highest", value: Math.max(...samples.map((each) => each.ownMib)), unit: "MiB", aim: "<= 200" },
    { figure: "available memory of the machine, lowest", value: Math.min(...samples.map((each) => each.availableMib)), unit: "MiB" },
    { figure: "started", value: perSecond, unit: "/s" },
    { figure: "lateness p50", value: 1_000 * lateness.at(0.5), unit: "ms" },
    { figure: "lateness p99", value: 1_000 * lateness.at(0.99), unit: "ms", aim: "<= 100" },
    { figure: "data directory with the schedules", value: await dataMib(machine), unit: "MiB" },
  ]);
}

/** Fails unless the node can still start a process. */
async function runCommand(machine: SmallMachine): Promise<void> {
  const job = { job_type: "shell", schedule_time: new Date().toISOString(), payload: { command: "touch /run/forked" } };
  await submit(machine, JSON.stringify(job));
  await machine.run("timeout 120 sh -c 'until [ -e /run/forked ]; do sleep 1; done'");
}

async function restart(machine: SmallMachine, { jobs, ticks, windowMs }: Plan): Promise<Figure[]> {
  await machine.cutPower();
  await machine.boot(MEMORY_MIB);
  const readyMs = await startNode(machine);
  await wait(windowMs / 8);
  // Up to 1% of the jobs may be gone. One job in ten is a one-off job that is due within a day, so a few jobs have finished by now.
  const remaining = (await metricsOf(machine)).get("pawl_jobs") ?? 0;
  if (remaining < 0.99 * (jobs + ticks)) throw new Error(`${remaining} of ${jobs + ticks} schedules were there after the power cut`);
  return known([
    { figure: "start after a power cut, until it is ready", value: readyMs, unit: "ms", aim: "<= 10000" },
    { figure: "own memory after that start", value: (await memoryOf(machine)).ownMib, unit: "MiB", aim: "<= 200" },
  ]);
}

/** An idle node writes once an hour, so a shorter window misjudges it. */
export function benchWear(scale: Scale, { minutes = 60 }: BenchOptions): Promise<Figure[]> {
  // Linux keeps unsynced writes in memory for half a minute, and a new node has a checkpoint to write.
  const [settleMs, windowMs] = scale === "full" ? [150_000, minutes * 60_000] : [0, 500];
  return onSmallMachine(async (machine) => {
    await startNode(machine);
    await wait(settleMs);
    const idle = await wearOf(machine, windowMs);
    const job = { job_type: "http", schedule: { every: "PT1M" }, payload: { url: `${API}/livez`, method: "GET" } };
    await submit(machine, JSON.stringify(job));
    await wait(settleMs);
    return [...figuresOf("an idle node", idle), ...figuresOf("one HTTP job a minute", await wearOf(machine, windowMs))];
  });
}

/** What reaches the block device, including the file system's journal, scaled to a day. */
async function wearOf(machine: SmallMachine, windowMs: number): Promise<Figure[]> {
  const read = async (): Promise<{ readonly sectors: number; readonly flushes: number }> => {
    const fields = (await machine.run("cat /sys/block/ubda/stat")).trim().split(/\s+/);
    return { sectors: Number(fields[6]), flushes: Number(fields[15]) };
  };
  const metrics = await metricsOf(machine);
  const before = await read();
  await wait(windowMs);
  const after = await read();
  const windows = DAY_MS / windowMs;
  return known([
    { figure: "completed while measuring", value: growth(metrics, await metricsOf(machine), COMPLETED), unit: "runs" },
    { figure: "written", value: ((after.sectors - before.sectors) * SECTOR_BYTES * windows) / 1e6, unit: "MB a day" },
    { figure: "cache flushes", value: (after.flushes - before.flushes) * windows, unit: "a day" },
  ]);
}

async function metricsOf(machine: SmallMachine): Promise<Scrape> {
  return parseMetrics(await request(machine, "/metrics"));
}

async function memoryOf(machine: SmallMachine): Promise<Memory> {
  const text = await machine.run("read -r pid < /run/pid; exec cat /proc/$pid/status /proc/meminfo");
  const mib = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)?.[1]) / 1_024;
  return { ownMib: mib("RssAnon") + mib("RssShmem"), availableMib: mib("MemAvailable") };
}

async function dataMib(machine: SmallMachine): Promise<number> {
  // A file can vanish while du counts.
  return Number.parseInt(await machine.run("du -sk data 2> /dev/null || true"), 10) / 1_024;
}
