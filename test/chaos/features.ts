// Adds a chain, a concurrency key and an alert to a chaos run's load, and collects the evidence for featurejudge.ts.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import type { Execution, NewJob } from "../../src/client/index.ts";
import { seeded } from "../schedule/random.ts";
import { root, until } from "../support/processes.ts";
import { ALERT, diamond, keyLimits, type FeatureEvidence } from "./featurejudge.ts";
import { acknowledged } from "./load.ts";
import type { Stage } from "./stage.ts";
import { Targets, type Behavior } from "./targets.ts";

const BROKEN = "always-fails";
/** How long a node may take to fetch missing history after a snapshot. It needs that history to name upstream executions. */
const HISTORY_WITHIN_MS = 60_000;
const RAISED_WITHIN_MS = 180_000;
const READS_AT_ONCE = 16;

const recurringIds = [diamond.first, BROKEN, ...Object.keys(keyLimits)];
/** Ordered so that each job comes after those that can trigger it. */
export const featureIds: readonly string[] = [...recurringIds, ...diamond.branches, diamond.join, ALERT];

export class Features {
  private readonly stage: Stage;
  private readonly targets: Targets;
  private calmTimer: NodeJS.Timeout | undefined;

  constructor(stage: Stage, seed: number) {
    this.stage = stage;
    this.targets = new Targets(stage.network.host, seeded(seed));
  }

  /** Call before any other job exists, so the alert sees every failure. The mock stops injecting faults after `troubleMs`. */
  async start(troubleMs: number | undefined): Promise<void> {
    await this.targets.listen();
    await this.submitAlert(troubleMs !== undefined);
    await Promise.all([this.submitDiamond(), ...this.recurringJobs().map((job) => this.submit(job))]);
    if (troubleMs !== undefined) this.calmTimer = setTimeout(() => this.targets.calmDown(), troubleMs);
  }

  /** Keeps the load running until the state version is raised, which happens a few seconds after the last node is upgraded. */
  async outlastUpgrade(): Promise<void> {
    const { options, nodes, client } = this.stage;
    if (options.from === undefined || nodes.some(({ program }) => program !== root)) return;
    await until("the state version has risen", RAISED_WITHIN_MS, () =>
      acknowledged(async () => (await client.cluster.status()).state_version === NEWEST_STATE_VERSION),
    );
  }

  async stop(): Promise<void> {
    const { jobs } = this.stage.client;
    await Promise.all(recurringIds.map((id) => acknowledged(() => jobs.pause(id, { idempotencyKey: `pause-${id}` }))));
    this.targets.calmDown();
  }

  close(): void {
    clearTimeout(this.calmTimer);
    this.targets.close();
  }

  /**
   * Whether all jobs are idle. Upstream jobs are checked first. Otherwise one of them could trigger a downstream job that had already been
   * found idle.
   */
  async isAtRest(): Promise<boolean> {
    for (const id of featureIds) {
      const { next_run: next, running } = await acknowledged(() => this.stage.client.jobs.get(id));
      if (next !== null || running > 0) return false;
    }
    return true;
  }

  /** List responses omit `upstream`, so the diamond's executions are fetched individually. */
  async evidence(listed: readonly Execution[]): Promise<FeatureEvidence> {
    const followers: readonly string[] = [...diamond.branches, diamond.join];
    const executions = [...listed];
    const places = listed.flatMap(({ job_id: of, execution_id: id }, at) => (id !== null && followers.includes(of) ? [{ id, at }] : []));
    await Promise.all(
      Array.from({ length: READS_AT_ONCE }, async () => {
        for (let place = places.pop(); place !== undefined; place = places.pop()) executions[place.at] = await this.read(place.id);
      }),
    );
    const { visits, messages, turnedAway } = this.targets;
    const evidence = { executions, visits, messages, turnedAway };
    writeFileSync(join(this.stage.folder, "features.json"), JSON.stringify(evidence));
    return evidence;
  }

  private read(id: string): Promise<Execution> {
    return until(`${id} names the executions that it followed`, HISTORY_WITHIN_MS, async () => {
      const execution = await acknowledged(() => this.stage.client.executions.get(id));
      return execution.upstream?.some((each) => each.execution_id === null) === true ? undefined : execution;
    });
  }

  private async submit(job: NewJob): Promise<void> {
    await acknowledged(() => this.stage.client.jobs.submit(job, { idempotencyKey: `create-${job.job_id}` }));
  }

  private calling(id: string, behavior: Behavior): NewJob {
    return { job_id: id, job_type: "http", payload: { url: this.targets.url(behavior), method: "POST" } };
  }

  private async submitAlert(hasOwnRetry: boolean): Promise<void> {
    await this.submit({
      ...this.calling(ALERT, "webhook"),
      alert: { on: ["failed"], at_most_every: "PT10S" },
      // The default delays are too long for a short test.
      ...(hasOwnRetry ? { retry: { max_attempts: 1_000, backoff: "fixed", initial_delay: "PT1S" } } : {}),
    });
  }

  /** Keeps the chain's first job paused until the downstream jobs exist, so that they miss none of its runs. */
  private async submitDiamond(): Promise<void> {
    const { first, branches } = diamond;
    const after = (...ids: readonly string[]): Pick<NewJob, "depends_on"> => ({ depends_on: ids.map((id) => ({ job_id: id })) });
    await this.submit({ job_id: first, job_type: "noop", schedule: { every: "PT1S" }, paused: true });
    for (const [at, id] of branches.entries()) {
      await this.submit({ ...this.calling(id, "flaky"), ...after(first), retry: { max_attempts: 1 + at, initial_delay: "PT0.2S" } });
    }
    await this.submit({ ...this.calling(diamond.join, "fine"), ...after(...branches) });
    await acknowledged(() => this.stage.client.jobs.resume(first, { idempotencyKey: `resume-${first}` }));
  }

  /**
   * The jobs that share a concurrency key are due more often than the key lets them run. They use `overlap: queue` so that no backlog
   * builds up. The broken job produces more failures than an alert message can list.
   */
  private recurringJobs(): NewJob[] {
    const schedule = { every: "PT1S" };
    const keyed = Object.entries(keyLimits).map(([id, limit]): NewJob => ({
      ...this.calling(id, "busy"),
      schedule,
      overlap: "queue",
      concurrency_key: "database",
      max_concurrent: limit,
    }));
    return [...keyed, { ...this.calling(BROKEN, "broken"), schedule, retry: { max_attempts: 1 } }];
  }
}
