// Measures how many no-op jobs one Python worker runs per second, and the CPU cost per run on the worker and the members. The jobs wait in
// a paused queue first, so submitting them isn't part of the measurement.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as wait } from "node:timers/promises";
import { createClient, type Client } from "../src/client/index.ts";
import { BenchCluster } from "./cluster.ts";
import { type BenchOptions, type Figure, figuresOf, known, type Scale } from "./figure.ts";
import { during, totalUs } from "./window.ts";

export const python = process.env["PAWL_TEST_PYTHON"] ?? "python3";
const WAIT_MAX_MS = 300_000;
const POLL_MS = 50;

export function hasPython(): boolean {
  return spawnSync(python, ["-c", "import sys; assert sys.version_info >= (3, 9)"]).status === 0;
}

export function pythonEnv(servers: readonly string[], token: string): NodeJS.ProcessEnv {
  return {
    PATH: process.env["PATH"],
    PYTHONPATH: join(import.meta.dirname, "..", "clients", "python", "src"),
    PYTHONDONTWRITEBYTECODE: "1",
    PAWL_SERVER: servers.join(","),
    PAWL_TOKEN: token,
  };
}

export async function benchPython(scale: Scale, { jobs = scale === "full" ? 100_000 : 100 }: BenchOptions): Promise<Figure[]> {
  if (!hasPython()) throw new Error("this benchmark needs Python 3.9 or later");
  const cluster = await BenchCluster.start({ nodes: scale === "full" ? 3 : 1 });
  const client = createClient({ servers: cluster.nodes.map((node) => node.api), token: cluster.token });
  try {
    return [...(await measure(cluster, client, "threads", jobs)), ...(await measure(cluster, client, "asyncio", jobs))];
  } finally {
    await client.close();
    await cluster.stop();
  }
}

async function measure(cluster: BenchCluster, client: Client, kind: string, jobs: number): Promise<Figure[]> {
  const nodes = await cluster.leaderFirst();
  const env = pythonEnv(
    nodes.map((node) => node.api),
    cluster.token,
  );
  const worker = spawn(python, [join(import.meta.dirname, "python_worker.py"), kind], { env, stdio: ["pipe", "pipe", "inherit"] });
  const [closed, lines] = [once(worker, "close"), createInterface(worker.stdout)[Symbol.asyncIterator]()];
  const cpuSeconds = async (): Promise<number> => {
    worker.stdin.write("\n");
    return Number((await lines.next()).value);
  };
  const waitUntil = async (what: string, check: () => Promise<boolean>): Promise<void> => {
    for (const sinceMs = performance.now(); !(await check()); await wait(POLL_MS)) {
      if (worker.exitCode !== null || performance.now() - sinceMs > WAIT_MAX_MS) throw new Error(`gave up waiting until ${what}`);
    }
  };
  try {
    await waitUntil("the worker is listed", async () => (await client.nodes.list()).some((node) => node.node_id === kind));
    await client.queues.set(kind, { weight: 1 });
    await client.queues.pause(kind);
    const job = { job_type: kind, queue: kind, schedule_time: new Date().toISOString() };
    for await (const { errors } of client.jobs.import(Array.from({ length: jobs }, (_, at) => ({ job_id: `${kind}-${at}`, ...job })))) {
      if (errors.length > 0) throw new Error(`jobs were refused: ${JSON.stringify(errors[0])}`);
    }
    const beforeSeconds = await cpuSeconds();
    const { window } = await during(cluster, nodes, async () => {
      await client.queues.resume(kind);
      await waitUntil("the last job has run", async () => (await client.jobs.get(`${kind}-${jobs - 1}`)).status === "completed");
      await waitUntil("all jobs have run", async () => {
        const { running, waiting } = await client.queues.get(kind);
        return running === 0 && waiting === 0;
      });
    });
    const workerUs = (((await cpuSeconds()) - beforeSeconds) * 1e6) / jobs;
    return figuresOf(
      kind,
      known([
        { figure: "no-ops completed", value: window.completedPerSecond, unit: "/s", aim: ">= 5,000" },
        { figure: "processor time per run, Python", value: workerUs, unit: "us" },
        { figure: "processor time per run, all members", value: totalUs(window), unit: "us" },
      ]),
    );
  } finally {
    worker.stdin.end();
    await closed;
  }
}
