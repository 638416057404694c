// What it costs to expire a day of finished jobs: on an idle node, and while as many new ones run.

import { setTimeout as wait } from "node:timers/promises";
import { known, progress, type Figure } from "../figure.ts";
import { checkpointed, runJobs, type Load } from "./jobs.ts";
import type { Plan } from "./plan.ts";
import { PRELOAD_MS, until, within, type Rig } from "./rig.ts";

const FREED_AIM = 0.9;
const FREED_AIM_SECONDS = 600;

/** Skips `days`, which makes `day` expire. It takes `dayBytes` on disk. */
export async function expireIdle(rig: Rig, plan: Plan, day: Load, dayBytes: number, days: number): Promise<Figure[]> {
  const [before, keptBytes, sinceMs] = [rig.usage(), rig.keptBytes(), performance.now()];
  await rig.skipDays(days);
  await expired(rig, plan, day);
  // This includes what the node reads anyway, as when it verifies its files.
  const { readBytes, writtenBytes, cpuMs } = rig.usageSince(before);
  const freed = (): number => Math.max(0, keptBytes - rig.keptBytes()) / dayBytes;
  // Giving up before the aim's time is over would look like meeting it.
  const patienceMs = plan.settleMs > 0 ? Math.max(plan.patienceMs, (FREED_AIM_SECONDS + 1) * 1_000) : 0;
  await within(sinceMs + patienceMs - performance.now(), () => freed() >= FREED_AIM, PRELOAD_MS);
  const [share, seconds] = [freed(), (performance.now() - sinceMs) / 1_000];
  const figures = known([
    { figure: "a day expires while idle: space freed", value: 100 * share, unit: "%", aim: `>= ${100 * FREED_AIM}` },
    { figure: "a day expires while idle: waited for that", value: seconds, unit: "s", aim: `<= ${FREED_AIM_SECONDS}` },
    { figure: "a day expires while idle: read per expired job", value: readBytes / day.count, unit: "bytes", aim: "< 1,024, no body" },
    { figure: "a day expires while idle: written per expired job", value: writtenBytes / day.count, unit: "bytes" },
    { figure: "a day expires while idle: processor time per expired job", value: (1_000 * cpuMs) / day.count, unit: "us" },
  ]);
  progress(figures);
  return figures;
}

/** `writtenPerJob` is what a new job costs when nothing expires. */
export async function expireUnderLoad(rig: Rig, plan: Plan, day: Load, writtenPerJob: number): Promise<Figure[]> {
  const before = rig.usage();
  await rig.skipDays(1);
  await runJobs(rig, day.count);
  await expired(rig, plan, day);
  const both = rig.usageSince(before).writtenBytes / day.count;
  const figures = known([
    { figure: "a day expires under load: written per new and expired job", value: both, unit: "bytes" },
    { figure: "a day expires under load: of that, for the expired job", value: Math.max(0, both - writtenPerJob), unit: "bytes" },
  ]);
  progress(figures);
  return figures;
}

export async function expired(rig: Rig, { settleMs }: Pick<Plan, "settleMs">, { sample }: Pick<Load, "sample">): Promise<void> {
  for (const id of sample) {
    const isGone = async (): Promise<boolean> => {
      const response = await rig.request(`/jobs/${id}`);
      await response.arrayBuffer();
      return response.status === 404;
    };
    await until(`${id} to expire`, isGone, PRELOAD_MS);
  }
  if (settleMs > 0) await checkpointed(rig);
  await wait(settleMs + PRELOAD_MS);
}
