// The faults that last, and the aims for each. None is repaired during its trial, but a blocked main thread goes on after the load ends.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../support/processes.ts";
import type { ChaosNode } from "../node.ts";
import type { Stage } from "../stage.ts";
import { send, type Program } from "./application.ts";
import type { Aims, FaultAims } from "./figures.ts";

/** Longer than a lease, so that a run that loses its lease is seen to start again. */
export const LOAD_MS = 22_000;
/** A promise of docs/promises.md. */
const START_WITHIN_MS = 10_000;

export type Members = { readonly leader: ChaosNode; readonly follower: ChaosNode; readonly other: ChaosNode };
/** `workers` has the first worker of each application. */
export type Scene = { readonly stage: Stage; readonly member: ChaosNode; readonly workers: readonly Program[] };

export type LastingFault = FaultAims & {
  readonly name: string;
  /** For the manual. */
  readonly title: string;
  readonly victim: "leader" | "follower" | "workers";
  /** For each worker of an application, the member that it calls first. */
  readonly homes: readonly (keyof Members)[];
  /** How long Pawl may take to notice. */
  readonly windowMs: number;
  readonly needs?: "disk" | "namespaces" | "plugin";
  /** Replaces the steady load. */
  readonly backlog?: { readonly jobs: number; readonly takesMs: number };
  strike(scene: Scene): unknown;
};

const promised: Aims = { latestLaterStartMs: START_WITHIN_MS, neverRanLater: 0, neverRanAtLeastOnce: 0 };
const slowlyNoticed = { windowMs: 3_000, aims: promised };
const hung = { windowMs: 3_000, aims: { ...promised, latestLaterStartMs: 1_000 } };
const killed = { ...hung, windowMs: 500 };
const silent = { ...slowlyNoticed, libraryAims: { longestCallMs: 4_000, failedCalls: 0, latestStartMs: 8_000, repeated: 0, neverRan: 0 } };

const onFollower = { victim: "follower", homes: ["follower", "other"] } as const;
const onWorkers = { victim: "workers", homes: ["follower", "other"] } as const;

async function blockMainThread({ stage, member }: Scene): Promise<void> {
  const file = join(stage.folder, "blocked");
  const schedule = { at: new Date().toISOString() };
  // The reply may have to wait for the blocked thread, so another member takes the call.
  const payload = { file, forMs: LOAD_MS };
  await stage.clientWithout(member).jobs.submit({ job_type: "block", schedule, payload, placement: { tags: [member.id] } });
  await until("the plugin runs", 10_000, () => existsSync(file));
}

async function breakWorkers({ workers }: Scene): Promise<void> {
  for (const worker of workers) send(worker, { kind: "break" });
  await until("the workers are broken", 10_000, () => workers.every((worker) => worker.isBroken));
}

export const lastingFaults: readonly LastingFault[] = [
  {
    name: "leader-killed",
    title: "The leader is killed",
    victim: "leader",
    homes: ["leader", "other"],
    ...slowlyNoticed,
    strike: ({ member }) => member.strike(),
  },
  { name: "follower-killed", title: "A follower is killed", ...onFollower, ...killed, strike: ({ member }) => member.strike() },
  {
    name: "member-frozen",
    title: "The application's member, the leader, freezes",
    victim: "leader",
    homes: ["leader", "leader"],
    ...silent,
    strike: ({ member }) => member.signal("SIGSTOP"),
  },
  {
    name: "member-vanished",
    title: "The application's member, a follower, vanishes",
    victim: "follower",
    homes: ["follower", "follower"],
    needs: "namespaces",
    ...silent,
    strike: ({ stage, member }) => stage.network.unplug?.(member.id),
  },
  {
    name: "peer-port-blocked",
    title: "The leader's peer port drops incoming packets",
    victim: "leader",
    homes: ["follower", "leader"],
    ...slowlyNoticed,
    strike: ({ stage, member }) => stage.network.blockPeerPort(member.id),
  },
  {
    name: "main-thread-blocked",
    title: `A plugin blocks a follower's main thread for ${LOAD_MS / 1_000} s`,
    needs: "plugin",
    ...onFollower,
    ...hung,
    strike: blockMainThread,
  },
  {
    name: "fsync-hung",
    title: "A follower's disk hangs",
    needs: "disk",
    ...onFollower,
    ...hung,
    strike: ({ member: { options } }) => options.disk?.set([{ call: "sync", hang: true, path: options.dataDir }]),
  },
  {
    name: "fsync-slow",
    title: "A follower's disk takes 1.5 s to sync",
    needs: "disk",
    ...onFollower,
    ...slowlyNoticed,
    strike: ({ member: { options } }) => options.disk?.set([{ call: "sync", delayMs: 1_500, path: options.dataDir }]),
  },
  {
    name: "worker-killed",
    title: "One of two workers is killed",
    ...onWorkers,
    ...killed,
    strike: ({ workers }) => workers.map(({ child }) => child.kill("SIGKILL")),
  },
  {
    name: "worker-frozen",
    title: "One of two workers freezes",
    ...onWorkers,
    ...slowlyNoticed,
    strike: ({ workers }) => workers.map(({ child }) => child.kill("SIGSTOP")),
  },
  {
    name: "worker-broken",
    title: "One of four workers fails every job, with a backlog of 300",
    victim: "workers",
    homes: ["follower", "other", "leader", "follower"],
    windowMs: 0,
    backlog: { jobs: 300, takesMs: 2_000 },
    aims: { neverRan: 3, stillWaiting: 0, failedCalls: 0 },
    strike: breakWorkers,
  },
];

export function lastingFault(name: string): LastingFault {
  const found = lastingFaults.find((fault) => fault.name === name);
  if (found === undefined) throw new Error(`there is no fault ${name}`);
  return found;
}
