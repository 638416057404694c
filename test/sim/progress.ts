// A simulated cluster whose faults never heal. A majority and some workers stay healthy, and progress-oracle.ts demands that they do the
// work. The other invariants are checked as in any run.

import assert from "node:assert/strict";
import { PawlError } from "../../src/base/errors.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import { isolate } from "./faults/cuts.ts";
import { SLOTS, type SimNode } from "./node.ts";
import { ProgressOracle, type Rules, type WatchedJob } from "./progress-oracle.ts";
import { CallRouter, SteadyWorker, WORK_TYPE } from "./progress-worker.ts";
import { Simulation } from "./run.ts";

const FOREVER_MS = 1e9;
const READY_MS = 4_000;
/** The simulated state has room for 60 jobs. */
const UNFINISHED_MAX = 40;

export type Order = Omit<WatchedJob, "id" | "dueAtMs"> & { readonly policies?: Partial<ClassSpec> };

export class SickCluster {
  readonly simulation: Simulation;
  readonly oracle: ProgressOracle;
  readonly workers: SteadyWorker[] = [];
  readonly unfinished = new Set<string>();
  /** How many attempts each job has had. */
  readonly attempts = new Map<string, number>();
  private readonly rules: Rules;
  private jobs = 0;

  constructor(seed: number, queues: Rules["queues"] = {}) {
    this.simulation = new Simulation({ seed, nodes: 3, faults: [] });
    this.rules = { slots: SLOTS, queues };
    this.oracle = new ProgressOracle(this.rules);
  }

  async begin(workerCount = 4): Promise<void> {
    const { simulation, oracle } = this;
    const { world, nodes } = simulation;
    const events = {
      started: (id: string, node: string): void => {
        this.attempts.set(id, (this.attempts.get(id) ?? 0) + 1);
        oracle.started(id, node, world.nowMs);
      },
      ended: (id: string, isOver: boolean): void => {
        if (isOver) this.unfinished.delete(id);
        oracle.ended(id, isOver);
      },
    };
    simulation.judge.warnings = undefined;
    Object.assign(simulation.face, { failRate: 0, slowRate: 0, hangMs: 0, plain: events });
    for (const node of nodes) simulation.restart(node);
    // The nodes open at the first event.
    world.at(0, () => undefined);
    await simulation.until(READY_MS);
    const parts = { world, nodes, router: new CallRouter(world, nodes), events, started: simulation.started.bind(simulation) };
    for (let number = 0; number < workerCount; number++) this.workers.push(new SteadyWorker(`w${number + 1}`, number, parts));
    for (const { id } of nodes) oracle.healthy.members.add(id);
    for (const { id } of this.workers) oracle.healthy.workers.add(id);
    for (const [name, { max, rate }] of Object.entries(this.rules.queues)) {
      const value = { weight: 1, ...(max && { maxConcurrent: max }), ...(rate && { rate }) };
      const change = { kind: "set", name: settingNames.queue(name), value, what: "queue" } as const;
      await simulation.askedAt(simulation.leader() as SimNode, 200, change);
      assert.notEqual(simulation.judge.reference.state.settings.get(change.name), "");
    }
    await simulation.until(READY_MS + 2_000);
  }

  /** The callers know a healthy member. If none leads, the change is dropped. */
  private change(change: Change, answered?: (isDone: boolean) => void): void {
    const node = this.simulation.nodes.find(({ id, up }) => up && this.oracle.healthy.members.has(id));
    node?.assembled?.replica.submit(change, undefined, 100, (outcome) => answered?.(!(outcome instanceof PawlError)));
  }

  submit({ policies, ...job }: Order): void {
    if (this.unfinished.size >= UNFINISHED_MAX) return;
    const { world } = this.simulation;
    const id = `job-${++this.jobs}`;
    const needs: Partial<ClassSpec> = {
      hasPayload: true,
      priority: job.isUrgent ? "high" : "medium",
      ...(job.pool === "workers" && { jobType: WORK_TYPE, placement: { tags: [WORK_TYPE], mode: "any" } }),
      ...(job.key && { concurrencyKey: `default/${job.key}` }),
      ...(job.queue && { queue: job.queue }),
      ...policies,
    };
    this.unfinished.add(id);
    this.oracle.submitted({ ...job, id, dueAtMs: world.nowMs });
    this.change({ kind: "create", jobId: id, spec: spec(at(Math.floor(world.wallMs)), needs, { payload: {} }) }, (isDone) => {
      if (isDone) return;
      this.unfinished.delete(id);
      this.oracle.refused(id);
    });
  }

  /** Calls `each` and the oracle every `everyMs`. */
  async play(forMs: number, everyMs: number, each: () => void): Promise<void> {
    const { simulation, oracle } = this;
    const { world } = simulation;
    for (const untilMs = world.nowMs + forMs; world.nowMs < untilMs; await simulation.until(world.nowMs + everyMs)) {
      each();
      oracle.look(world.nowMs);
    }
  }

  member(role: "leader" | "follower"): SimNode {
    const leader = this.simulation.leader() as SimNode;
    const node = role === "leader" ? leader : this.simulation.world.pick(this.simulation.nodes.filter((each) => each !== leader));
    this.oracle.healthy.members.delete(node.id);
    // It stays down if it exits.
    node.retired = true;
    return node;
  }

  worker(): SteadyWorker {
    const worker = this.simulation.world.pick(this.workers);
    this.oracle.healthy.workers.delete(worker.id);
    return worker;
  }
}

/** `knownInMs` is how soon new runs must be safe from the fault, as docs/outages.md states it. */
export type LastingFault = { readonly knownInMs: number; strike(cluster: SickCluster): void };

const onMember = (role: "leader" | "follower", knownInMs: number, strike: (node: SimNode, on: Simulation) => void): LastingFault => ({
  knownInMs,
  strike: (cluster) => strike(cluster.member(role), cluster.simulation),
});

export const lastingFaults: Readonly<Record<string, LastingFault>> = {
  "a killed follower": onMember("follower", 500, (node, on) => on.crash(node, FOREVER_MS, "killed")),
  "a killed leader": onMember("leader", 4_000, (node, on) => on.crash(node, FOREVER_MS, "killed")),
  "a frozen follower": onMember("follower", 3_000, (node) => node.pause(FOREVER_MS)),
  "a frozen leader": onMember("leader", 5_000, (node) => node.pause(FOREVER_MS)),
  "a follower that hears nothing": onMember("follower", 3_000, (node, on) => isolate(on, node, "to", FOREVER_MS)),
  "a leader that hears nothing": onMember("leader", 7_000, (node, on) => isolate(on, node, "to", FOREVER_MS)),
  "a follower's blocked main thread": onMember("follower", 3_000, (node) => node.blockMainThread()),
  "a leader's blocked main thread": onMember("leader", 3_000, (node) => node.blockMainThread()),
  "a follower's hung disk": onMember("follower", 3_000, (node) => void (node.disk.hung = "all")),
  "a leader's hung disk": onMember("leader", 6_000, (node) => void (node.disk.hung = "all")),
  "a follower's slow disk": onMember("follower", 3_000, (node) => void (node.disk.writeMs = 1_800)),
  "a slow link to a follower": onMember("follower", 3_000, ({ id }, { nodes, network }) => {
    for (const other of nodes) network.link(other.id, id).slowMs = 1_500;
  }),
  "a killed worker": { knownInMs: 500, strike: (cluster) => cluster.worker().kill() },
  "a frozen worker": { knownInMs: 4_500, strike: (cluster) => void (cluster.worker().process.pausedUntilMs = FOREVER_MS) },
};
