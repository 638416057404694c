// Checks that health judges by effect: a busy cluster stays OK however long its runs wait, and one whose runs can't start doesn't.

import assert from "node:assert/strict";
import { test } from "node:test";
import { coreMetrics } from "../../src/cluster/figures/metrics.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { healthLimits } from "../../src/limits/health.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import { OFFER, type SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

const LOOK_MS = 2_000;

class Cluster extends Simulation {
  static async started(seed: number, nodes: number): Promise<Cluster> {
    const cluster = new Cluster({ seed, nodes, faults: [], attached: 0 });
    Object.assign(cluster.face, { failRate: 0, slowRate: 0 });
    await cluster.begin();
    cluster.callers.stop();
    cluster.storming = false;
    await cluster.until(5_000);
    return cluster;
  }

  get head(): SimNode {
    return this.leader() ?? assert.fail("nobody leads");
  }

  get problems(): string[] {
    const findings = this.leader()?.assembled?.health.report().findings ?? [];
    return findings.filter(({ code }) => code === "runs_stuck" || code === "no_node").map(({ text }) => text);
  }

  async change(change: Change): Promise<void> {
    assert.match(await this.askedAt(this.head, 100, change), /submitted|changed/);
  }

  /** Adds jobs that are due now. */
  async add(name: string, count: number, policy: Partial<ClassSpec> = {}): Promise<void> {
    const job = spec(at(Math.floor(this.world.wallMs)), { timeoutMs: HOUR, ...policy });
    for (let i = 0; i < count; i++) await this.change({ kind: "create", jobId: `${name}-${i}`, spec: job });
  }

  async staysOk(forMs: number, why: string): Promise<void> {
    for (const endMs = this.world.nowMs + forMs; this.world.nowMs < endMs;) {
      await this.until(this.world.nowMs + LOOK_MS);
      assert.deepEqual(this.problems, [], why);
    }
  }

  /** Nobody asks meanwhile, so the leader must watch by itself. */
  async after(ms: number): Promise<string> {
    await this.until(this.world.nowMs + ms);
    return this.problems.join("\n");
  }
}

const part = (share: number): Partial<ClassSpec> => ({ resources: { cpuMilli: share * OFFER.cpuMilli, memoryMib: 0 } });
const queue = (name: string, value: object): Change => ({ kind: "set", name: settingNames.queue(name), value, what: "queue" });

const loads: Readonly<Record<string, (cluster: Cluster) => Promise<void>>> = {
  async "long runs fill every slot"(cluster) {
    await cluster.add("bulk", 12, { priority: "high" });
    await cluster.add("later", 3, { priority: "low" });
  },
  async "limits hold runs beside free slots"(cluster) {
    await cluster.change(queue("rated", { weight: 1, rate: { count: 1, perMs: HOUR, burst: 1 } }));
    await cluster.change(queue("narrow", { weight: 1, maxConcurrent: 1 }));
    for (const name of ["rated", "narrow"]) await cluster.add(name, 4, { queue: name });
    await cluster.add("keyed", 4, { concurrencyKey: "default/one", maxConcurrent: 1 });
    await cluster.add("paced", 3, { concurrencyKey: "default/two", maxConcurrent: 10, rate: "1/1h" });
  },
  async "a large run reserves the node"(cluster) {
    await cluster.add("first", 1, part(0.5));
    await cluster.add("large", 1, part(1));
    await cluster.until(cluster.world.nowMs + 15_000);
    await cluster.add("small", 6, part(0.25));
  },
};

for (const [what, load] of Object.entries(loads)) {
  test(`a busy cluster stays OK while ${what}`, async () => {
    for (const seed of seeds(1)) {
      const cluster = await Cluster.started(seed, what.includes("limits") ? 3 : 1);
      Object.assign(cluster.face, { slowRate: 1, slowMs: 1_000_000 });
      await load(cluster);
      await cluster.staysOk(2 * healthLimits.stuckMs, `seed ${seed}`);
      const waiting = Object.values(cluster.head.assembled?.replica.leadership?.waits().queues ?? {});
      assert.ok(seed > 1 || waiting.length > 0, "nothing waits, which proves nothing");
    }
  });
}

test("runs that keep being handed back are reported with their reason, also by the next leader, until they start", async () => {
  const cluster = await Cluster.started(1, 3);
  cluster.face.givesAllBack = true;
  await cluster.add("export", 3);
  await cluster.staysOk(healthLimits.stuckMs - 5_000, "too early");
  const expected = /^3 due runs of the type noop in default can't start \(export-\d: handed back \d+ times: it rests\)$/;
  assert.match(await cluster.after(10_000), expected);
  assert.match(coreMetrics(cluster.head.assembled ?? assert.fail()), /^pawl_waiting\{for="handed_back"\} 3$/m);
  cluster.crash(cluster.head, 5_000, "killed");
  assert.match(await cluster.after(4_000), expected);
  Object.assign(cluster.face, { givesAllBack: false, slowRate: 1, slowMs: 1_000_000 });
  assert.equal(await cluster.after(25_000), "");
});

test("a run that doesn't start beside a free slot is reported, although no condition knows why", async () => {
  const cluster = await Cluster.started(1, 1);
  const { pools } = cluster.head.assembled?.replica.leadership?.planner ?? assert.fail("nobody plans");
  Object.assign(pools, { take: () => 0, forNewJobs: () => ({ sessions: [] }) });
  await cluster.add("report", 2);
  assert.match(
    await cluster.after(healthLimits.stuckMs + 15_000),
    /^2 due runs .* \(report-0: n1 has room for it, but it doesn't start\)$/,
  );
  Reflect.deleteProperty(pools, "take");
  assert.equal(await cluster.after(LOOK_MS), "");
});

for (const seed of seeds(1)) {
  test(`I110: alerts go out while hung jobs hold every slot (PAWL_SEED=${seed})`, async () => {
    const cluster = await Cluster.started(seed, 1);
    Object.assign(cluster.face, { slowRate: 1, slowMs: 1_000 * HOUR });
    await cluster.add("hung", 12, { jobType: "email" });
    const when = { kind: "alert", on: ["overdue"], overdueMs: 5_000, match: { jobId: "hung-*" }, everyMs: 1_000 } as const;
    const alert = spec(when, { jobType: "http", overlap: "queue", timeoutMs: HOUR });
    for (const jobId of ["page-a", "page-b", "page-c"]) await cluster.change({ kind: "create", jobId, spec: alert });
    await cluster.after(40_000);
    const [node] = cluster.judge.reference.state.nodes.rows;
    assert.equal(node?.running, (node?.slots ?? 0) + 2);
  });
}
