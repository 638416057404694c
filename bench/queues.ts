// What a start costs a node while the same backlog waits in a hundred queues, or in a hundred thousand.

import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { connect, defineJob } from "../src/library/index.ts";
import { Rig, until } from "./aged/rig.ts";
import { known, type BenchOptions, type Figure, type Scale } from "./figure.ts";

const JOBS_AT_ONCE = 1_000;
const FEW_QUEUES = 100;
const SLOTS = 10;
const ROUNDS = 5;

export async function benchQueues(scale: Scale, { jobs = 100_000 }: BenchOptions): Promise<Figure[]> {
  const count = scale === "full" ? jobs : JOBS_AT_ONCE;
  const costOf = (queues: number): Promise<number> =>
    Rig.with(join(import.meta.dirname, ".."), (rig) => medianCostUs(rig, count, queues), { atMs: Date.now() });
  const [few, many] = await Promise.all([costOf(FEW_QUEUES), costOf(count)]);
  return known([
    { figure: "waiting jobs", value: count, unit: "jobs" },
    { figure: `processor time per start, ${FEW_QUEUES} queues`, value: few, unit: "us" },
    { figure: "processor time per start, a queue for each job", value: many, unit: "us" },
    { figure: "ratio", value: many / few, unit: "times", ...(scale === "full" && { aim: "<= 1.5" }) },
  ]);
}

/** The first round warms the node up. */
async function medianCostUs(rig: Rig, count: number, queues: number): Promise<number> {
  let ran = 0;
  const report = defineJob("report", { run: () => wait(2, ++ran).then(() => undefined) });
  await using pawl = connect({ servers: rig.node.api, token: rig.cluster.token });
  for (let made = 0; made < count; made += JOBS_AT_ONCE) {
    await Promise.all(
      Array.from({ length: JOBS_AT_ONCE }, (_, at) => pawl.enqueue(report, undefined, { queue: `:${(made + at) % queues}` })),
    );
  }
  void pawl.work([report], { concurrency: SLOTS });
  const costs: number[] = [];
  for (let round = 0; round <= ROUNDS; round++) {
    const [before, from] = [rig.usage(), ran];
    await until("the jobs to run", () => ran >= from + count / 20, 5);
    if (round > 0) costs.push((1_000 * rig.usageSince(before).cpuMs) / (ran - from));
  }
  return costs.toSorted((one, other) => one - other)[Math.floor(ROUNDS / 2)] as number;
}
