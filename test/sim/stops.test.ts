// Cancels or pauses a backlog while it runs, and fails the leader over meanwhile (H22h–j).
// (I16) From the entry that begins the operation, no job that it selects starts. A job is completed if its attempt was.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import type { OperationRow } from "../../src/jobs/operations/table.ts";
import { at, HOUR, spec } from "../jobs/machine.ts";
import { seeds } from "../support/seeds.ts";
import type { SimNode } from "./node.ts";
import { Simulation } from "./run.ts";

const RATE = 3;
const SUMMARY = "summary";
const idsOf = (prefix: string, length: number): string[] => Array.from({ length }, (_, number) => `${prefix}${number}`);
const [campaign, others] = [idsOf("mail-", 32), idsOf("other-", 3)];

function isCompleted(state: State, jobId: string): boolean {
  return state.jobs.has(findJob(state, jobId), jobFlags.finished) || findEnded(state, jobId)?.status === "completed";
}

class Campaign extends Simulation {
  readonly begun = new Set<string>();
  readonly late: string[] = [];

  get operation(): OperationRow | undefined {
    return [...this.judge.reference.state.operations.rows.values()].find(({ rate }) => rate === RATE);
  }

  get isStopped(): boolean {
    return this.operation !== undefined || findEnded(this.judge.reference.state, SUMMARY) !== undefined;
  }

  async head(): Promise<SimNode> {
    while (this.leader() === undefined) await this.until(this.world.nowMs + 100);
    return this.leader() as SimNode;
  }

  /** Returns once the jobs have waited for `ageMs`. If that is brief, so are they, and entries are full of starts. */
  async enqueue(ageMs: number): Promise<void> {
    Object.assign(this.face, { failRate: 0, slowRate: Number(ageMs > 1_000), slowMs: 10_000, hangMs: 0 });
    await this.begin();
    this.callers.stop();
    this.storming = false;
    await this.until(5_000);
    const { state } = this.judge.reference;
    const { watcher } = state;
    const started: State["watcher"]["started"] = (slot, ...more) => {
      watcher.started(slot, ...more);
      const { jobId } = definitionOf(state, state.live.job[slot] as number);
      if (!campaign.includes(jobId)) return;
      // A pause lets retries go on.
      if (this.isStopped && !this.begun.has(jobId)) this.late.push(jobId);
      this.begun.add(jobId);
    };
    state.watcher = { ...watcher, started };
    const writer = new BulkWriter();
    for (const id of [...campaign, ...others]) writer.add(id, spec(at(Math.floor(this.world.wallMs)), { timeoutMs: HOUR }));
    await this.askedAt(await this.head(), ageMs, { kind: "create_many", batch: writer.take() });
  }
}

for (const seed of seeds(1)) {
  test(`H22j: no item starts after its group's cancellation, also across a failover (PAWL_SEED=${seed})`, async () => {
    const cluster = new Campaign({ seed, nodes: 3, faults: [], attached: 0 });
    await cluster.enqueue(2_000);
    const leader = await cluster.head();
    await cluster.askedAt(leader, 500, { kind: "create", jobId: SUMMARY, spec: spec(at(Math.floor(cluster.world.wallMs) + HOUR)) });
    const along = campaign.map((jobId) => ({ jobId, key: undefined }));
    await cluster.askedAt(leader, 500, { kind: "cancel", jobId: SUMMARY, running: "leave", finished: "leave", along });
    assert.ok(cluster.isStopped);
    cluster.crash(leader, 500);
    await cluster.until(cluster.world.nowMs + 60_000);
    assert.deepEqual(cluster.late, []);
    assert.ok(cluster.begun.size > 0 && cluster.begun.size < campaign.length, `${cluster.begun.size} began`);
    assert.ok(others.every((id) => isCompleted(cluster.judge.reference.state, id)));
  });
  for (const [action, ageMs] of [
    ["cancel", 50],
    ["cancel", 2_000],
    ["pause", 11_000],
  ] as const) {
    test(`H22h: no job starts after a bulk ${action} at ${ageMs} ms, also across a failover (PAWL_SEED=${seed})`, async () => {
      const cluster = new Campaign({ seed, nodes: 3, faults: [], attached: 0 });
      await cluster.enqueue(ageMs);
      // The leader goes on planning while the operation's entry is in flight.
      cluster.network.weather = { ...cluster.network.weather, delayMs: 20 };
      await cluster.askedAt(await cluster.head(), 1_000, { kind: "operate", action, select: { prefix: "mail-" }, rate: RATE });
      assert.equal(cluster.operation?.endedAtMs, 0);
      const leader = await cluster.head();
      cluster.crash(leader, 500);
      await cluster.until(cluster.world.nowMs + 60_000);
      const { state } = cluster.judge.reference;
      assert.deepEqual(cluster.late, []);
      assert.ok(cluster.begun.size > 0 && cluster.begun.size < campaign.length, `${cluster.begun.size} began`);
      assert.ok(others.every((id) => isCompleted(state, id)));
      if (action === "pause") return;
      const { done, leftRunning = 0 } = cluster.operation ?? assert.fail();
      assert.deepEqual([done, leftRunning], [campaign.filter((id) => !isCompleted(state, id)).length, 0]);
    });
  }
}
