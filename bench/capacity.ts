// Estimates the resources a workload needs, for `npm run capacity` and the table in docs/capacity.md.
// (C1) Measurements are read from bench/records/, so the estimates update whenever a benchmark is recorded again.

import { limits } from "../src/limits.ts";
import { PAYLOAD_BYTES } from "./aged/plan.ts";
import { nameOf, shown } from "./figure.ts";
import { FLEET, readRecord, type BenchRecord } from "./record.ts";
import { refuse, taskArguments } from "./taskarguments.ts";

const DAY_SECONDS = 86_400;
const MIB = 2 ** 20;
const MILLION = 1e6;
const NODES = 3;
/** Size of a stored definition without its payload: id, schedule and framing. Assumed to be incompressible. */
const DEFINITION_BYTES = 100;
/** A recurring run with a result keeps a row in the database. This is its compressed size for `{ sent: 3 }`, among 1,200 runs. */
const RESULT_ROW_BYTES = 18;

export type Workload = {
  /** How many jobs exist at once, both recurring and one-off. */
  readonly jobs: number;
  /** Counts only the runs of recurring jobs. */
  readonly runsPerDay: number;
  readonly oneShotsPerDay: number;
  /** One-shots that are due in the same second. */
  readonly peak: number;
  readonly payloadBytes: number;
  readonly retentionDays: number;
};

/** All values except `clusters` are per node. */
export type Needs = {
  readonly clusters: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  /** The finished jobs and results of recurring runs that the database keeps. Every backup and every join copies them. */
  readonly keptRows: number;
  readonly latenessMs: number;
  /** How long it takes to work through the largest burst of runs, or 0 if the workload has no bursts. */
  readonly peakSeconds: number;
  readonly restartSeconds: number;
};

type Records = (bench: string) => BenchRecord | undefined;
type Read = (bench: string, figure: string) => number;
/** What the benchmark `aged` measured, at one of its sizes. */
type AgedSize = { readonly jobs: number; readonly jobBytes: number; readonly logMib: number; readonly memoryMib: number };
type Point = readonly [x: number, y: number];

export function estimateNeeds(workload: Workload, records: Records = readRecord): Needs {
  const read = readerOf(records);
  const drained = read("burst", "drained");
  const load = (workload.runsPerDay / read("sustained", "due") + workload.oneShotsPerDay / drained) / DAY_SECONDS;
  const clusters = Math.ceil(Math.max(workload.jobs / limits.jobsGrownMax, load));
  const { jobs, runsPerDay, oneShotsPerDay, peak } = workload;
  const share = {
    ...workload,
    jobs: jobs / clusters,
    runsPerDay: runsPerDay / clusters,
    oneShotsPerDay: oneShotsPerDay / clusters,
    peak: peak / clusters,
  };
  const ready = "the node is killed: ready again, able to lead";
  const large = ["scale-1", "grown"].map((bench): Point => [read(bench, "schedules"), read(bench, ready)]);
  const million = read("recovery", "a killed follower is ready again, with 1,000,000 schedules");
  const aged = agedSizes(records);
  const restarts: Point[] = [[0, read("start", "to ready, able to lead")], [MILLION, million], ...large];
  return {
    clusters,
    memoryMib: estimateMemory(share, read, aged),
    diskMib: estimateDisk(share, read, aged.at(-1) as AgedSize),
    keptRows: (share.runsPerDay + share.oneShotsPerDay) * share.retentionDays,
    latenessMs: estimateLateness(share, read),
    peakSeconds: share.peak / drained,
    restartSeconds: interpolate(restarts, share.jobs) / 1000,
  };
}

function readerOf(records: Records): Read {
  return (bench, figure) => {
    const found = records(bench)?.figures.find((each) => nameOf(each) === figure);
    if (found === undefined) throw new Error(`bench/records/${bench}.json has no figure "${figure}"`);
    return found.value;
  };
}

/** Smallest first. */
function agedSizes(records: Records): AgedSize[] {
  const bench = "aged";
  const read = readerOf(records);
  const sizes = records(bench)?.figures.flatMap(({ of, figure }) => (figure === "disk" && of !== undefined ? of : [])) ?? [];
  if (sizes.length === 0) throw new Error(`bench/records/${bench}.json has no figure "disk"`);
  return sizes.map((size) => {
    const jobs = Number(size.replaceAll(/\D/g, ""));
    const jobBytes = read(bench, `${size}: disk per job, without the log`);
    const logMib = read(bench, `${size}: disk`) - (jobs * jobBytes) / MIB;
    return { jobs, jobBytes, logMib, memoryMib: read(bench, `${size}: own memory under load`) };
  });
}

/**
 * Estimates memory use for ten million jobs or more. The starting point comes from the `scale-1` benchmark. The `grown` benchmark has
 * simpler jobs, so it supplies only the cost of each additional job.
 */
function largeMemory(read: Read): Point[] {
  const firing = "while firing: own memory of a node";
  const before = read("grown", "schedules before growing");
  const moreJobs = read("grown", "schedules") - before;
  const moreMib = read("grown", firing) - (before / MILLION) * read("grown", "before growing: memory for a million");
  const [jobs, mib] = [read("scale-1", "schedules"), read("scale-1", firing)];
  return [
    [jobs, mib],
    [jobs + moreJobs, mib + moreMib],
  ];
}

/** Interpolates linearly between measured points, and extrapolates past the last one. */
function interpolate(points: readonly Point[], x: number): number {
  const above = points.findIndex(([each], at) => at > 0 && each >= x);
  const to = above < 0 ? points.length - 1 : above;
  const [[x0, y0], [x1, y1]] = points.slice(to - 1, to + 1) as [Point, Point];
  return y0 + ((y1 - y0) * (x - x0)) / (x1 - x0);
}

function perSecond({ runsPerDay, oneShotsPerDay }: Workload): number {
  return (runsPerDay + oneShotsPerDay) / DAY_SECONDS;
}

/** Memory used by idle jobs, plus the extra needed at peak load. */
function estimateMemory(workload: Workload, read: Read, aged: readonly AgedSize[]): number {
  const idle = read("start", "one of three: own memory");
  const million = read("start", "a million schedules: memory beyond that of an empty node: half a minute after they were submitted");
  const atRest: Point[] = [[0, idle], [MILLION, idle + million], ...largeMemory(read)];
  const highest = "own memory of a node, highest";
  const burstJobs = read("burst", "jobs due in one second");
  const peakMib = Math.min(1, workload.peak / burstJobs) * (read("burst", highest) - interpolate(atRest, burstJobs));
  const rateMib = Math.min(1, perSecond(workload) / read("sustained", "due")) * (read("sustained", highest) - idle);
  // One-off jobs fill the buffers of the log and the database at any rate, and those are bounded.
  const finished = Math.min(workload.oneShotsPerDay * workload.retentionDays, (aged.at(-1) as AgedSize).jobs);
  const buffersMib = interpolate([[0, idle], ...aged.map(({ jobs, memoryMib }): Point => [jobs, memoryMib])], finished) - idle;
  // Even a light load takes more than an idle node does. `edge` has the lightest that was measured.
  const leastMib = read("edge", "own memory while they fire, highest");
  const filterBytes = workload.oneShotsPerDay * workload.retentionDays * read("aged-growth", "10,000,000 jobs: filter of ids, per job");
  const filterMib = filterBytes / MIB;
  return filterMib + Math.max(leastMib, interpolate(atRest, workload.jobs) + Math.max(peakMib, rateMib, buffersMib));
}

/** Estimates the disk space for the log, the jobs, their run history, and finished one-shots that are still retained. */
function estimateDisk(workload: Workload, read: Read, aged: AgedSize): number {
  const { jobs, runsPerDay, oneShotsPerDay, payloadBytes, retentionDays } = workload;
  const logs: Point[] = [
    [0, aged.logMib],
    [read("sustained", "due"), read("sustained", "minute 1: disk of a node")],
  ];
  const log = interpolate(logs, perSecond(workload));
  const jobsMib = jobs * (read("grown", "in the end: disk for a million") / MILLION + (DEFINITION_BYTES + payloadBytes) / MIB);
  const runMib = (read("history", "at rest") + RESULT_ROW_BYTES) / MIB;
  return log + jobsMib + retentionDays * (runsPerDay * runMib + (oneShotsPerDay * finishedJobBytes(payloadBytes, read, aged)) / MIB);
}

/** A finished job takes at least what one of the benchmark `ended` does, which has almost no payload. The rest grows with the payload. */
function finishedJobBytes(payloadBytes: number, read: Read, { jobBytes }: AgedSize): number {
  const bareBytes = (MIB * read("ended", "quarter 4: disk")) / read("ended", "quarter 4: finished jobs kept");
  const fixedBytes = Math.max(bareBytes, jobBytes - PAYLOAD_BYTES);
  return fixedBytes + ((jobBytes - fixedBytes) * payloadBytes) / PAYLOAD_BYTES;
}

/** Returns the worst lateness among the benchmarks that apply to the workload's rate and size, or that within its peak. */
function estimateLateness(workload: Workload, read: Read): number {
  const rate = perSecond(workload);
  const firing = "lateness p95 while firing";
  const enqueueRate = (workload.oneShotsPerDay - workload.peak) / DAY_SECONDS;
  const fleet = `pawl, three nodes: Fleet at ${enqueueRate > 100 ? "1,157" : "100"} jobs/s, from enqueue to the handler, p95`;
  return Math.max(
    read("quiet", "lateness p95"),
    (0.95 * 1_000 * workload.peak) / read("burst", "drained"),
    enqueueRate > 0 ? read(FLEET, fleet) : 0,
    rate > read("quiet", "due") ? read("sustained", "lateness p95") : 0,
    workload.jobs > MILLION ? read("scale-3", firing) : 0,
    workload.jobs > read("scale-3", "schedules") ? read("grown", firing) : 0,
  );
}

/** Rounds up to two significant digits, and marks the value as computed. */
function roughly(value: number): string {
  const step = 10 ** (Math.floor(Math.log10(value)) - 1);
  return `≈ ${(Math.ceil(value / step - 1e-9) * step).toLocaleString("en", { maximumSignificantDigits: 2 })}`;
}

export function sizeText(mib: number): string {
  if (mib >= 1_000 * 1_024) return `${roughly(mib / MIB)} TiB`;
  return mib < 1_000 ? `${roughly(mib)} MiB` : `${roughly(mib / 1_024)} GiB`;
}

const columns: readonly (readonly [head: string, cell: (needs: Needs) => string])[] = [
  ["Machines", ({ clusters }) => (clusters === 1 ? String(NODES) : `${clusters * NODES}, in ${clusters} clusters`)],
  ["Memory per node", ({ memoryMib }) => sizeText(memoryMib)],
  ["Disk per node", ({ diskMib }) => sizeText(diskMib)],
  ["Rows kept", ({ keptRows }) => keptRows.toLocaleString("en", { notation: "compact", compactDisplay: "long" })],
  ["Lateness p95", ({ latenessMs, peakSeconds }) => (peakSeconds === 0 ? `${shown(latenessMs)} ms` : `${roughly(latenessMs / 1_000)} s`)],
  ["Peak clears in", ({ peakSeconds }) => (peakSeconds === 0 ? "no peak" : `${roughly(Math.max(1, peakSeconds))} s`)],
  ["Node restart", ({ restartSeconds }) => `${roughly(restartSeconds)} s`],
];

const none = { runsPerDay: 0, oneShotsPerDay: 0, peak: 0, payloadBytes: 300, retentionDays: limits.historyRetentionDefaultDays };
const examples: readonly (readonly [string, Workload])[] = [
  ["10,000 jobs, every minute, evenly spread", { ...none, jobs: 10_000, runsPerDay: 10_000 * 1_440 }],
  ["1 million jobs, hourly, evenly spread", { ...none, jobs: MILLION, runsPerDay: MILLION * 24 }],
  ["50 million jobs, daily", { ...none, jobs: 50 * MILLION, runsPerDay: 50 * MILLION }],
  ["1 million one-off jobs a day, all at 9:00", { ...none, jobs: MILLION, oneShotsPerDay: MILLION, peak: MILLION }],
  [
    "100 million one-off jobs a day, of 1 KB (too many to keep for 30 days)",
    { ...none, jobs: MILLION, oneShotsPerDay: 100 * MILLION, payloadBytes: PAYLOAD_BYTES },
  ],
];

/** Builds the table in docs/capacity.md. */
export function exampleTable(): { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] } {
  const rows = examples.map(([name, workload]) => {
    const needs = estimateNeeds(workload);
    return [name, ...columns.map(([, cell]) => cell(needs))];
  });
  return { head: ["Workload", ...columns.map(([head]) => head)], rows };
}

/** Parses a count like "200k", "2.5M" or "1_000". Returns undefined if the option wasn't given. */
function parseCount(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const [, digits, unit = ""] = /^(\d+(?:\.\d+)?)([km]?)$/.exec(text.replaceAll("_", "").toLowerCase()) ?? [];
  if (digits === undefined) return refuse(`--${option}: expected a number like 5000, 200k or 2.5M, got ${text}`);
  return Number(digits) * (unit === "m" ? MILLION : unit === "k" ? 1_000 : 1);
}

function parseWorkload(): Workload {
  const text = { type: "string" } as const;
  const { values } = taskArguments(
    { jobs: text, "runs-per-day": text, "one-shots-per-day": text, peak: text, "payload-bytes": text, "retention-days": text },
    [],
  );
  const count = (option: keyof typeof values): number | undefined => parseCount(option, values[option]);
  const peak = count("peak") ?? 0;
  const jobs = Math.max(count("jobs") ?? 0, peak);
  if (jobs === 0) refuse("the number of jobs is required, like --jobs 2M");
  return {
    jobs,
    peak,
    runsPerDay: count("runs-per-day") ?? jobs - peak,
    oneShotsPerDay: count("one-shots-per-day") ?? peak,
    payloadBytes: count("payload-bytes") ?? none.payloadBytes,
    retentionDays: count("retention-days") ?? none.retentionDays,
  };
}

const HELP = `Estimates what a workload needs. Write numbers like 5000, 200k or 2.5M.

  --jobs <n>               jobs that exist at once (default: the peak)
  --peak <n>               one-off jobs due in the same second (default: 0)
  --runs-per-day <n>       runs of recurring jobs (default: one per job outside the peak)
  --one-shots-per-day <n>  one-off jobs (default: the peak)
  --payload-bytes <n>      average payload size (default: ${none.payloadBytes})
  --retention-days <n>     days of history (default: ${none.retentionDays})
`;

if (import.meta.main && process.argv.includes("--help")) {
  process.stdout.write(HELP);
} else if (import.meta.main) {
  const needs = estimateNeeds(parseWorkload());
  for (const [head, cell] of columns) process.stdout.write(`${head.padEnd(20)}${cell(needs)}\n`);
}
