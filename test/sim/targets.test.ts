// Checks runs that wait for their target (H59), through failovers and restarts.
// (I111) While no node reaches the target, no run ends or uses an attempt, and once all are parked, nothing is written. When one node
//        reaches it again, every run completes.
// (I112) While a target hangs, jobs for another complete within ten seconds, whatever its backlog.

import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { countedAttempts } from "../../src/jobs/workflows/rules.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { isParked } from "../../src/jobs/targets/rules.ts";
import { at, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import type { SimNode } from "./node.ts";
import { demand } from "./oracle.ts";
import { Simulation } from "./run.ts";

const TARGET = "http://cloud.test";
const ids = Array.from({ length: 20 }, (_, number) => `reading-${number}`);

class Outage extends Simulation {
  /** The nodes that reach the target. */
  readonly connected = new Set<string>();

  /** As a real node does, each reports the target after its first failure, and forgets it in a restart. */
  readonly isCutOff = (id: string): boolean => {
    if (!this.connected.has(id)) this.world.at(0, () => this.report(id, [TARGET]));
    return !this.connected.has(id);
  };

  report(id: string, targets: readonly string[]): void {
    const node = this.nodes.find((each) => each.id === id);
    if (node?.assembled && node.process) node.session?.cannotReach(targets, node.process.monotonicMs(this.world.nowMs));
  }

  async head(): Promise<SimNode> {
    while (this.leader() === undefined) await this.until(this.world.nowMs + 500);
    return this.leader() as SimNode;
  }

  async add(jobIds: readonly string[], target: string, policy: Partial<ClassSpec>): Promise<void> {
    const writer = new BulkWriter();
    const [when, http] = [at(Math.floor(this.world.wallMs)), { jobType: "http", hasPayload: true, ...policy }];
    for (const id of jobIds) writer.add(id, spec(when, http, { payload: { url: `${target}/${id}` } }));
    await this.askedAt(await this.head(), 1_000, { kind: "create_many", batch: writer.take() });
  }

  hasCompleted(id: string): boolean {
    const { state } = this.judge.reference;
    return state.jobs.has(findJob(state, id), jobFlags.finished) || findEnded(state, id)?.status === "completed";
  }

  /** Returns how many runs are parked at the end. */
  async keepsWaiting(forMs: number): Promise<number> {
    await this.until(this.world.nowMs + forMs);
    const { state } = this.judge.reference;
    const slots = ids.map((id) => state.jobs.liveHead[findJob(state, id)] as number);
    for (const slot of slots) {
      demand(slot !== 0 && countedAttempts(state, slot) === Number(state.occupies(slot)), "I111", "a run ended, or used an attempt");
    }
    return slots.filter((slot) => isParked(state, slot)).length;
  }
}

const retry = { maxAttempts: 3, backoff: "exponential", initialMs: 1_000, maxMs: 300_000, multiplier: 2, jitter: 0.1 } as const;
const policies = { "when told to": { targetWaitMs: 7 * DAY_MS, retry: { ...retry, maxAttempts: 1 } }, "by default": { retry } };

for (const [seed, name, policy] of seeds(1).flatMap((each) => Object.entries(policies).map((entry) => [each, ...entry] as const))) {
  test(`I111: ${name}, runs outlast an outage of their target without writes or attempts (PAWL_SEED=${seed})`, async () => {
    const outage = new Outage({ seed, nodes: 3, faults: [], attached: 0 });
    Object.assign(outage.face, { failRate: 0, slowRate: 0, hangMs: 0, isCutOff: outage.isCutOff });
    await outage.begin();
    outage.callers.stop();
    outage.storming = false;
    await outage.until(5_000);
    await outage.add(ids, TARGET, policy);
    for (const afterMs of [200, 1_500, 10_000]) {
      await outage.keepsWaiting(afterMs);
      outage.crash(await outage.head(), 500);
    }
    demand((await outage.keepsWaiting(45_000)) === ids.length, "I111", "some runs aren't parked");
    const { state } = outage.judge.reference;
    const written = (): string => `${state.tokenCounter} ${state.live.rows.sum().text()}`;
    const before = written();
    await outage.keepsWaiting(30_000);
    demand(written() === before, "I111", "parked runs were started or rewritten");
    outage.connected.add("n2");
    outage.report("n2", []);
    await outage.until(outage.world.nowMs + 30_000);
    for (const id of ids) demand(outage.hasCompleted(id), "I111", `${id} hasn't completed`);
  });
}

for (const seed of seeds(1)) {
  test(`I112: a target that hangs delays no other, also after failovers (PAWL_SEED=${seed})`, async () => {
    const outage = new Outage({ seed, nodes: 3, faults: [], attached: 0 });
    Object.assign(outage.face, { failRate: 0, slowRate: 0, hangMs: 0, hangs: (id: string) => id.startsWith("reading") });
    await outage.begin();
    outage.callers.stop();
    outage.storming = false;
    await outage.until(5_000);
    await outage.add(ids, TARGET, { timeoutMs: DAY_MS });
    for (let round = 0; round < 3; round++) {
      const others = ["a", "b", "c"].map((name) => `${name}-${round}`);
      await outage.add(others, "http://other.test", {});
      await outage.until(outage.world.nowMs + 10_000);
      for (const id of others) demand(outage.hasCompleted(id), "I112", `${id} hasn't completed`);
      outage.crash(await outage.head(), 500);
      await outage.until(outage.world.nowMs + 5_000);
    }
  });
}
