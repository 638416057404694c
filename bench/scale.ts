// Owns: a cluster with ten million schedules: how fast they are loaded, what memory a node needs while they fire, how fast it answers
// meanwhile, and how soon it is back after a kill of one node, of all nodes, of the leader.
// The same for one node that grows to fifty million.
// (C1) A hundred of the jobs tick every second, so that there is a due job at every moment at which the leader may die.

import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { limits } from "../src/limits.ts";
import { ask, askUntil } from "./asking.ts";
import type { Latency, Question } from "./asking.ts";
import { load } from "./bulkload.ts";
import type { Loaded } from "./bulkload.ts";
import { BenchCluster } from "./cluster.ts";
import type { BenchNode } from "./cluster.ts";
import { bytesIn } from "./diskbytes.ts";
import { type BenchOptions, type Figure, figuresOf, known, progress, quantile, rounded, say, type Scale } from "./figure.ts";
import { killToFirstDue } from "./firstdue.ts";
import type { Kind } from "./mix.ts";
import { during, latenessMs, loopFigures } from "./window.ts";
import type { Window } from "./window.ts";

const TICKS = 100;
const GROWN_JOBS = 50_000_000;
const ASK_PAUSE_MS = 20;
const MINUTE_MS = 60_000;

type Plan = { readonly jobs: number; readonly nodes: 1 | 3; readonly fireMs: number; readonly settleMs: number; readonly kills: number };

type Filled = Pick<Loaded, "perSecond" | "seconds" | "resumed">;
type Add = (more: readonly Figure[]) => void;

export function benchScale(scale: Scale, { jobs = limits.jobsMax, nodes = 3 }: BenchOptions): Promise<Figure[]> {
  const plan = planOf(scale, jobs, nodes);
  return measured(plan, async (cluster, add) => {
    if (plan.jobs > limits.jobsMax) await grow(cluster, plan.jobs);
    await load(cluster, cluster.nodes, { kind: "ticks", count: TICKS });
    const { result, window } = await loaded(cluster, "mix", 0, plan.jobs - TICKS);
    add([...loadFigures(result, nodes), ...phaseFigures("while loading", window, plan.jobs)]);
  });
}

/** As a user gets there: a node fills up, is restarted with more room, grows, and takes five times as many. */
export function benchGrown(scale: Scale, { jobs = GROWN_JOBS }: BenchOptions): Promise<Figure[]> {
  const plan = { ...planOf(scale, jobs, 1), settleMs: 0 };
  const first = Math.min(limits.jobsMax, Math.floor(plan.jobs / 5));
  return measured(plan, async (cluster, add) => {
    await load(cluster, cluster.nodes, { kind: "ticks", count: TICKS });
    const before = await loaded(cluster, "bare", 0, first - TICKS);
    const diskBefore = diskMib(cluster);
    const restartMs = await grow(cluster, Math.max(plan.jobs, GROWN_JOBS));
    add([
      { figure: "schedules before growing", value: first, unit: "jobs" },
      { figure: "before growing, the node is killed: ready again", value: rounded(restartMs), unit: "ms" },
      ...perMillion("before growing", first, before.result.seconds, before.window, diskBefore),
    ]);
    const { result, window } = await loaded(cluster, "bare", first - TICKS, plan.jobs - first);
    add([
      ...loadFigures(result, 1),
      ...perMillion("in the end", plan.jobs, before.result.seconds + result.seconds, window, diskMib(cluster)),
      ...phaseFigures("while loading", window, plan.jobs),
    ]);
  });
}

function planOf(scale: Scale, jobs: number, nodes: 1 | 3): Plan {
  return scale === "full"
    ? { jobs, nodes, fireMs: MINUTE_MS, settleMs: 10_000, kills: nodes === 3 ? 5 : 0 }
    : { jobs: 1_000, nodes, fireMs: 500, settleMs: 0, kills: nodes === 3 ? 1 : 0 };
}

/** `fill` loads the jobs; then they fire, and nodes are killed. */
async function measured(plan: Plan, fill: (cluster: BenchCluster, add: Add) => Promise<void>): Promise<Figure[]> {
  const cluster = await BenchCluster.start({ nodes: plan.nodes });
  try {
    const figures: Figure[] = [{ figure: "schedules", value: plan.jobs, unit: "jobs" }];
    const add: Add = (more) => {
      progress(more);
      figures.push(...more);
    };
    await fill(cluster, add);
    await wait(plan.settleMs);
    add(await firing(cluster, plan));
    add(await killed(cluster, plan));
    return figures;
  } finally {
    await cluster.stop();
  }
}

/** Kills each node, starts it with room for `jobs`, and raises the limit. Returns how long the slowest took to be ready again. */
async function grow(cluster: BenchCluster, jobs: number): Promise<number> {
  appendFileSync(join(cluster.folder, "cluster.toml"), `[storage]\njob_capacity = ${jobs}\n`);
  let slowestMs = 0;
  for (const node of cluster.nodes) slowestMs = Math.max(slowestMs, (await cluster.restart(node)).readyMs);
  const [leader] = (await cluster.leaderFirst()) as [BenchNode];
  await ask(cluster, leader, "/cluster/grow", "POST", { jobs });
  return slowestMs;
}

/** Ten million at a time: the mix is due from when its loading begins, so a longer one would submit due times that are long past. */
async function loaded(
  cluster: BenchCluster, kind: Kind, from: number, count: number,
): Promise<{ readonly result: Filled; readonly window: Window }> {
  const asked = await cluster.leaderFirst();
  return during(cluster, asked, async () => {
    let [seconds, resumed] = [0, 0];
    for (let done = 0; done < count; done += limits.jobsMax) {
      const part = await load(cluster, asked, { kind, from: from + done, count: Math.min(limits.jobsMax, count - done) });
      say(`loaded at ${Math.round(part.perSecond).toLocaleString("en")} a second`);
      seconds += part.seconds;
      resumed += part.resumed;
    }
    return { perSecond: count / seconds, seconds, resumed };
  });
}

function loadFigures({ perSecond, resumed }: Filled, nodes: 1 | 3): Figure[] {
  return known([
    { figure: "loaded", value: perSecond, unit: "/s", aim: nodes === 1 ? ">= 100000" : ">= 40000" },
    { figure: "requests interrupted and resumed", value: resumed, unit: "requests" },
  ]);
}

function perMillion(of: string, jobs: number, seconds: number, { memory }: Window, disk: number): Figure[] {
  const millions = jobs / 1e6;
  return figuresOf(of, known([
    { figure: "time to load a million", value: seconds / millions, unit: "s" },
    { figure: "memory for a million", value: memory.ownMib === undefined ? undefined : memory.ownMib / millions, unit: "MiB" },
    { figure: "disk for a million", value: disk / millions, unit: "MiB" },
  ]));
}

function diskMib(cluster: BenchCluster): number {
  return Math.max(...cluster.nodes.map((node) => bytesIn(cluster.dataDir(node)))) / 2 ** 20;
}

/** An aim for ten million jobs, in proportion where there are more. */
function atMost(aim: number, jobs: number): string {
  return `<= ${Math.round(aim * Math.max(1, jobs / limits.jobsMax))}`;
}

/** Reads of three kinds, one caller each with a pause after each answer. */
async function firing(cluster: BenchCluster, { jobs, fireMs }: Plan): Promise<Figure[]> {
  const nodes = await cluster.leaderFirst();
  const over = wait(fireMs);
  const [leader] = nodes as [BenchNode];
  const askAll = (next: (at: number) => Question): Promise<Latency> => askUntil(cluster, leader, 1, ASK_PAUSE_MS, next, over);
  const minute = (at: number): string => {
    const fromMs = Date.now() + ((at * 7) % 1440) * MINUTE_MS;
    return `${new Date(fromMs).toISOString()}/${new Date(fromMs + MINUTE_MS).toISOString()}`;
  };
  const { result: [list, filter, get], window } = await during(cluster, nodes, () =>
    Promise.all([
      askAll(() => ({ method: "GET", path: "/jobs?limit=100" })),
      askAll((at) => ({ method: "GET", path: `/jobs?limit=100&job_type=work&start_time=${minute(at)}` })),
      askAll((at) => ({ method: "GET", path: `/jobs/job-${(at * 7919) % (jobs - TICKS)}` })),
    ]),
  );
  const reads = (what: string, { p50Ms, p99Ms }: Latency): Figure[] => figuresOf(`${what} while firing`, known([
    { figure: "p50", value: p50Ms, unit: "ms" },
    { figure: "p99", value: p99Ms, unit: "ms", aim: "<= 50" },
  ]));
  return [
    ...known([
      { figure: "runs while firing", value: window.completedPerSecond, unit: "/s" },
      { figure: "lateness p95 while firing", value: latenessMs(window, 0.95), unit: "ms" },
    ]),
    ...phaseFigures("while firing", window, jobs),
    ...reads("list of 100 jobs", list),
    ...reads("filter by type and minute", filter),
    ...reads("get", get),
  ];
}

function phaseFigures(of: string, window: Window, jobs: number): Figure[] {
  return figuresOf(of, [
    ...known([
      { figure: "own memory of a node", value: window.memory.ownMib, unit: "MiB", aim: atMost(1_536, jobs) },
      { figure: "file-mapped", value: window.memory.fileMib, unit: "MiB" },
      { figure: "V8 heap", value: window.heapMib, unit: "MiB", aim: "<= 512" },
    ]),
    ...loopFigures(window),
  ]);
}

/** A kill of one node, of the leader again and again, of all nodes at once. */
async function killed(cluster: BenchCluster, { jobs, nodes, kills }: Plan): Promise<Figure[]> {
  const last = (await cluster.leaderFirst()).at(-1) as BenchNode;
  const back = await cluster.restart(last);
  const name = nodes === 1 ? "the node is killed" : "a follower is killed";
  const figures = known([
    { figure: `${name}: votes again`, value: back.votingMs, unit: "ms", aim: "<= 5000" },
    { figure: `${name}: ready again, able to lead`, value: back.readyMs, unit: "ms", aim: atMost(10_000, jobs) },
  ]);
  if (kills > 0) figures.push(...firstDueFigures(await leaderKills(cluster, kills)));
  if (nodes === 1) return figures;
  const all = cluster.nodes;
  await Promise.all(all.map((node) => cluster.kill(node)));
  const again = await Promise.all(all.map((node) => cluster.startAgain(node)));
  const slowestMs = Math.max(...again.map(({ readyMs }) => readyMs));
  figures.push(...known([{ figure: "all nodes are killed at once: all ready again", value: slowestMs, unit: "ms", aim: "<= 20000" }]));
  return figures;
}

async function leaderKills(cluster: BenchCluster, kills: number): Promise<number[]> {
  const tookMs: number[] = [];
  for (let kill = 0; kill < kills; kill++) {
    const [leader, survivor] = (await cluster.leaderFirst()) as [BenchNode, BenchNode];
    tookMs.push(await killToFirstDue(cluster, leader, survivor));
    await cluster.startAgain(leader);
  }
  return tookMs;
}

function firstDueFigures(tookMs: number[]): Figure[] {
  return known([
    { figure: "the leader is killed: count", value: tookMs.length, unit: "kills" },
    { figure: "the leader is killed: first job due later starts, p50", value: quantile(tookMs, 0.5), unit: "ms" },
    { figure: "the leader is killed: first job due later starts, p99", value: quantile(tookMs, 0.99), unit: "ms", aim: "<= 500" },
    { figure: "the leader is killed: first job due later starts, longest", value: quantile(tookMs, 1), unit: "ms" },
  ]);
}
