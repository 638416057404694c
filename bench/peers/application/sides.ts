// The scheduler setups (sides) that the application benchmark compares, and how to start their servers.

import { fork } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { BenchCluster, type BenchNode } from "../../cluster.ts";
import { scrape } from "../../scrape.ts";
import { pawl } from "../pawl.ts";
import type { Peer } from "../peer.ts";
import type { Facts } from "../side.ts";
import { Store } from "../stores.ts";
import { type CallCounts, callsOf, countingEnv } from "./calls.ts";
import { type PawlAccess, type SchedulerAccess, variants } from "./driver.ts";
import { orderLoads } from "./order-rows.ts";

export const THIS_BUILD = join(import.meta.dirname, "..", "..", "..");
/**
 * Pawl doesn't prefetch, so this is the most jobs that its worker holds at once. For comparison, graphile-worker holds 524 jobs in this
 * benchmark, and pg-boss holds 2,000.
 */
const CONCURRENCY = 2_000;
const FLEET_CONNECTIONS = 1_000;

/** What a scheduler is set up for. A fleet needs low latency and many connections. */
export type Purpose = "throughput" | "latency" | "fleet" | "orders";

export type RunningScheduler = {
  readonly access: SchedulerAccess;
  /** Only Pawl has one. */
  readonly cluster?: BenchCluster;
  /** The servers' processes. */
  pids(): number[];
  calls?(): Promise<CallCounts>;
  /** Whether the completions of all `total` jobs since the start are stored. */
  isDone(total: number): Promise<boolean>;
  /** Whether the scheduler has finished its background work for completed jobs, as far as it can tell. */
  isQuiet(): Promise<boolean>;
  stop(): Promise<void>;
};

export type ApplicationSide = {
  /** Selects the side on the command line. */
  readonly key: string;
  readonly facts: Facts;
  readonly hasHttp: boolean;
  readonly hasFleet: boolean;
  /** The names of the rows with records that it can run. */
  readonly orderRows: readonly string[];
  readonly polls?: boolean;
  start(purpose: Purpose): Promise<RunningScheduler>;
};

/** Returns the Pawl setups to compare: one node and three nodes, through each API of this build and of the others. */
export function pawlSides(otherBuilds: readonly string[] = [], concurrency = CONCURRENCY): ApplicationSide[] {
  const pair = (name: string, api: PawlAccess["api"], build: string): ApplicationSide[] =>
    ([1, 3] as const).map((nodes) => pawlSide(name, nodes, { api, build: resolve(build), concurrency }));
  const others = otherBuilds.flatMap((build) => {
    const name = basename(resolve(build));
    const hasLibrary = existsSync(join(build, "dist", "library"));
    return [...(hasLibrary ? pair(`${name}-pawl`, "library", build) : []), ...pair(`${name}-client`, "client", build)];
  });
  return [...pair("pawl", "library", THIS_BUILD), ...pair("client", "client", THIS_BUILD), floorSide(concurrency), ...others];
}

/** The library's setups again, once for each variant of a job. Their keys are like "pawl1+tls". */
export function variantSides(otherBuilds: readonly string[] = [], concurrency = CONCURRENCY): ApplicationSide[] {
  const builds = [
    ["pawl", THIS_BUILD],
    ...otherBuilds.map((build) => [`${basename(resolve(build))}-pawl`, resolve(build)] as const),
  ] as const;
  return builds.flatMap(([name, build]) =>
    ([1, 3] as const).flatMap((nodes) =>
      variants.map((variant) => {
        const { key, facts, ...side } = pawlSide(name, nodes, { api: "library", build, concurrency, variant });
        return { ...side, key: `${key}+${variant}`, facts: { ...facts, name: `${facts.name}, ${variant}` } };
      }),
    ),
  );
}

export function pawlSide(name: string, nodes: 1 | 3, how: Omit<PawlAccess, "servers" | "token">): ApplicationSide {
  const { facts } = pawl(nodes);
  const remote = `${how.api === "library" ? "the job library" : "createClient and createWorker"}, concurrency ${how.concurrency}`;
  const variant = {
    name: facts.name.replace("pawl", name),
    versions: how.build === THIS_BUILD ? facts.versions : "another build of pawl",
    bulk: "-",
    handling: remote,
    ticking: "-",
  };
  return {
    key: `${name}${nodes}`,
    facts: { ...facts, ...(name === "pawl" ? { handling: `rows A to E: ${remote}; rows 2 to 4: ${facts.handling}` } : variant) },
    hasHttp: true,
    hasFleet: true,
    orderRows: how.api === "library" ? Object.keys(orderLoads) : [],
    async start(purpose) {
      const hasTls = how.variant === "tls";
      const cluster = await BenchCluster.start({ nodes, hasTls, build: how.build, env: purpose === "fleet" ? countingEnv : {} });
      const members = await cluster.leaderFirst();
      const caFile = hasTls ? join(cluster.folder, "ca.pem") : undefined;
      const metric = async (key: string): Promise<number> => (await scrape(cluster, members[0] as BenchNode)).get(key) ?? 0;
      return {
        access: { ...how, servers: members.map(({ api }) => api), token: cluster.token, caFile },
        cluster,
        pids: () => members.map(({ pid }) => pid),
        calls: () => callsOf(cluster),
        isDone: async (total) => (await metric('pawl_executions_total{status="completed"}')) >= total,
        isQuiet: async () => (await metric("pawl_jobs_unarchived")) === 0,
        stop: () => cluster.stop(),
      };
    },
  };
}

function floorSide(concurrency: number): ApplicationSide {
  const about = { versions: "not a scheduler: node:http, two threads and LevelDB", durability: "every write synced; one copy" };
  return {
    key: "floor",
    facts: { name: "floor", ...about, bulk: "-", handling: `the job library, concurrency ${concurrency}`, ticking: "-" },
    hasHttp: true,
    hasFleet: false,
    orderRows: [],
    async start() {
      const child = fork(join(import.meta.dirname, "floor.ts"));
      const exited = once(child, "exit");
      const [port] = await Promise.race([once(child, "message"), exited]);
      if (child.exitCode !== null) throw new Error("the floor's server didn't start");
      const server = `http://127.0.0.1:${port}`;
      return {
        access: { api: "library", build: THIS_BUILD, concurrency, servers: [server], token: "none" },
        pids: () => [child.pid ?? 0],
        isDone: async (total) => ((await (await fetch(server)).json()) as { completed: number }).completed >= total,
        isQuiet: async () => true,
        async stop() {
          if (child.connected) child.disconnect();
          await exited;
        },
      };
    },
  };
}

export function applicationPeer(peer: Peer): ApplicationSide {
  return {
    key: peer.facts.name,
    facts: peer.facts,
    hasHttp: false,
    orderRows: Object.keys(orderLoads).filter((name) => name !== "retries" || peer.retriesQuickly),
    polls: peer.store !== "redis",
    hasFleet: true,
    async start(purpose) {
      const forLatency = purpose !== "throughput";
      const store = await Store.start(peer.store, purpose === "fleet" ? [`max_connections=${FLEET_CONNECTIONS}`] : []);
      const caller = await peer.open(store.at, forLatency).catch(async (error: unknown) => {
        await store.stop();
        throw error;
      });
      return {
        access: { peer: peer.facts.name, at: store.at, forLatency },
        pids: () => store.pids(),
        isDone: async () => (await caller.remaining()) === 0,
        isQuiet: async () => true,
        stop: () => caller.close().finally(() => store.stop()),
      };
    },
  };
}
