// A real node of any build, with clocks that can skip days, and meters for what it costs: processor time, and bytes read and written.

import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { BenchCluster, type BenchNode } from "../cluster.ts";
import { ranOf } from "../cpu.ts";
import { bytesIn } from "../diskbytes.ts";
import { scrape } from "../scrape.ts";

const DAY_SECONDS = 86_400;
/** Long enough for every thread to read a file of the preload, or write one. */
export const PRELOAD_MS = 500;

/** Totals since the process started. `readBytes` covers LevelDB, other files and sockets. */
export type Usage = { readonly cpuMs: number; readonly writtenBytes: number; readonly readBytes: number; readonly gets: number };

type Jump = { readonly atMs: number; readonly aheadSeconds: number };

export type RigOptions = {
  /** What the node's clock shows at first. */
  readonly atMs?: number;
  readonly env?: Rig["env"];
  /** Replaces these of the build's limits. */
  readonly limits?: Readonly<Record<string, number>>;
  /** Makes the data directory before the node starts. */
  readonly fills?: (dataDir: string, env: Rig["env"]) => Promise<void>;
};

export class Rig {
  readonly cluster: BenchCluster;
  readonly env: Readonly<Record<string, string>>;
  private readonly folder: string;
  private readonly jumps: Jump[];

  private constructor(cluster: BenchCluster, env: Readonly<Record<string, string>>, folder: string, jumps: Jump[]) {
    this.cluster = cluster;
    this.env = env;
    this.folder = folder;
    this.jumps = jumps;
  }

  /** Runs `use` on a node of the built checkout `build`. Its data is removed afterward. */
  static async with<T>(build: string, use: (rig: Rig) => Promise<T>, options: RigOptions = {}): Promise<T> {
    const folder = mkdtempSync(join(tmpdir(), "pawl-aged-"));
    const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    process.once("exit", remove);
    // By default, start at one in the morning, so that no midnight splits a day's jobs.
    const { atMs = 1_000 * (Math.ceil(Date.now() / 1_000 / DAY_SECONDS) * DAY_SECONDS + 3_600), limits } = options;
    const jumps = [{ atMs: 0, aheadSeconds: Math.ceil((atMs - Date.now()) / 1_000) }];
    writeFileSync(join(folder, "jumps.json"), JSON.stringify(jumps));
    const preload = pathToFileURL(join(import.meta.dirname, "preload.mjs")).href;
    const own = {
      AGED_FOLDER: folder,
      AGED_BUILD: build,
      AGED_PID: String(process.pid),
      ...(limits && { AGED_LIMITS: JSON.stringify(limits) }),
    };
    const env = { ...options.env, NODE_OPTIONS: `--import=${preload}`, ...own };
    const cluster = await BenchCluster.start({ nodes: 1, build, env, fills: async (dataDir) => options.fills?.(dataDir, env) });
    try {
      return await use(new Rig(cluster, env, folder, jumps));
    } finally {
      await cluster.stop();
      process.off("exit", remove);
      remove();
    }
  }

  get node(): BenchNode {
    return this.cluster.nodes[0] as BenchNode;
  }

  /** `path` starts after /api/v1. */
  request(
    path: string,
    init: Omit<RequestInit, "headers"> & { headers?: Record<string, string> } = {},
    node = this.node,
  ): Promise<Response> {
    return fetch(`${node.api}/api/v1${path}`, { ...init, headers: { authorization: `Bearer ${this.cluster.token}`, ...init.headers } });
  }

  async metric(name: string): Promise<number> {
    return (await scrape(this.cluster, this.node)).get(name) ?? 0;
  }

  /** The node must be idle: a disk write that spans the jump would seem to hang. */
  async skipDays(days: number): Promise<void> {
    const { folder, jumps } = this;
    jumps.push({ atMs: Date.now() + PRELOAD_MS, aheadSeconds: (jumps.at(-1) as Jump).aheadSeconds + days * DAY_SECONDS });
    writeFileSync(join(folder, "jumps.new"), JSON.stringify(jumps));
    renameSync(join(folder, "jumps.new"), join(folder, "jumps.json"));
    await wait(2 * PRELOAD_MS);
  }

  async restart(): Promise<void> {
    await this.cluster.kill(this.node);
    await this.cluster.startAgain(this.node, this.env);
  }

  usage(): Usage {
    const { pid } = this.node;
    const io = process.platform === "linux" ? readFileSync(`/proc/${pid}/io`, "utf8") : "";
    const field = (name: string): number => Number(new RegExp(`^${name}: (\\d+)`, "m").exec(io)?.[1]);
    const { gets, bytes } = this.databaseReads();
    return { cpuMs: 1_000 * ranOf(pid), writtenBytes: field("write_bytes"), readBytes: field("rchar") + bytes, gets };
  }

  usageSince(before: Usage): Usage {
    const now = this.usage();
    const growth = (name: keyof Usage): number => now[name] - before[name];
    return { cpuMs: growth("cpuMs"), writtenBytes: growth("writtenBytes"), readBytes: growth("readBytes"), gets: growth("gets") };
  }

  databaseReads(): { readonly gets: number; readonly bytes: number } {
    const sum = { gets: 0, bytes: 0 };
    for (const name of readdirSync(this.folder).filter((each) => each.startsWith(`reads-${this.node.pid}-`))) {
      const { gets, bytes } = JSON.parse(readFileSync(join(this.folder, name), "utf8")) as typeof sum;
      sum.gets += gets;
      sum.bytes += bytes;
    }
    return sum;
  }

  diskBytes(): number {
    return bytesIn(this.cluster.dataDir(this.node));
  }

  /** Leaves out the Raft log, whose size doesn't depend on the number of jobs. */
  keptBytes(): number {
    const dataDir = this.cluster.dataDir(this.node);
    const folders = readdirSync(dataDir, { withFileTypes: true }).filter((each) => each.isDirectory() && !each.name.startsWith("log-"));
    return folders.reduce((sum, { name }) => sum + bytesIn(join(dataDir, name)), 0);
  }
}

/** Returns false if the condition still doesn't hold after `patienceMs`. */
export async function within(patienceMs: number, holds: () => boolean | Promise<boolean>, everyMs = 100): Promise<boolean> {
  for (const untilMs = performance.now() + patienceMs; !(await holds()); await wait(everyMs)) {
    if (performance.now() >= untilMs) return false;
  }
  return true;
}

export async function until(what: string, holds: () => boolean | Promise<boolean>, everyMs = 100, hours = 1): Promise<void> {
  if (!(await within(hours * 3_600_000, holds, everyMs))) throw new Error(`waited ${hours} h for ${what}`);
}
