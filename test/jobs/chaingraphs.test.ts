// Checks random dependency graphs with the simulator's checker, but without a simulated cluster, so that many more graphs can be tried.
// Covers slow branches, failures, manual runs, pauses and a replica that keeps restarting. PAWL_SEED replays one graph.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../src/jobs/command.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { seeded } from "../../src/testing/clock.ts";
import { drawGraph, FIRST_JOB, pick, type Graph } from "../sim/chaingraph.ts";
import { ChainJudge } from "../sim/chainjudge.ts";
import { recordsByEvent } from "../sim/followers.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { fieldsOf, Machine, planOf, SECOND } from "./machine.ts";

const GRAPHS = Number(process.env["PAWL_TEST_GRAPHS"] ?? sized(30, 120));
const STEPS = 500;

function commandFor(machine: Machine, graph: Graph, jobId: string, random: () => number): Command | undefined {
  const { jobs, nodes } = machine.state;
  const session = nodes.rows[0]?.session ?? 0;
  const dueMs = jobs.dueAtMs[machine.job(jobId)] as number;
  const slot = pick(random, machine.liveOf(jobId));
  const [ref, key, dice] = [machine.ref(jobId), undefined, random()];
  const specJson = specBytes(graph.get(jobId) as NonNullable<ReturnType<Graph["get"]>>);
  if (dice < 0.03) return { kind: "trigger", key, ref };
  if (dice < 0.08) return { kind: "redrive", key, jobId, sequence: 0 };
  if (dice < 0.09 && jobId !== FIRST_JOB) return { kind: "pause", key, ref, specJson };
  if (dice < 0.15 && jobId !== FIRST_JOB) return { kind: "resume", key, ref, specJson, nextDueMs: 0 };
  if (dueMs !== 0 && dueMs <= machine.clockMs && dice < 0.7) {
    const nextDueMs = jobId === FIRST_JOB ? machine.clockMs + SECOND : 0;
    return { kind: "plan", items: planOf((writer) => machine.writeDue(writer, jobId, nextDueMs, session)) };
  }
  if (slot === undefined) return undefined;
  if (machine.state.occupies(slot)) return { kind: "results", items: machine.resultsOf([slot], random() < 0.12 ? "failed" : "completed") };
  return { kind: "plan", items: planOf((writer) => writer.start(slot, machine.state.live.sequence[slot] as number, 0, session)) };
}

/** Runs one random graph and returns the number of join runs. */
function play(seed: number): number {
  const random = seeded(seed);
  const graph = drawGraph(random, 10, SECOND);
  const machine = new Machine({ jobsMax: 10, liveMax: 200 });
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  machine.up("node-a", { slots: 200 });
  const judge = new ChainJudge(machine.state, graph);
  let twin = machine.restarted();
  let seen = { index: 0, at: -1 };
  const apply = (command: Command): void => {
    const before = machine.history.length;
    twin.clockMs = machine.clockMs;
    for (const each of [machine, twin]) each.entry([command]);
    const events = machine.state.events.after(seen, Number.MAX_SAFE_INTEGER) ?? [];
    seen = events.at(-1)?.position ?? seen;
    judge.entry(events, recordsByEvent(events, machine.history.slice(before)));
  };
  for (const [jobId, of] of graph) {
    apply({ kind: "create", key: undefined, jobId, nextDueMs: jobId === FIRST_JOB ? machine.clockMs : 0, ...fieldsOf(of) });
  }
  // Give each job a random weight, so that some jobs are picked far less often than others.
  const turns = [...graph.keys()].flatMap((jobId) => Array.from({ length: pick(random, [1, 4, 4, 12]) }, () => jobId));
  for (let step = 0; step < STEPS; step++) {
    machine.clockMs += 100;
    const command = commandFor(machine, graph, pick(random, turns), random);
    if (command !== undefined) apply(command);
    if (random() < 0.01) twin = twin.restarted();
  }
  assert.deepEqual(twin.state.hash(), machine.state.hash(), "a replica that restarted has another state");
  return judge.joinRuns;
}

test(`in ${GRAPHS} random graphs each run follows its run`, () => {
  let joinRuns = 0;
  for (const seed of seeds(GRAPHS)) {
    try {
      joinRuns += play(seed);
    } catch (error) {
      throw new Error(`replay with PAWL_SEED=${seed}`, { cause: error });
    }
  }
  assert.ok(joinRuns > 3 * GRAPHS, `only ${joinRuns} runs of joins`);
});
