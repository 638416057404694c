// Compares what the same work costs among a fifth of the finished jobs and among all of them. bench/measured/results.md has the method.

import { existsSync, globSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { limits } from "../../src/limits.ts";
import { bytesIn } from "../diskbytes.ts";
import { figuresOf, known, say, type BenchOptions, type Figure, type Scale } from "../figure.ts";
import { refuse } from "../taskarguments.ts";
import { everydayFigures, unfilteredFigures } from "./everyday.ts";
import { fill, finishUpkeep } from "./fill.ts";
import { copyData, GrowthFolder, remove } from "./folder.ts";
import { checkpointed, finished, submit } from "./jobs.ts";
import { checkLedger, requestOf, timeOf, type Ledger } from "./ledger.ts";
import { backupFigures, erasureFigures, memberFigures, newJobsBetweenBackups, restore, scrubFigures, timesOf } from "./operations.ts";
import { Rig, type RigOptions } from "./rig.ts";
import { comparison, GROWTH, prediction } from "./scaling.ts";

const MIB = 2 ** 20;
const MILLION = 1_000_000;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const BLOCK_BYTES = 512;
const FREE_MIN_BYTES = 8e9;
const JOBS_PER_EARLY_JOB = 250;
/** The early day has whole users. */
const JOBS_MIN = 5_000;
const HURRIED = { checkpointMaxMs: 200, stateUpkeepMs: 200 };

/** With a `settleMs` of 0, nothing waits for background work, and the run ends after the smaller size. */
type Run = { readonly folder: GrowthFolder; readonly build: string; readonly settleMs: number; readonly work: Work };

/** `steps` run at both sizes, and `extra` at the smaller one only. */
type Work = {
  readonly name: string;
  readonly steps: Readonly<Record<string, (run: Run, ledger: Ledger) => Promise<Figure[]>>>;
  extra(run: Run, ledger: Ledger): Promise<Figure[]>;
};

const everyday: Work = {
  name: "everyday",
  steps: { fill: fillFigures, "new-jobs": (run, ledger) => onCopy(run, ledger, (rig) => everydayFigures(rig, ledger, run.settleMs)) },
  extra: withoutFilter,
};

const copies: Work = {
  name: "copies",
  steps: {
    fill: fillFigures,
    join: (run, ledger) => onCopy(run, ledger, (rig) => memberFigures(rig, ledger)),
    backups: keepBackups,
    restore: restoreFigures,
  },
  extra: upkeepFigures,
};

export function benchGrowth(scale: Scale, options: BenchOptions): Promise<Figure[]> {
  return benchWork(everyday, scale, options);
}

export function benchCopies(scale: Scale, options: BenchOptions): Promise<Figure[]> {
  return benchWork(copies, scale, options);
}

function benchWork(work: Work, scale: Scale, options: BenchOptions): Promise<Figure[]> {
  const build = resolve(options.build ?? join(import.meta.dirname, "..", ".."));
  const [jobs, settleMs, freeMinBytes] = scale === "full" ? [options.jobs ?? 50 * MILLION, 5_000, FREE_MIN_BYTES] : [JOBS_MIN, 0, 0];
  if (jobs % JOBS_MIN !== 0) refuse(`--jobs must be a multiple of ${JOBS_MIN}`);
  return GrowthFolder.with(options.data, freeMinBytes, (folder) => {
    const planned = folder.read<number>("jobs") ?? folder.write("jobs", jobs);
    if (planned !== jobs) refuse(`${options.data} belongs to a run with --jobs ${planned}`);
    return growthFigures({ folder, build, settleMs, work }, { jobs, early: jobs / JOBS_PER_EARLY_JOB });
  });
}

async function growthFigures(run: Run, ledger: Ledger): Promise<Figure[]> {
  const fifth = { ...ledger, jobs: ledger.jobs / GROWTH };
  if (!existsSync(run.folder.filled)) await found(run, ledger);
  const small = await measure(run, fifth);
  const extras = await run.folder.once(`${fifth.jobs}-${run.work.name}-extra`, () => run.work.extra(run, fifth));
  const predicted = await run.folder.once(`${run.work.name}-prediction`, async () =>
    figuresOf(`predicted for ${sizeOf(ledger)}`, prediction(small)),
  );
  if (run.settleMs === 0) return [...small, ...predicted, ...extras];
  const large = await measure(run, ledger);
  const compared = figuresOf("at five times the size", comparison(small, large, ledger.jobs - fifth.jobs));
  return [...compared, ...small, ...predicted, ...large, ...extras];
}

function sizeOf({ jobs }: Ledger): string {
  return `${jobs.toLocaleString("en")} jobs`;
}

/** A real node begins the data, and runs the first job. It is killed, so that its worker's session stays open for the fill. */
function found({ folder, build }: Run, ledger: Ledger): Promise<void> {
  const runFirstJob = async (rig: Rig): Promise<void> => {
    await submit(rig, `${JSON.stringify(requestOf(ledger, 0))}\n`);
    await finished(rig);
    await checkpointed(rig);
    await rig.cluster.kill(rig.node);
    renameSync(rig.cluster.dataDir(rig.node), folder.filled);
  };
  return Rig.with(build, runFirstJob, { atMs: timeOf(ledger, 0) - MINUTE_MS, limits: HURRIED });
}

/** The node's clock goes on from the last job, on whatever day this runs. It scrubs at the pace of a node that has been up for long. */
function onCopy(
  { folder, build, settleMs }: Run,
  ledger: Ledger,
  use: (rig: Rig) => Promise<Figure[]>,
  options?: RigOptions,
): Promise<Figure[]> {
  return Rig.with(build, use, {
    atMs: timeOf(ledger, ledger.jobs) + MINUTE_MS,
    fills: (dataDir) => copyData(folder.filledWith(ledger.jobs), dataDir),
    ...options,
    limits: { scrubFirstStepMs: limits.scrubStepMs, ...(settleMs === 0 && HURRIED), ...options?.limits },
  });
}

async function measure(run: Run, ledger: Ledger): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [name, step] of Object.entries(run.work.steps)) {
    figures.push(...(await run.folder.once(`${ledger.jobs}-${name}`, async () => figuresOf(sizeOf(ledger), await step(run, ledger)))));
  }
  remove(run.folder.backupsAt(ledger.jobs));
  return figures;
}

async function withoutFilter(run: Run, ledger: Ledger): Promise<Figure[]> {
  const fills = async (dataDir: string): Promise<void> => {
    await copyData(run.folder.filledWith(ledger.jobs), dataDir);
    for (const filters of globSync("state-*/filters", { cwd: dataDir })) remove(join(dataDir, filters));
  };
  const use = (rig: Rig): Promise<Figure[]> => unfilteredFigures(rig, ledger, run.settleMs);
  const figures = await onCopy(run, ledger, use, { fills, limits: { filterStepMs: DAY_MS } });
  return figuresOf(`${sizeOf(ledger)}, without the filter of ids`, figures);
}

async function upkeepFigures(run: Run, ledger: Ledger): Promise<Figure[]> {
  const use = async (rig: Rig): Promise<Figure[]> => [...(await scrubFigures(rig)), ...(await erasureFigures(rig, ledger))];
  return figuresOf(`${sizeOf(ledger)}, upkeep`, await onCopy(run, ledger, use, { limits: { scrubFirstStepMs: 1, scrubStepMs: 1 } }));
}

async function fillFigures({ folder, settleMs }: Run, ledger: Ledger): Promise<Figure[]> {
  const name = `${ledger.jobs}-fill-so-far`;
  const isSmaller = ledger.jobs !== folder.read<number>("jobs");
  const none = { jobs: 0, cpuUs: 0, wallUs: 0, bytes: 0 };
  const sum = folder.read<typeof none>(name) ?? none;
  let [before, sinceMs] = [process.resourceUsage(), performance.now()];
  await fill(folder.filled, ledger, (added, jobs) => {
    const now = process.resourceUsage();
    sum.jobs += added;
    sum.cpuUs += now.userCPUTime + now.systemCPUTime - before.userCPUTime - before.systemCPUTime;
    sum.wallUs += 1_000 * (performance.now() - sinceMs);
    sum.bytes += BLOCK_BYTES * (now.fsWrite - before.fsWrite);
    [before, sinceMs] = [now, performance.now()];
    folder.write(name, sum);
    if (jobs % MILLION < added) say(`${jobs.toLocaleString("en")} finished jobs, at ${Math.round(sum.cpuUs / sum.jobs)} us each`);
  });
  if (settleMs > 0) await finishUpkeep(folder.filled, ledger, settleMs);
  if (isSmaller) await folder.keepFilled(ledger.jobs);
  return known([
    { figure: "filling, processor time per job", value: sum.cpuUs / sum.jobs, unit: "us" },
    { figure: "filling, wall time per job", value: sum.wallUs / sum.jobs, unit: "us" },
    { figure: "filling, written per job", value: sum.bytes / sum.jobs, unit: "bytes" },
    { figure: "stored in all", value: bytesIn(folder.filled) / MIB, unit: "MiB" },
    {
      figure: "stored in the database",
      value: bytesIn(join(folder.filled, ...globSync("state-*", { cwd: folder.filled }))) / MIB,
      unit: "MiB",
    },
  ]);
}

/** The backups leave the scratch space once they are complete, and stay until they have been restored. */
async function keepBackups(run: Run, ledger: Ledger): Promise<Figure[]> {
  const [written, kept] = [join(tmpdir(), "backups"), run.folder.backupsAt(ledger.jobs)];
  remove(kept);
  const figures = await onCopy(run, ledger, (rig) => backupFigures(rig, ledger, written), { env: { PAWL_BACKUP_FOLDERS: tmpdir() } });
  renameSync(written, kept);
  return figures;
}

function restoreFigures(run: Run, ledger: Ledger): Promise<Figure[]> {
  const sinceMs = performance.now();
  let commandMs = 0;
  const check = async (rig: Rig): Promise<Figure[]> => {
    const figures = timesOf("restore", commandMs + rig.usage().cpuMs, sinceMs);
    await checkLedger(rig, ledger, ledger.jobs + newJobsBetweenBackups(ledger));
    return figures;
  };
  return onCopy(run, ledger, check, {
    // A restore refuses a clock that is behind the backup.
    atMs: timeOf(ledger, ledger.jobs) + 2 * DAY_MS,
    fills: async (dataDir, env) => void (commandMs = await restore(run.folder.backupsAt(ledger.jobs), dataDir, env)),
  });
}
