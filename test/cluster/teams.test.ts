// Forecasts, statistics, failures and activity include only the jobs in the namespaces that the caller may see.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FirstSpaceReader } from "../../src/cluster/answers/namespaces/legacyreader.ts";
import { LeaderWaits } from "../../src/cluster/answers/stats/leaderwaits.ts";
import { within } from "../../src/cluster/answers/namespaces/visibility.ts";
import { figuresFor, queuesFor } from "../../src/cluster/overview.ts";
import type { Answer, Query } from "../../src/jobs/views.ts";
import type { ScheduleSpec } from "../../src/definition/spec.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { realSystem, type System } from "../../src/system.ts";
import { at, HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { Leader } from "../planner/leader.ts";
import { queriesOf } from "./answering.ts";

const halfPast: ScheduleSpec = { kind: "cron", expression: "30 * * * *", timezone: "UTC", gap: "run_at_gap_end", overlap: "first" };
const teams = { reports: 1, sales: 2 } as const;
const BOTH = 3;
const NOBODY = 4;

/** A clock frozen at noon, with no timers. */
const frozenSystem: System = { ...realSystem, wallMs: () => NOON, monotonicMs: () => 0, after: () => ({ cancel: () => undefined }) };

/** "reports" has 3 jobs due now and 2 hourly jobs, and "sales" has 1 of each. The only node has 2 slots. */
class Cluster {
  readonly leader = new Leader(new Machine());
  readonly queries = queriesOf(this.leader.machine, frozenSystem);

  private get machine(): Machine {
    return this.leader.machine;
  }

  /** `version` is the state version under which the jobs are created. */
  constructor(version = 7) {
    const { machine } = this;
    machine.state.clockMs = NOON;
    this.queries.activity.start();
    if (version > 1) machine.entry([{ kind: "raiseVersion", to: version }]);
    machine.up("a", { slots: 2 });
    const grants = [["viewer@reports"], ["viewer@sales"], ["viewer@reports", "viewer@sales"], ["jobs:write@reports"]];
    grants.forEach((each, i) => {
      const of = { index: 1, kind: "token", name: `t${i}`, madeAtMs: 0, madeBy: "admin" } as const;
      machine.state.principals.put({ ...of, number: i + 1, grants: each });
    });
    for (const [namespace, due, hourly] of [
      ["reports", 3, 2],
      ["sales", 1, 1],
    ] as const) {
      const own = version === 1 ? {} : { namespace, queue: namespace };
      for (let i = 0; i < due; i++) machine.create(`${namespace}-now-${i}`, spec(at(NOON), own, { namespace }), NOON);
      for (let i = 0; i < hourly; i++) machine.create(`${namespace}-${i}`, spec(halfPast, own, { namespace }), NOON + HOUR / 2);
    }
    if (version === 1) machine.entry([{ kind: "raiseVersion", to: 7 }]);
    this.leader.settle();
  }

  readFirst(): void {
    const reader = new FirstSpaceReader(this.machine.state, this.queries.slices, frozenSystem, (error) => assert.ifError(error));
    while (!reader.read());
  }

  ask<Kind extends Query["kind"]>(query: Extract<Query, { kind: Kind }>, reader = 0): Promise<Extract<Answer, { kind: Kind }>> {
    return this.queries.answer({ ...query, reader } as never) as Promise<Extract<Answer, { kind: Kind }>>;
  }

  private readonly core = { replica: { state: this.leader.machine.state }, wheel: this.leader.machine.wheel, queries: this.queries };
  private readonly leads = new LeaderWaits({
    system: frozenSystem,
    leader: () => "a",
    own: () => this.leader.planner?.waits(this.machine.clockMs),
    send: () => false,
  });

  async figures(reader = 0): Promise<string> {
    const found = await figuresFor(within(this.machine.state, { kind: "cluster", reader }), this.core, this.leads);
    const { running, dueWaiting, jobs, started, failing, slots } = found;
    return `${running} running, ${dueWaiting} waiting, ${jobs} jobs, ${started} started, ${failing} failing, ${slots} slots`;
  }

  async queues(reader = 0): Promise<string> {
    const query = within(this.machine.state, { kind: "queues", limit: 10, reader });
    const { items } = await queuesFor(query, this.core, this.leads);
    return items.map(({ name, running, waiting }) => `${name} ${running}+${waiting}`).join(", ");
  }

  /** Ends every running execution with this outcome. */
  end(how: "failed" | "completed"): void {
    const { machine } = this.leader;
    const { live } = machine.state;
    for (let slot = 1; slot < live.rows.rowCount(); slot++) if (machine.stateOf(slot) === "running") machine.result(slot, how);
    this.leader.settle();
  }
}

test("each team sees only its own statistics and queues", async () => {
  const cluster = new Cluster();
  assert.equal(await cluster.figures(), "2 running, 2 waiting, 7 jobs, 2 started, 0 failing, 2 slots");
  assert.equal(await cluster.figures(teams.reports), "1 running, 2 waiting, 5 jobs, 1 started, 0 failing, 2 slots");
  assert.equal(await cluster.figures(teams.sales), "1 running, 0 waiting, 2 jobs, 1 started, 0 failing, 2 slots");
  assert.equal(await cluster.figures(BOTH), await cluster.figures());
  assert.equal(await cluster.figures(NOBODY), "0 running, 0 waiting, 0 jobs, 0 started, 0 failing, 2 slots");
  assert.equal(await cluster.queues(), "default 0+0, reports 1+2, sales 1+0");
  assert.equal(await cluster.queues(teams.reports), "reports 1+2");
  assert.equal(await cluster.queues(teams.sales), "sales 1+0");
  await assert.rejects(async () => cluster.figures(99), /token is unknown/);
});

test("each team's job types count only its own runs", async () => {
  const typesFor = async (cluster: Cluster, reader?: number): Promise<string[]> => {
    const { types } = await cluster.ask({ kind: "job_types" }, reader);
    return types.map((each) => `${each.jobType}: ${each.due} due, ${each.running} running, ${each.failed} failed`);
  };
  const cluster = new Cluster();
  const sales = { namespace: "sales" };
  cluster.leader.machine.create("paused", spec(at(NOON), { ...sales, jobType: "http" }, { ...sales, paused: true }), NOON);
  assert.deepEqual(await typesFor(cluster), ["http: 0 due, 0 running, 0 failed", "noop: 2 due, 2 running, 0 failed"]);
  assert.deepEqual(await typesFor(cluster, BOTH), await typesFor(cluster));
  assert.deepEqual(await typesFor(cluster, teams.reports), ["noop: 2 due, 1 running, 0 failed"]);
  assert.deepEqual(await typesFor(cluster, NOBODY), []);
  cluster.end("failed");
  assert.deepEqual(await typesFor(cluster, teams.reports), ["noop: 0 due, 2 running, 1 failed"]);
  const upgraded = new Cluster(1);
  upgraded.readFirst();
  assert.deepEqual(await typesFor(upgraded, teams.sales), ["noop: 1 due, 0 running, 0 failed"]);
});

test("each team's forecast covers only its own jobs", async () => {
  const cluster = new Cluster();
  const forecastFor = async (reader?: number): Promise<unknown> => {
    const { forecast } = await cluster.ask({ kind: "forecast", fromMs: NOON + HOUR, toMs: NOON + 2 * HOUR }, reader);
    const {
      counts,
      busiest: [busiest],
    } = forecast;
    return [counts.reduce((sum, count) => sum + count, 0), busiest?.jobs];
  };
  assert.deepEqual(await forecastFor(), [3, [{ jobId: "reports-0", count: 3, gapMs: HOUR }]]);
  assert.deepEqual(await forecastFor(teams.reports), [2, [{ jobId: "reports-0", count: 2, gapMs: HOUR }]]);
  assert.deepEqual(await forecastFor(teams.sales), [1, [{ jobId: "sales-0", count: 1, gapMs: HOUR }]]);
  assert.deepEqual(await forecastFor(NOBODY), [0, undefined]);
});

test("each team sees only its own activity and failures, even in totals", async () => {
  const cluster = new Cluster();
  cluster.end("failed");
  const letters = { kind: "dead_letters", filter: {}, limit: 10 } as const;
  const summaryFor = async (reader?: number): Promise<unknown> => {
    const {
      activity: {
        steps: [step],
      },
    } = await cluster.ask({ kind: "activity", fromMs: NOON, toMs: NOON + HOUR, stepMs: HOUR }, reader);
    const { page, count } = await cluster.ask(letters, reader);
    const {
      failures: [failure],
      count: all,
    } = await cluster.ask({ kind: "failures", filter: {} }, reader);
    return [step?.started ?? 0, step?.failed ?? 0, page.items.map(({ jobId }) => jobId), count, failure?.count ?? 0, all];
  };
  assert.deepEqual(await summaryFor(), [4, 2, ["reports-now-0", "sales-now-0"], 2, 2, 2]);
  assert.deepEqual(await summaryFor(teams.reports), [3, 1, ["reports-now-0"], 1, 1, 1]);
  assert.deepEqual(await summaryFor(teams.sales), [1, 1, ["sales-now-0"], 1, 1, 1]);
  assert.deepEqual(await summaryFor(NOBODY), [0, 0, [], 0, 0, 0]);
});

test("version 1 jobs belong to no team until their definitions have been read", async () => {
  const cluster = new Cluster(1);
  assert.equal(await cluster.figures(), "2 running, 2 waiting, 7 jobs, 2 started, 0 failing, 2 slots");
  assert.equal(await cluster.figures(teams.reports), "0 running, 0 waiting, 0 jobs, 0 started, 0 failing, 2 slots");
  cluster.readFirst();
  assert.equal(await cluster.figures(teams.reports), "2 running, 1 waiting, 5 jobs, 0 started, 0 failing, 2 slots");
  assert.equal(await cluster.figures(teams.sales), "0 running, 1 waiting, 2 jobs, 0 started, 0 failing, 2 slots");
  assert.equal(await cluster.queues(teams.reports), "default 2+1");
  cluster.end("failed");
  const { activity } = await cluster.ask({ kind: "activity", fromMs: NOON, toMs: NOON + HOUR, stepMs: HOUR }, teams.reports);
  assert.deepEqual(
    activity.steps.map(({ failed }) => failed),
    [2],
  );
});

test("a page of executions is full though most of them are another team's", async () => {
  const cluster = new Cluster();
  cluster.end("completed");
  cluster.end("completed");
  const pageOf = async (limit: number, reader: number): Promise<readonly string[]> => {
    const { page } = await cluster.ask({ kind: "executions", filter: {}, limit }, reader);
    return page.items.map(({ jobId }) => jobId);
  };
  for (let i = 0; i < 200; i++) {
    cluster.leader.machine.create(`sales-${i}-once`, spec(at(NOON), { namespace: "sales" }, { namespace: "sales" }), NOON);
    cluster.leader.settle();
    cluster.end("completed");
  }
  assert.deepEqual(await pageOf(3, teams.reports), ["reports-now-2", "reports-now-1", "reports-now-0"]);
  assert.equal((await pageOf(300, teams.sales)).length, 201);
});

test("pages of secrets and of the audit log are full, too", async () => {
  const cluster = new Cluster();
  const { state } = cluster.leader.machine;
  const number = state.principals.last + 1;
  state.principals.put({ number, index: 1, kind: "token", name: "runs", madeAtMs: 0, madeBy: "admin", grants: ["admin@reports"] });
  for (let i = 1; i <= 40; i++) {
    const namespace = i % 10 === 0 ? "reports" : "a-first";
    state.cold.put(coldKeys.secret(namespace, `s${i}`), utf8Bytes("{}"));
    state.audit.add("access", { atMs: NOON, principal: "admin", from: "", node: "a", action: "secret.put", target: `s${i}`, namespace });
  }
  const { page: secrets } = await cluster.ask({ kind: "secrets", limit: 3 }, number);
  assert.deepEqual(
    secrets.items.map(({ name }) => name),
    ["s10", "s20", "s30"],
  );
  const { page: others } = await cluster.ask({ kind: "secrets", limit: 3, cursor: secrets.cursor }, number);
  assert.deepEqual([others.items.length, others.cursor], [1, undefined]);
  const { page: records } = await cluster.ask({ kind: "audit", book: "access", limit: 3 }, number);
  assert.deepEqual(
    records.items.map((record) => record.number),
    [40, 30, 20],
  );
});
