// Owns: how long a node takes to answer and to be ready, and what it takes of the machine when it has nothing to do: memory and processor
// time, alone and as one of three, and with a million schedules that are not due.
// (S1) It is the single executable that is started, and beside it the package; bin/binary.mjs makes the executable where it is out of date.

import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { load } from "./bulkload.ts";
import { BenchCluster } from "./cluster.ts";
import type { BenchNode } from "./cluster.ts";
import { cpuOf, memoryOf } from "./cpu.ts";
import { known } from "./figure.ts";
import type { Figure, Scale } from "./figure.ts";

const root = join(fileURLToPath(import.meta.url), "..", "..");
const ROUNDS = 9;
/** The first round over what is stored is over then. */
const SETTLES_MS = 30_000;
const LOOKS_MS = 30_000;
/** By then V8 has compiled what recurs and given back what the start took, which it does once in the weeks for which a node rests. */
const RESTS_MS = 300_000;

export async function benchStart(scale: Scale): Promise<Figure[]> {
  execFileSync(process.execPath, [join(root, "bin", "binary.mjs")], { stdio: "ignore" });
  const executable = join(root, "dist.binary", "pawl");
  const isFull = scale === "full";
  const one = await starts(isFull ? ROUNDS : 1, executable);
  const packaged = await starts(isFull ? 5 : 1, undefined);
  const figures: Figure[] = known([
    { figure: "from exec to the first response", value: one.answeredMs, unit: "ms", aim: "<= 150" },
    { figure: "to ready, able to lead", value: one.readyMs, unit: "ms" },
    { figure: "as a package on the installed Node: to the first response", value: packaged.answeredMs, unit: "ms" },
    { figure: "as a package on the installed Node: to ready", value: packaged.readyMs, unit: "ms" },
  ]);
  for (const nodes of isFull ? ([1, 3] as const) : ([1] as const)) figures.push(...(await atRest(nodes, executable, isFull)));
  return isFull ? [...figures, ...(await withSchedules(executable))] : figures;
}

/** Medians. */
async function starts(rounds: number, executable: string | undefined): Promise<Pick<BenchNode, "answeredMs" | "readyMs">> {
  const seen: BenchNode[] = [];
  for (let round = 0; round < rounds; round++) {
    const cluster = await BenchCluster.start({ nodes: 1, slots: 100, ...(executable && { executable }) });
    seen.push(cluster.nodes[0] as BenchNode);
    await cluster.stop();
  }
  const median = (of: (node: BenchNode) => number): number => seen.map(of).toSorted((a, b) => a - b)[Math.floor(rounds / 2)] as number;
  return { answeredMs: median(({ answeredMs }) => answeredMs), readyMs: median(({ readyMs }) => readyMs) };
}

/**
 * The next process reads the file from disk, page by page as it needs them, as after a boot. Pages that a build or a copy has left in
 * memory lie wherever there was room, and each wake of a thread that rests takes up to twice as long.
 */
function forgetPages(executable: string): void {
  execFileSync("sync", [executable]);
  execFileSync("dd", [`if=${executable}`, "iflag=nocache", "count=0"], { stdio: "ignore" });
}

async function atRest(nodes: 1 | 3, executable: string, isFull: boolean): Promise<Figure[]> {
  forgetPages(executable);
  const cluster = await BenchCluster.start({ nodes, slots: 100, executable });
  try {
    if (isFull) await wait(RESTS_MS);
    const before = cluster.nodes.map(secondsOf);
    const sinceMs = performance.now();
    await wait(isFull ? LOOKS_MS : 100);
    const tookS = (performance.now() - sinceMs) / 1_000;
    const shares = cluster.nodes.map((node, at) => (100 * (secondsOf(node) - (before[at] as number))) / tookS);
    const of = nodes === 1 ? "alone" : "one of three";
    return known([
      { of, figure: "own memory", value: highest(cluster.nodes, "anonymousMib"), unit: "MiB", aim: "<= 60" },
      { of, figure: "resident, including file-mapped", value: highest(cluster.nodes, "residentMib"), unit: "MiB" },
      { of, figure: "processor", value: Math.max(...shares), unit: "% of a core", aim: "<= 0.5" },
    ]);
  } finally {
    await cluster.stop();
  }
}

async function withSchedules(executable: string): Promise<Figure[]> {
  const cluster = await BenchCluster.start({ nodes: 1, executable });
  try {
    await wait(SETTLES_MS / 3);
    const emptyMib = highest(cluster.nodes, "anonymousMib");
    await load(cluster, cluster.nodes, { kind: "distant", count: 1_000_000 });
    await wait(SETTLES_MS);
    const loadedMib = highest(cluster.nodes, "anonymousMib");
    await cluster.restart(cluster.nodes[0] as BenchNode);
    await wait(SETTLES_MS);
    const of = "a million schedules: memory beyond that of an empty node";
    return known([
      { of, figure: "after a start", value: Math.max(0, highest(cluster.nodes, "anonymousMib") - emptyMib), unit: "MiB", aim: "<= 150" },
      { of, figure: "half a minute after they were submitted", value: Math.max(0, loadedMib - emptyMib), unit: "MiB", aim: "<= 150" },
    ]);
  } finally {
    await cluster.stop();
  }
}

function secondsOf({ pid }: BenchNode): number {
  return Object.values(cpuOf(pid) ?? { all: Number.NaN }).reduce((sum, seconds) => sum + seconds, 0);
}

function highest(nodes: readonly BenchNode[], kind: "anonymousMib" | "residentMib"): number {
  return Math.max(...nodes.map(({ pid }) => memoryOf(pid)?.[kind] ?? Number.NaN));
}
