// Owns: the list of benchmarks. Each measures either "full", as docs/benchmarks.md reports it, or "smoke", a moment that shows that
// the measurement itself works. Each has a section in results.md or parts.md that says what is measured and what is not.

import { benchBurst, benchReminders } from "./burst.ts";
import { benchAged } from "./aged.ts";
import { benchCopies, benchGrowth } from "./aged/growth.ts";
import { benchApply } from "./apply.ts";
import { benchCampaign } from "./campaign.ts";
import { benchChains } from "./chains.ts";
import { benchClusters } from "./clusters.ts";
import { benchCustomers } from "./customers.ts";
import { benchDashboard } from "./dashboard.ts";
import { benchDay, benchHundred } from "./day.ts";
import type { BenchOptions, Figure, Scale } from "./figure.ts";
import { benchEnded } from "./ended.ts";
import { benchEdge, benchWear } from "./edge.ts";
import { benchHistory } from "./history.ts";
import { benchLogins } from "./logins.ts";
import { benchLoop } from "./loop.ts";
import { benchOperations } from "./operations.ts";
import { benchPython } from "./python.ts";
import { benchTurns } from "./turns.ts";
import { benchQueues } from "./queues.ts";
import { benchRecovery } from "./recovery.ts";
import { benchGrown, benchScale } from "./scale.ts";
import { benchScaling } from "./scaling.ts";
import { benchSeries } from "./series.ts";
import { benchSleepers } from "./sleepers.ts";
import { benchStart } from "./start.ts";
import { benchSteps } from "./steps.ts";
import { benchSubmit } from "./submit.ts";
import { benchPeak, benchQuiet, benchSustained } from "./sustained.ts";
import { benchTenfold } from "./tenfold.ts";
import { benchWaiting } from "./waiting.ts";
import { benchWorkers } from "./workers.ts";
import { benchWaiters, benchWorkflows } from "./workflows.ts";

export type Bench = {
  readonly name: string;
  readonly about: string;
  /** One that is run for each of these, and kept apart as <name>-<nodes>. */
  readonly nodes?: readonly (1 | 3)[];
  readonly run: (scale: Scale, options: BenchOptions) => Promise<Figure[]>;
};

export type BenchRun = Omit<Bench, "nodes"> & { readonly nodes?: 1 | 3 };

export const benches: readonly Bench[] = [
  { name: "scale", about: "ten million schedules", nodes: [1, 3], run: benchScale },
  { name: "sustained", about: "50,000 runs a second for ten minutes", run: benchSustained },
  { name: "peak", about: "100,000 runs a second for a minute", run: benchPeak },
  { name: "quiet", about: "lateness at 1,000 runs a second", run: benchQuiet },
  { name: "day", about: "1,157 jobs a second that each fail twice, for ten minutes", nodes: [1, 3], run: benchDay },
  { name: "hundred", about: "the rate of such jobs on a hundred workers", run: benchHundred },
  { name: "scaling", about: "half-second jobs on 1 to 100 workers, with one, three and five members", run: benchScaling },
  { name: "clusters", about: "recurring runs on one cluster and on two", run: benchClusters },
  { name: "burst", about: "a million jobs due in one second", run: benchBurst },
  { name: "reminders", about: "bursts with payloads, handlers and http requests", run: benchReminders },
  { name: "series", about: "a million recurring events, a tenth of them due within a minute", run: benchSeries },
  { name: "campaign", about: "a million messages, paused, resumed and cancelled under an outage", run: benchCampaign },
  { name: "waiting", about: "a million due jobs that no node can take", run: benchWaiting },
  { name: "customers", about: "two million customers with their own key, window and rate", run: benchCustomers },
  { name: "queues", about: "a start while 100,000 queues wait", run: benchQueues },
  { name: "chains", about: "jobs that run after others", run: benchChains },
  { name: "steps", about: "runs of ten durable steps, beside DBOS", run: benchSteps },
  { name: "sleepers", about: "a million sleeping runs", run: benchSleepers },
  { name: "workflows", about: "workflows, beside DBOS and plain jobs", run: benchWorkflows },
  { name: "waiters", about: "the memory of a million waiting workflows", run: benchWaiters },
  { name: "operations", about: "ten million jobs paused by one command", run: benchOperations },
  { name: "submit", about: "2,000 single creates a second from 50 clients", nodes: [1, 3], run: benchSubmit },
  { name: "apply", about: "100,000 jobs planned by `pawl apply`", run: benchApply },
  { name: "tenfold", about: "everyday operations at a usual size and at ten times that", run: benchTenfold },
  { name: "logins", about: "wrong passwords while jobs run", run: benchLogins },
  { name: "turns", about: "the longest turn of each thread under the costliest inputs", run: benchTurns },
  { name: "workers", about: "idle, vanishing and busy workers", run: benchWorkers },
  { name: "python", about: "no-ops run by one Python process", run: benchPython },
  { name: "aged", about: "five million finished jobs of 1 KB, and 200,000 dead letters", run: benchAged },
  { name: "aged-growth", about: "new jobs, reads and restarts at ten and 50 million finished jobs", run: benchGrowth },
  { name: "aged-copies", about: "a join, backups and a restore at those sizes", run: benchCopies },
  { name: "ended", about: "2,000 one-off jobs a second that finish and expire", run: benchEnded },
  { name: "loop", about: "delays of the core threads", run: benchLoop },
  { name: "recovery", about: "a restart and a join with a million schedules", run: benchRecovery },
  { name: "grown", about: "fifty million schedules on one node", run: benchGrown },
  { name: "start", about: "a node's start and its idle memory", run: benchStart },
  { name: "edge", about: "many schedules on a real kernel with 256 MB", run: benchEdge },
  { name: "wear", about: "what a small machine writes to its disk", run: benchWear },
  { name: "history", about: "thirty million finished runs", run: benchHistory },
  { name: "dashboard", about: "the dashboard's queries on ten million schedules", run: benchDashboard },
];

/** The runs of a benchmark: one, or one for each number of nodes. */
export function runsOf({ nodes, ...bench }: Bench): BenchRun[] {
  if (nodes === undefined) return [bench];
  return nodes.map((count) => ({ ...bench, name: `${bench.name}-${count}`, nodes: count }));
}
