// Measures how long `pawl apply` takes to plan and then apply 100,000 jobs. Runs the real command against a real node.

import { spawn } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BenchCluster, WORK, type BenchNode } from "./cluster.ts";
import { cpuOf } from "./cpu.ts";
import { type BenchOptions, type Figure, figuresOf, known, progress, type Scale } from "./figure.ts";

const FILES = 100;
/** Makes the command print its own processor time when it exits. */
const PRINT_CPU = `data:text/javascript,${encodeURIComponent(
  'process.on("exit", () => { const { user, system } = process.cpuUsage(); process.stderr.write(`cpu ${user + system}\\n`); });',
)}`;

type Format = "ndjson" | "yaml";

function formatJob(at: number, format: Format, hour: number): string {
  const [id, cron, url] = [`report-${at}`, `${at % 60} ${hour} 1 1 *`, `https://example.com/reports/${at}`];
  if (format === "yaml") return `- job_id: ${id}\n  job_type: ${WORK}\n  schedule:\n    cron: "${cron}"\n  payload:\n    url: ${url}\n`;
  return `${JSON.stringify({ job_id: id, job_type: WORK, schedule: { cron }, payload: { url } })}\n`;
}

function write(folder: string, jobs: number, format: Format, hour: number): void {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  const each = Math.ceil(jobs / FILES);
  for (let from = 0; from < jobs; from += each) {
    const entries = Array.from({ length: Math.min(each, jobs - from) }, (_, at) => formatJob(from + at, format, hour));
    writeFileSync(join(folder, `${from}.${format}`), entries.join(""));
  }
}

function nodeSeconds({ pid }: BenchNode): number {
  return Object.values(cpuOf(pid) ?? { none: Number.NaN }).reduce((sum, seconds) => sum + seconds, 0);
}

async function measureApply(cluster: BenchCluster, node: BenchNode, args: readonly string[], expected: string): Promise<Figure[]> {
  const [program = "", ...first] = cluster.program;
  const env = { PAWL_SERVER: node.api, PAWL_TOKEN: cluster.token, NODE_OPTIONS: `--import=${PRINT_CPU}` };
  const [sinceMs, nodeBefore] = [performance.now(), nodeSeconds(node)];
  const child = spawn(program, [...first, "apply", ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
  let [tail, errors] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text: string) => (tail = (tail + text).slice(-500)));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (errors += text));
  await new Promise((resolve) => child.once("close", resolve));
  const seconds = (performance.now() - sinceMs) / 1_000;
  if (!tail.includes(expected)) throw new Error(`expected "${expected}", got: ${tail}${errors.slice(-500)}`);
  const microseconds = [...errors.matchAll(/^cpu (\d+)$/gm)].reduce((sum, [, used]) => sum + Number(used), 0);
  return known([
    { figure: "time", value: seconds, unit: "s", aim: args.includes("--yes") ? undefined : "<= 5" },
    { figure: "processor, command", value: microseconds / 1e6, unit: "s" },
    { figure: "processor, node", value: nodeSeconds(node) - nodeBefore, unit: "s" },
  ]);
}

export async function benchApply(scale: Scale, options: BenchOptions): Promise<Figure[]> {
  const jobs = options.jobs ?? (scale === "full" ? 100_000 : 200);
  const cases: readonly (readonly [name: string, form: Format, hour: number, flag: string, expected: string])[] = [
    ["plan, all new", "ndjson", 3, "--check", `${jobs} to create`],
    ["plan and create", "ndjson", 3, "--yes", `Applied ${jobs}`],
    ["plan, none changed", "ndjson", 3, "--check", `${jobs} unchanged`],
    ["plan, all changed", "ndjson", 4, "--check", `${jobs} to change`],
    ["plan, none changed, YAML", "yaml", 3, "--check", `${jobs} unchanged`],
  ];
  const cluster = await BenchCluster.start({ nodes: 1 });
  try {
    const [node] = (await cluster.leaderFirst()) as [BenchNode];
    const folder = join(cluster.folder, "jobs");
    const figures: Figure[] = [];
    for (const [name, format, hour, flag, expected] of cases) {
      write(folder, jobs, format, hour);
      const own = figuresOf(name, await measureApply(cluster, node, [folder, flag], expected));
      progress(own);
      figures.push(...own);
    }
    return figures;
  } finally {
    await cluster.stop();
  }
}
