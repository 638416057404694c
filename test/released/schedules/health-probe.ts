// Reads a simulated cluster's health. `pawl/testing` refuses the health route and never fires the `cluster` alert, so this file alone uses
// a build's internal modules. It gathers the facts about jobs and workers as src/cluster/health/monitor.ts does, and has the build judge
// them. If you add such a fact there, add it here.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Leadership } from "../../../src/cluster/leading/leadership.ts";
import type * as Conditions from "../../../src/jobs/health/conditions.ts";
import type * as FullSlots from "../../../src/jobs/health/full-slots.ts";
import type * as Facts from "../../../src/jobs/health/state-facts.ts";
import type * as Stuck from "../../../src/jobs/health/stuck-runs.ts";
import type { State } from "../../../src/jobs/state.ts";
import type * as Fast from "../../../src/planner/fast-schedules.ts";
import type { SimulatedClock } from "../../../src/testing/clock.ts";
import { START_MS } from "./program.ts";
import { HEALTH_SAMPLE_MS, type HealthSample } from "./record.ts";

/** Returns a list that fills with samples of the next simulated cluster that opens. */
export type HealthProbe = () => readonly HealthSample[];

type Cluster = { readonly state: State; readonly leadership?: Leadership; readonly options: { readonly clock: SimulatedClock } };
type Internals = typeof Conditions &
  typeof Facts &
  Partial<typeof FullSlots & typeof Fast> &
  typeof Stuck & { readonly SimulatedCluster: { readonly prototype: { open(this: Cluster): Promise<void> } } };

const MODULES = ["testing/cluster", "jobs/health/conditions", "jobs/health/state-facts", "jobs/health/stuck-runs"];
/** The last release lacks these. */
const NEW_MODULES = ["jobs/health/full-slots", "planner/fast-schedules"];

export async function healthProbe(checkout: string): Promise<HealthProbe> {
  const fileOf = (name: string): string => join(checkout, "dist", `${name}.js`);
  if (!MODULES.every((name) => existsSync(fileOf(name)))) return () => [];
  const files = [...MODULES, ...NEW_MODULES].map(fileOf).filter((file) => existsSync(file));
  const internals = Object.assign({}, ...(await Promise.all(files.map((file) => import(pathToFileURL(file).href))))) as Internals;
  const { prototype } = internals.SimulatedCluster;
  const { open } = prototype;
  return () => {
    const samples: HealthSample[] = [];
    prototype.open = function () {
      prototype.open = open;
      watch(internals, this, samples);
      return open.call(this);
    };
    return samples;
  };
}

function watch(internals: Internals, cluster: Cluster, samples: HealthSample[]): void {
  const { judgeHealth, stateFacts, waitFacts, StuckRunWatch, FullSlotWatch, fastSchedules } = internals;
  const { state } = cluster;
  const { clock } = cluster.options;
  const stuckRuns = new StuckRunWatch(state);
  const fullSlots = FullSlotWatch && new FullSlotWatch(state);
  const findingsOf = (leadership: Leadership): string[] => {
    const { nowMs } = clock;
    const slotWaits: Stuck.SlotWait[] = [];
    const waits = waitFacts(state, (onNoNode) => leadership.waits(onNoNode, (wait) => slotWaits.push(wait)));
    const { unfit } = leadership.waits();
    const seen = { nowMs, monotonicMs: nowMs, slotWaits, silent: leadership.desk.silent, unfit };
    const watched = { stuck: stuckRuns.look(seen), slotHolders: fullSlots?.look(seen) ?? [], fastSchedules: fastSchedules?.(state) ?? [] };
    const findings = judgeHealth({ ...stateFacts(state), ...waits, ...watched, unfit, nowMs, members: [], hasMajority: true });
    const worst = findings.find((each) => each.class !== "note")?.class;
    return [...new Set([...(worst === undefined ? [] : [worst]), ...findings.map((each) => `${each.class} ${each.code}`)])];
  };
  const sample = (): void => {
    samples.push({ atMs: clock.nowMs - START_MS, findings: cluster.leadership === undefined ? [] : findingsOf(cluster.leadership) });
    clock.after(HEALTH_SAMPLE_MS, sample);
  };
  // Off the whole second, so that a sample doesn't catch a run between falling due and starting.
  clock.after(HEALTH_SAMPLE_MS + 751, sample);
}
