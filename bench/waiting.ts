// Measures how a backlog affects a load of 1,000 runs a second. The backlog is a million due jobs that no node can run.

import { setTimeout as wait } from "node:timers/promises";
import { load } from "./bulkload.ts";
import { type BenchOptions, type Figure, known, type Scale } from "./figure.ts";
import { Ticking } from "./ticking.ts";
import { latenessMs, loopFigures, totalUs, watch } from "./window.ts";

const PER_SECOND = 1_000;

export async function benchWaiting(scale: Scale, { jobs = 1_000_000, nodes = 1 }: BenchOptions): Promise<Figure[]> {
  const plan =
    scale === "full"
      ? { jobs, perSecond: PER_SECOND, seconds: 30, settleMs: 15_000 }
      : { jobs: 300, perSecond: 20, seconds: 1, settleMs: 0 };
  return Ticking.with({ nodes }, plan.perSecond, plan.settleMs, async ({ cluster, nodes: all }) => {
    const alone = await watch(cluster, all, plan.seconds);
    await load(cluster, all, { kind: "absent", count: plan.jobs });
    await wait(plan.settleMs);
    const beside = await watch(cluster, all, plan.seconds);
    const [aloneMs, besideMs] = [latenessMs(alone, 0.99), latenessMs(beside, 0.99)];
    const [aloneUs, besideUs] = [totalUs(alone) ?? Number.NaN, totalUs(beside) ?? Number.NaN];
    return [
      ...known([
        { figure: "due jobs that no node can take", value: plan.jobs, unit: "jobs" },
        { figure: "other runs", value: beside.completedPerSecond, unit: "/s" },
        { figure: "lateness p99 without them", value: aloneMs, unit: "ms" },
        { figure: "lateness p99 with them", value: besideMs, unit: "ms" },
        { figure: "lateness p99, with / without", value: besideMs / aloneMs, unit: "times", aim: "<= 1.2" },
        { figure: "processor time per run, with / without", value: besideUs / aloneUs, unit: "times" },
      ]),
      ...loopFigures(beside),
    ];
  });
}
