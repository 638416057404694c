// One trial: a new cluster and its applications meet a fault that lasts. The load is paced by the clock, however slow the calls become.

import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { messageOf, PawlError } from "../../../src/base/errors.ts";
import type { Client } from "../../../src/client/index.ts";
import { seeded } from "../../schedule/random.ts";
import { underLoad } from "../../support/load.ts";
import { until } from "../../support/processes.ts";
import type { ChaosNode } from "../node.ts";
import { Stage, type StageOptions } from "../stage.ts";
import { whole } from "../trial.ts";
import { HttpApplication, LibraryApplication, variants, type Application } from "./application.ts";
import { Balancer } from "./balancer.ts";
import { LOAD_MS, type LastingFault, type Members } from "./faults.ts";
import { figuresOf, isWaiting, type Outcome } from "./figures.ts";

const PACE_MS = 200;
/** Long enough that several jobs run at once, and so every node gets some. One worker alone can keep up. */
const JOB_MS = 800;
const WARM_UP_MS = 1_000;
const LONG_JOB_MS = 600_000;
const HEALTH_EVERY_MS = 250;
const SETTLE_WITHIN_MS = 40_000;
const SETTLE_EVERY_MS = 500;
/** How many of an application's waiting jobs are looked up at a time. */
const LOOKUPS_MAX = 10;

export type TrialOptions = {
  readonly network: StageOptions["network"];
  readonly loadMs?: number;
  /** Keeps the logs. */
  readonly keep?: boolean;
};

export async function tryLastingFault(fault: LastingFault, { network, loadMs = LOAD_MS, keep = false }: TrialOptions): Promise<Outcome> {
  const extras = { withDiskFaults: fault.needs === "disk", withFakeClocks: false, withSmallDisk: false };
  const stage = await Stage.open({ ids: ["web1", "web2", "web3"], network, random: seeded(1), ...extras });
  const trial = new LastingTrial(fault, stage);
  // A frozen process wouldn't notice that this one has ended.
  const kill = (): void => trial.kill();
  process.once("exit", kill);
  let keepsFolder = keep;
  try {
    return await trial.run(loadMs);
  } catch (error) {
    keepsFolder = true;
    throw new Error(`${fault.name}: ${messageOf(error)}\nthe logs are in ${stage.folder}`, { cause: error });
  } finally {
    process.off("exit", kill);
    kill();
    await stage.close(keepsFolder);
  }
}

class LastingTrial {
  private readonly fault: LastingFault;
  private readonly stage: Stage;
  private readonly balancer: Balancer;
  private readonly libraries: readonly LibraryApplication[];
  private readonly healthMs: Record<string, number> = {};
  private isOver = false;

  constructor(fault: LastingFault, stage: Stage) {
    this.fault = fault;
    this.stage = stage;
    this.balancer = new Balancer(stage.nodes);
    this.libraries = variants.map((variant) => new LibraryApplication(variant, stage, this.balancer));
  }

  async run(loadMs: number): Promise<Outcome> {
    const { fault, stage, libraries } = this;
    const members = await this.startCluster();
    await this.startApplications(members);
    const member = fault.victim === "leader" ? members.leader : members.follower;
    const client = stage.clientWithout(member);
    const applications = fault.backlog ? libraries : [...libraries, new HttpApplication(client, stage.ledger)];
    await this.offerLoad(applications, WARM_UP_MS);
    await until("the first jobs start", 30_000, () => applications.every(({ jobs }) => jobs.every((job) => job.startsAtMs.length > 0)));
    // Starting so many processes can cause an election on a busy machine.
    await until("the first leader leads", 30_000, async () => {
      if ((await stage.leader()) === members.leader) return true;
      await stage.client.cluster.transfer(members.leader.id).catch(ignoreRefusal);
      return false;
    });

    const workers = libraries.flatMap((application) => application.workers.slice(0, 1));
    this.balancer.balance();
    await fault.strike({ stage, member, workers });
    const struckAtMs = Date.now();
    const watching = this.watchHealth(client, fault.victim === "workers" ? workers.map(({ name }) => name) : [member.id], struckAtMs);
    const loading = fault.backlog ? this.offerBacklog(fault.backlog) : this.offerLoad(applications, loadMs);
    await Promise.all([watching, loading.then(() => this.settle(client, applications))]);
    const times = { struckAtMs, windowMs: fault.windowMs, endAtMs: Date.now() };
    const figures = Object.fromEntries(applications.map(({ name, jobs }) => [name, figuresOf(jobs, times)]));
    return { fault: fault.name, network: stage.network.kind, windowMs: fault.windowMs, applications: figures, healthMs: this.healthMs };
  }

  kill(): void {
    this.isOver = true;
    for (const application of this.libraries) application.kill();
    for (const node of this.stage.nodes) node.strike();
    this.balancer.close();
  }

  private async startCluster(): Promise<Members> {
    const { stage } = this;
    for (const node of stage.nodes) {
      const plugin = { PAWL_PLUGINS: `block=${join(import.meta.dirname, "plugin.ts")}`, PAWL_WORKER_TAGS: node.id };
      if (this.fault.needs === "plugin") node.env = plugin;
      node.start();
    }
    await whole(stage);
    const leader = await stage.leader();
    const [follower, other] = stage.nodes.filter((node) => node !== leader) as [ChaosNode, ChaosNode];
    return { leader, follower, other };
  }

  private async startApplications(members: Members): Promise<void> {
    const { fault, stage, libraries } = this;
    const homes = fault.homes.map((role) => members[role]);
    await Promise.all(libraries.map((application) => application.start(homes)));
    const workers = libraries.flatMap((application) => application.workers);
    await until("all workers have connected", 30_000, async () => {
      const known = new Set((await stage.client.nodes.list()).map((node) => node.node_id));
      return workers.every(({ name }) => known.has(name));
    });
    if (fault.backlog) return;
    // One for each worker. It starts again if that worker loses its lease.
    for (const application of libraries) for (const _ of homes) application.enqueue({ takesMs: LONG_JOB_MS, isAtMostOnce: false });
  }

  /** Two of every five jobs run at most once. That pattern falls in step with neither two workers nor three members. */
  private async offerLoad(applications: readonly Application[], forMs: number): Promise<void> {
    const beganMs = performance.now();
    for (let beat = 0; beat * PACE_MS < forMs; beat++) {
      await pause(Math.max(0, beganMs + beat * PACE_MS - performance.now()));
      for (const application of applications) application.enqueue({ takesMs: JOB_MS, isAtMostOnce: beat % 5 < 2 });
    }
  }

  private async offerBacklog({ jobs, takesMs }: NonNullable<LastingFault["backlog"]>): Promise<void> {
    const batch = 20;
    for (let sent = 0; sent < jobs; sent += batch) {
      for (const application of this.libraries) for (let i = 0; i < batch; i++) application.enqueue({ takesMs, isAtMostOnce: false });
      await until("the calls return", 30_000, () => this.libraries.every((each) => each.jobs.every((job) => "returnedAtMs" in job)));
    }
  }

  /** Waits until every job has started or ended. What still waits after the bound shows in the figures. */
  private async settle(client: Client, applications: readonly Application[]): Promise<void> {
    const beganMs = performance.now();
    do {
      const waiting = applications.flatMap(({ jobs }) => jobs.filter(isWaiting).slice(0, LOOKUPS_MAX));
      if (waiting.length === 0) break;
      for (const job of waiting) if (job.id !== undefined) job.hasEnded = await hasEnded(client, job.id);
      // This also lets the report of a start arrive, if the job has ended by running.
      await pause(SETTLE_EVERY_MS);
    } while (performance.now() - beganMs < underLoad(SETTLE_WITHIN_MS));
    this.isOver = true;
  }

  private async watchHealth(client: Client, names: readonly string[], struckAtMs: number): Promise<void> {
    while (!this.isOver) {
      const health = await client.cluster.health().catch(ignoreRefusal);
      for (const { code, text, node_id: id } of [...(health?.problems ?? []), ...(health?.notes ?? [])]) {
        if (names.some((name) => name === id || text.includes(name))) this.healthMs[code] ??= Date.now() - struckAtMs;
      }
      await pause(HEALTH_EVERY_MS);
    }
  }
}

async function hasEnded(client: Client, id: string): Promise<boolean> {
  const job = await client.jobs.get(id).catch(ignoreRefusal);
  return job !== undefined && ["completed", "failed", "unknown"].includes(job.status);
}

function ignoreRefusal(error: unknown): undefined {
  if (error instanceof PawlError) return undefined;
  throw error;
}
