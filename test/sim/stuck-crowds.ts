// Crowds of jobs that can't start, each for its own reason. Their members differ in queue, namespace, priority, key, type, tag or size.

import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { HOUR } from "../jobs/machine.ts";
import { pick } from "../schedule/random.ts";
import type { CrowdedLeader } from "./crowded-leader.ts";

type Policy = Partial<ClassSpec>;
/** Adds jobs that can't start, and returns what removes their obstacle. */
type Crowd = (world: CrowdedLeader, members: readonly Policy[]) => () => void;

export const on = (...tags: string[]): Policy => ({ placement: { tags, mode: "all" } });
const ownQueue = (name: string, at: number): string => `${name}-${at}`;
const size = (cpuMilli: number): Policy => ({ resources: { cpuMilli, memoryMib: 0 } });
const HALT = { by: "anna", atMs: 1, reason: "" };
const HOURLY = { count: 1, perMs: HOUR, burst: 0 };

/** Starts jobs that run until the returned function is called. */
function occupy(world: CrowdedLeader, name: string, policies: readonly Policy[]): { jobIds: string[]; release: () => void } {
  world.scripts.set(name, () => ({ runMs: Number.POSITIVE_INFINITY }));
  const jobIds = policies.map((policy) => world.add(name, policy));
  const isRunning = (jobId: string): boolean => world.machine.liveOf(jobId).some((slot) => world.state.occupies(slot));
  world.until(`starting ${name}`, () => jobIds.every(isRunning));
  const release = (): void => {
    world.scripts.delete(name);
    world.finish(name);
  };
  return { jobIds, release };
}

export const stuckCrowds: Readonly<Record<string, Crowd>> = {
  "no worker": (world, members) => {
    const names = members.map((_, at) => `absent-${at}`);
    for (const [at, member] of members.entries()) {
      world.add("absent", { ...member, ...(at % 2 === 0 ? on(names[at] as string) : { ...on("late"), jobType: names[at] as string }) });
    }
    return () => world.node("late", 3, ["late", ...names], names);
  },
  "a full worker": (world, members) => {
    const names = members.map((_, at) => `type-${at}`);
    world.node("full", 1, ["full"], names);
    const { release } = occupy(world, "filler", [on("full")]);
    for (const [at, member] of members.entries()) world.add("full", { ...member, ...on("full"), jobType: names[at] as string });
    return release;
  },
  "many full workers": (world, members) => {
    // Each has a gate, and those are tried in turn. So a wait grows with the number of workers, but not with that of jobs or queues.
    const nodes = members.slice(0, 12).map((_, at) => on(`own-${at}`));
    for (const at of nodes.keys()) world.node(`own-${at}`, 1, [`own-${at}`]);
    const { jobIds, release } = occupy(world, "owner", nodes);
    for (const [at, member] of members.entries()) world.add("pinned", { ...member, ...nodes[at % nodes.length] });
    return () => {
      world.finish(pick(world.random, jobIds));
      world.pass(3_000);
      release();
    };
  },
  "a paused queue": (world, members) => {
    const halts = members.map((member, at) => {
      const isOwners = at % 2 === 0;
      const queue = isOwners ? `${member.namespace ?? "default"}:paused-${at}` : ownQueue("paused", at);
      const halt = isOwners ? settingNames.ownQueueHalt(queue) : settingNames.queueHalt(queue);
      world.set(halt, HALT);
      world.add("paused", { ...member, queue });
      return halt;
    });
    return () => halts.forEach((halt) => world.set(halt, undefined));
  },
  "a full queue": (world, members) => {
    const queues = members.map((_, at) => ownQueue("limited", at >> 1));
    for (const queue of new Set(queues)) world.set(settingNames.queue(queue), { weight: 1, maxConcurrent: 1 });
    const holders = [...new Set(queues)].map((queue) => ({ queue, ...on("spacious") }));
    const { release } = occupy(world, "queueholder", holders);
    for (const [at, member] of members.entries()) world.add("limited", { ...member, queue: queues[at] as string });
    return release;
  },
  "a queue's rate": (world, members) => {
    const queues = members.map((_, at) => ownQueue("rated", at >> 2));
    for (const queue of new Set(queues)) world.set(settingNames.queue(queue), { weight: 1, rate: HOURLY });
    for (const [at, member] of members.entries()) world.add("rated", { ...member, queue: queues[at] as string });
    const rate = { count: 2, perMs: 1_000, burst: 0 };
    return () => {
      for (const queue of new Set(queues)) world.set(settingNames.queue(queue), { weight: 1, rate });
      world.age(HOUR);
    };
  },
  "a full key": (world, members) => {
    const keys = members.map(({ namespace = "default" }, at) => ({ namespace, concurrencyKey: `${namespace}/held-${at}` }));
    const holders = keys.map((key) => ({ ...key, ...on("spacious") }));
    const { release } = occupy(world, "keyholder", holders);
    for (const [at, member] of members.entries()) world.add("keyed", { ...member, ...keys[at] });
    return release;
  },
  "a key's rate": (world, members) => {
    for (const [at, member] of members.entries()) {
      const policy = { ...member, concurrencyKey: `${member.namespace ?? "default"}/rated-${at}`, rate: "1/1h" };
      for (const name of ["first", "throttled"]) world.add(name, policy);
    }
    return () => world.age(HOUR);
  },
  "its job's own run": (world, members) => {
    const serial = members.map((member) => ({ ...member, ...on("spacious"), overlap: "queue", concurrencyKey: undefined }) as const);
    const { jobIds, release } = occupy(world, "serial", serial);
    for (const jobId of jobIds) world.change({ kind: "trigger", jobId });
    return release;
  },
  "a size that no node has": (world, members) => {
    for (const [at, member] of members.entries()) world.add("huge", { ...member, ...size(5_000 + at) });
    return () => {
      world.node("huge", 4, ["main"]);
      world.set(settingNames.offer("huge"), { cpuMilli: 64_000, memoryMib: 1_024 });
    };
  },
  "a size that isn't free": (world, members) => {
    world.node("sized", 8, ["sized"]);
    const { release } = occupy(world, "large", [{ ...on("sized"), ...size(3_000) }]);
    for (const [at, member] of members.entries()) world.add("sized", { ...member, ...on("sized"), ...size(1_001 + at) });
    // Nobody has waited long enough to reserve the node.
    for (let left = 20; left > 0; left--) world.add("small", { ...on("sized"), ...size(600) });
    world.pass(3_000);
    return release;
  },
  "no room for runs": (world, members) => {
    const hog = { namespace: "hog", queue: "hog", concurrencyKey: undefined };
    const jobId = world.add("hog", { ...hog, ...on("nowhere") }, world.nowMs + 1_000 * HOUR);
    while (world.change({ kind: "trigger", jobId }));
    for (const [at, member] of members.entries()) world.add("roomless", { ...member, ...hog, queue: `hog:${at}` });
    return () => world.change({ kind: "cancel", jobId, running: "cancel" });
  },
};

/** Some are in `queues`, among the jobs that can start. */
export function crowdMembers({ random }: CrowdedLeader, name: string, count: number, queues: readonly string[]): Policy[] {
  const spread = random(4);
  return Array.from({ length: count }, (_, at) => {
    const namespace = spread === 0 ? `${name}-${at}` : "default";
    const queue = [namespace, `default:${name}-${at}`, ownQueue(name, at), pick(random, queues)][spread] as string;
    const key = random(3) === 0 && { concurrencyKey: `${namespace}/${name}-${at}` };
    return { ...on("main"), namespace, queue, priority: pick(random, ["high", "medium", "low"] as const), ...key };
  });
}
