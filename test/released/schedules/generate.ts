// Generates a program from a seed. Each program uses a random subset of the features, because with all of them at once, one limit would
// hide the others. A change here gives every seed a new program, so the pinned seeds in schedules.test.ts must then be found again.

import { Dice } from "./dice.ts";
import { BUSY_MS, type Action, type JobType, type Program, type Rate } from "./program.ts";

/** The percentage of programs that have each feature. */
const shares = { keys: 70, rates: 40, queues: 35, schedules: 45, failures: 55, faults: 35, workflows: 45, operator: 30, nodes: 25 };

type Draft = { readonly dice: Dice; readonly has: Readonly<Record<keyof typeof shares, boolean>> };
type Typed = Draft & { readonly types: readonly JobType[]; readonly plain: readonly JobType[] };

const QUEUES = ["fast", "bulk"];
const CUSTOMERS = ["ann", "bob", "cem", "dev", "eva", "fay"];

export function generate(seed: number): Program {
  const dice = new Dice(seed);
  const has = Object.fromEntries(Object.entries(shares).map(([name, share]) => [name, dice.chance(share)])) as Draft["has"];
  const plain = plainTypes({ dice, has });
  const types = [...plain, ...(has.workflows && !has.nodes ? workflowTypes({ dice, has }, plain) : [])];
  const draft = { dice, has, types, plain };
  const jobs = [...enqueues(draft), ...(has.schedules ? schedules(draft) : [])];
  const setUp = [...(has.queues ? queueLimits(draft) : []), ...(has.nodes ? [] : workers(draft))];
  const events = has.nodes ? outages(draft) : [...recoveries(draft), ...(has.operator ? interventions(draft, jobs) : [])];
  const actions = [...setUp, ...(has.failures ? brokenDependencies(draft) : []), ...jobs, ...events].toSorted((a, b) => a.atMs - b.atMs);
  return { nodes: has.nodes ? dice.several(1, 3, () => dice.pick([1, 2, 4])) : undefined, types, actions };
}

/** Most things happen early, so that they meet. */
function someTimeMs(dice: Dice): number {
  return 1_000 * dice.between(1, dice.pick([10, 60, BUSY_MS / 2_000]));
}

/** People write one pace in several ways, such as 1/1s and 60/1m. */
function rateOf(dice: Dice, gapMs: number): Rate {
  const count = dice.pick(gapMs < 1_000 ? [10, 60] : [1, 10, 60]);
  return { count, perMs: count * gapMs, burst: dice.pick([0, 0, 3, count]) };
}

function someGapMs(dice: Dice): number {
  return dice.pick([100, 1_000, 6_000, 60_000]);
}

function basicType({ dice, has }: Draft, name: string): JobType {
  return {
    name,
    takesMs: dice.pick([0, 200, 2_000, 10_000, 25_000]),
    retry: { attempts: dice.pick([1, 2, 3, 5]), delayMs: dice.pick([1_000, 5_000, 20_000]), jitter: dice.pick([0, 0, 0.1]) },
    timeoutMs: dice.pick([20_000, 60_000, 60_000, 300_000]),
    priority: dice.maybe(20, ["high", "low"]),
    queue: has.queues ? dice.maybe(75, QUEUES) : undefined,
    maxConcurrent: dice.pick([1, 1, 1, 3]),
    hasOnFailure: !has.nodes && dice.chance(30),
  };
}

function plainTypes(draft: Draft): JobType[] {
  const { dice, has } = draft;
  const usualGapMs = someGapMs(dice);
  return [has.nodes ? "http" : "export", "mail", "sync"].slice(0, dice.between(2, 3)).map((name) => {
    const type = basicType(draft, name);
    const rate = has.rates && dice.chance(80) ? rateOf(dice, dice.chance(70) ? usualGapMs : someGapMs(dice)) : undefined;
    const isAtMostOnce = dice.chance(12);
    const retry = isAtMostOnce ? { ...type.retry, attempts: 1 } : type.retry;
    return { ...type, retry, rate, isAtMostOnce, hasStep: !has.nodes && !isAtMostOnce && dice.chance(35) };
  });
}

function workflowTypes(draft: Draft, plain: readonly JobType[]): JobType[] {
  const { dice } = draft;
  return ["order", "trip"]
    .slice(0, dice.between(1, 2))
    .map((name) => ({
      ...basicType(draft, name),
      takesMs: dice.pick([0, 2_000]),
      workflow: { shape: dice.pick(["sequence", "fan-out", "race", "catch and rethrow"]), child: dice.pick(plain).name },
    }));
}

function someKeys({ dice, has }: Draft): readonly string[] | undefined {
  if (!has.keys && !has.rates) return undefined;
  return dice.maybe(85, [["ann"], ["ann"], [dice.pick(CUSTOMERS)], CUSTOMERS]);
}

function enqueues(draft: Typed): Action[] {
  const { dice, has, types } = draft;
  const each = [...types, ...dice.several(0, 3, () => dice.pick(types))];
  return each.map(({ name: type, workflow }, at) => ({
    atMs: someTimeMs(dice),
    kind: "enqueue",
    name: `${type}${at + 1}`,
    type,
    count: dice.pick(workflow === undefined ? [1, 1, 3, 6, 15] : [1, 2]),
    keys: someKeys(draft),
    inMs: dice.maybe(20, has.nodes ? [20_000] : [-30_000, 5_000, 20_000]),
    failures: has.failures ? dice.maybe(workflow === undefined ? 35 : 70, [1, 2, 9]) : undefined,
    crashAfterMs: has.nodes && has.faults ? dice.maybe(40, [100, 5_000]) : undefined,
  }));
}

function schedules(draft: Typed): Action[] {
  const { dice, has, plain } = draft;
  return dice.several(1, 2, (at) => ({
    atMs: has.nodes ? 0 : 1_000 * dice.between(0, 20),
    kind: "schedule",
    name: `timer${at + 1}`,
    type: dice.pick(plain).name,
    everyMs: dice.pick([7_000, 15_000, 60_000]),
    overlap: dice.pick(["skip", "skip", "allow", "queue", "cancel_running"]),
    misfire: dice.pick(["fire_once", "fire_all", "skip"]),
    key: someKeys(draft)?.[0],
  }));
}

function queueLimits({ dice }: Draft): Action[] {
  return QUEUES.map((queue) => ({
    atMs: 0,
    kind: "limit queue",
    queue,
    maxConcurrent: dice.maybe(60, [1, 2, 4]),
    rate: dice.chance(40) ? rateOf(dice, dice.pick([100, 1_000, 6_000])) : undefined,
    isFair: dice.chance(30),
  }));
}

/** Every type has a healthy worker, though perhaps a late one. Other workers are broken, or leave. */
function workers({ dice, has, types }: Typed): Action[] {
  const names = types.map(({ name }) => name);
  const pools = dice.chance(60) ? names.map((name) => [name]) : [names];
  const start = (name: string, own: readonly string[]): Action & { kind: "start worker" } => {
    return { atMs: 0, kind: "start worker", name, types: own, slots: dice.pick([1, 1, 2, 8]) };
  };
  const healthy = pools.map((pool, at) => ({ ...start(`steady${at + 1}`, pool), atMs: has.faults && dice.chance(25) ? 150_000 : 0 }));
  const others = dice.several(Number(has.faults), has.faults ? 2 : 0, (at) => ({
    ...start(`shaky${at + 1}`, dice.pick(pools)),
    fault: dice.maybe(70, ["fails", "fails", "hangs"]),
    stopsAfterMs: dice.chance(50) ? someTimeMs(dice) : undefined,
  }));
  return [...healthy, ...others];
}

function brokenDependencies({ dice, plain }: Typed): Action[] {
  return dice.several(1, 2, () => ({
    atMs: dice.pick([0, someTimeMs(dice)]),
    kind: "break dependency",
    type: dice.pick(plain).name,
    forMs: dice.pick([15_000, 90_000, BUSY_MS]),
  }));
}

function outages({ dice, has }: Draft): Action[] {
  return has.faults && dice.chance(50) ? [{ atMs: someTimeMs(dice), kind: "stop all nodes", forMs: dice.pick([20_000, 100_000]) }] : [];
}

/** What people do about dead letters, once the dependencies are back. They go through a workflow's family first. */
function recoveries({ dice, has, types }: Typed): Action[] {
  if (!has.failures && !has.faults) return [];
  const families = types.flatMap((type) => {
    const child = types.find(({ name }) => name === type.workflow?.child);
    return child === undefined ? [] : dice.pick([[type], [child], [child, type]]);
  });
  return [...families, ...dice.several(1, 2, () => dice.pick(types))].map(({ name: type, workflow, hasStep }, at): Action => {
    const atMs = 2 * BUSY_MS + 60_000 * at;
    if (workflow === undefined && dice.chance(30)) return { atMs, kind: "delete dead letters", type };
    const steps = workflow !== undefined || hasStep === true ? dice.maybe(90, ["resume", "resume", "resume", "fresh"]) : undefined;
    const retry = workflow !== undefined && steps === "resume" ? dice.maybe(50, ["ship"]) : undefined;
    return { atMs, kind: "redrive", type, how: dice.pick(["in bulk", "in bulk", "by id"]), steps, retry };
  });
}

function interventions({ dice, has, types }: Typed, jobs: readonly Action[]): Action[] {
  const names = jobs.flatMap((job) => (job.kind === "enqueue" ? `${job.name}.${job.count}` : job.kind === "schedule" ? job.name : []));
  const queue = dice.pick(QUEUES);
  const pausedAtMs = someTimeMs(dice);
  const pause: Action[] = [
    { atMs: pausedAtMs, kind: "pause queue", queue },
    { atMs: pausedAtMs + dice.pick([20_000, 150_000]), kind: "resume queue", queue },
  ];
  // Off the whole second, so that these don't race with the start or end of a run.
  const others = dice.several(1, 3, (): Action => {
    const atMs = someTimeMs(dice) + 10_550;
    if (dice.chance(25)) return { atMs, kind: "wake retries", type: dice.pick(types).name };
    return { atMs, kind: dice.pick(["cancel", "trigger"]), name: dice.pick(names) };
  });
  return [...(has.queues ? pause : []), ...others];
}
