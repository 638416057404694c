// Tests the node list and the estimate of how many worker slots are needed. Uses a real planner and state machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { answerFor } from "../../src/cluster/overview.ts";
import type { AttachFields } from "../../src/jobs/attach.ts";
import type { DemandView } from "../../src/jobs/views/demand.ts";
import type { ExecutionView, NodeView, Page, Waits } from "../../src/jobs/views.ts";
import { resultOutcome, ResultWriter } from "../../src/jobs/items.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { at, everySecond, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { Leader } from "../planner/leader.ts";
import { queriesOf } from "./answering.ts";

const MINUTE = 60_000;
const offer = { types: ["noop"], namespaces: [], version: "1.2.3", cpuMilli: 1_000, memoryMib: 100 };
const gpu = { placement: { tags: ["gpu"], mode: "any" } } as const;

class Cluster {
  readonly leader = new Leader(new Machine());
  readonly machine = this.leader.machine;
  leaving: readonly string[] = [];
  asked = 0;
  private sinceMs = 0;
  private readonly system = { ...realSystem, wallMs: () => this.machine.clockMs + this.sinceMs, monotonicMs: () => this.sinceMs };
  private readonly core = {
    replica: { state: this.machine.state },
    wheel: this.machine.wheel,
    queries: queriesOf(this.machine, this.system),
  };

  private async answer<View>(query: object): Promise<View> {
    const now = async (): Promise<Waits | undefined> => {
      this.asked++;
      const waits = this.leader.planner?.waits(this.machine.clockMs);
      return waits && { ...waits, leaving: this.leaving };
    };
    return (await answerFor(query as never, this.core, { now }, () => "1.0.0")) as View;
  }

  async demand(tags: readonly string[] = [], types?: readonly string[]): Promise<DemandView> {
    return (await this.answer<{ demand: DemandView }>({ kind: "demand", tags, types, aheadMs: 5 * MINUTE })).demand;
  }

  async nodes(): Promise<string[]> {
    const { nodes } = await this.answer<{ nodes: NodeView[] }>({ kind: "nodes" });
    return nodes.map(({ nodeId, kind, state, version, types }) => [nodeId, kind, state, version, types ?? "?"].join(" "));
  }

  async runningAt(nodeId: string): Promise<(string | undefined)[]> {
    const { page } = await this.answer<{ page: Page<ExecutionView> }>({ kind: "executions", filter: { nodeId }, limit: 10 });
    return page.items.map((run) => run.nodeId);
  }

  attach(node: string, tags: readonly string[] = []): void {
    const fields: AttachFields = {
      node,
      connection: 9,
      birth: 1,
      turn: 0,
      replaces: 0,
      newest: 0,
      slots: 32,
      lostAfterMs: 15_000,
      tags,
      offer,
      held: [],
    };
    this.machine.entry([{ kind: "attach", ...fields }]);
  }

  wait(ms: number): void {
    this.sinceMs += ms;
  }
}

test("ten due jobs for a missing tag need ten slots, and none once all are done", async () => {
  const cluster = new Cluster();
  const { leader, machine } = cluster;
  machine.up("member", { slots: 5 });
  for (let i = 0; i < 10; i++) machine.create(`gpu${i}`, spec(at(NOON), gpu), NOON);
  leader.settle();
  const { wanted, waiting, running, coming, members, workers } = await cluster.demand(["gpu"]);
  assert.deepEqual([wanted, waiting, running, coming, members, workers], [10, 10, 0, 0, 0, 0]);
  assert.deepEqual((await cluster.demand(["eu", "gpu"])).wanted, 10);
  assert.deepEqual([(await cluster.demand()).wanted, (await cluster.demand(["eu"])).wanted], [0, 0]);
  assert.deepEqual([(await cluster.demand(["gpu"], ["http"])).wanted, (await cluster.demand(["gpu"], ["noop"])).wanted], [0, 10]);

  cluster.attach("w", ["gpu"]);
  leader.settle();
  const { asked } = cluster;
  assert.equal((await cluster.demand(["gpu"])).running, 0, "an answer is kept");
  assert.equal(cluster.asked, asked);
  cluster.wait(limits.demandKeptMs);
  assert.deepEqual(await cluster.demand(["gpu"]), {
    running: 10,
    waiting: 0,
    coming: 0,
    members: 0,
    workers: 1,
    runTimeMs: limits.demandWithinMs,
    wanted: 10,
  });
  for (const slot of machine.state.live.bySession.of(machine.state.live, 2, machine.state.tokenCounter)) machine.result(slot, "completed");
  cluster.wait(limits.demandKeptMs);
  assert.equal((await cluster.demand(["gpu"])).wanted, 0);
});

test("demand uses past run times, includes jobs that are due soon, and subtracts the members' slots", async () => {
  const cluster = new Cluster();
  const { leader, machine } = cluster;
  const session = machine.up("member", { slots: 1, tags: ["gpu"] });
  machine.create("short", spec(everySecond, gpu), NOON + SECOND);
  for (let i = 0; i < 90; i++) machine.create(`soon${i}`, spec(at(NOON + 3 * MINUTE), gpu), NOON + 3 * MINUTE);
  leader.pass(SECOND);
  leader.settle();
  const [slot = 0] = machine.state.live.bySession.of(machine.state.live, session, machine.state.tokenCounter);
  const { sequence, token } = machine.state.live;
  const results = new ResultWriter();
  leader.pass(2 * SECOND);
  results.add(sequence[slot] as number, token[slot] as number, resultOutcome.completed, NOON + SECOND, machine.clockMs, 0, "");
  machine.entry([{ kind: "results", items: results.take() }]);
  const { wanted, coming, members, runTimeMs } = await cluster.demand(["gpu"]);
  assert.deepEqual([coming, members, runTimeMs], [150, 1, 2 * SECOND]);
  assert.equal(wanted, Math.ceil((150 * 2) / 60) - 1);
});

test("demand is unavailable without the leader", async () => {
  await assert.rejects(new Cluster().demand(), { code: "unavailable" });
});

test("nodes show their kind and state; a lost worker is listed for ten minutes and keeps its row", async () => {
  const cluster = new Cluster();
  const { leader, machine } = cluster;
  machine.up("member");
  cluster.attach("w");
  leader.elect();
  const member = "member member up 1.0.0 ?";
  assert.deepEqual(await cluster.nodes(), [member, "w worker up 1.2.3 noop"]);
  const text = JSON.stringify({ by: "admin", reason: "", atMs: NOON });
  machine.one({ kind: "put", key: undefined, name: settingNames.nodeHalt("w"), text });
  assert.deepEqual(await cluster.nodes(), [member, "w worker draining 1.2.3 noop"]);
  cluster.leaving = ["w"];
  assert.deepEqual(await cluster.nodes(), [member, "w worker leaving 1.2.3 noop"]);
  machine.entry([{ kind: "nodeLost", session: 2 }]);
  cluster.wait(limits.workerListedMs);
  assert.deepEqual(await cluster.nodes(), [member, "w worker down 1.2.3 noop"]);
  cluster.wait(1);
  assert.deepEqual([await cluster.nodes(), machine.state.nodes.rows.length], [[member], 2]);
});

test("a node's executions are listed, and an unknown node has none", async () => {
  const cluster = new Cluster();
  const { leader, machine } = cluster;
  machine.up("member", { slots: 2 });
  machine.up("other", { slots: 2 });
  for (let i = 0; i < 6; i++) machine.create(`job${i}`, spec(at(NOON)), NOON);
  leader.settle();
  assert.deepEqual(await cluster.runningAt("member"), ["member", "member"]);
  assert.deepEqual(await cluster.runningAt("nobody"), []);
});
