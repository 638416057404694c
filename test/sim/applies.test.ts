// Runs several `pawl apply` commands at once on the same set of managed jobs, in a simulated cluster with faults. Each change reaches a
// random node after a delay, and no client gives up. Invariant I22 requires:
// - A command may begin only if the set's version hasn't changed since the command made its plan.
// - Only the command that began most recently may change a job.
// - A job exists if and only if the set has a row for it. So if a replacement is refused or is lost in a failover, the old job remains.
// - A job that is replaced keeps its requested skips, its mute setting and its run count.

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { PawlError } from "../../src/base/errors.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { specFrom, specText } from "../../src/definition/stored.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { itemState } from "../../src/jobs/managed/apply.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findSet } from "../../src/jobs/managed/table.ts";
import { runCountOf } from "../../src/jobs/schedules/run-counts.ts";
import type { Change, StepChange } from "../../src/jobs/views.ts";
import { at, spec } from "../jobs/machine.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { demand } from "./oracle.ts";
import { Simulation } from "./run.ts";

const SET = "shop";
const IDS = ["applied-1", "applied-2"];
const APPLIERS = 3;
const FAR_MS = Date.UTC(2300, 0, 1);

/**
 * Picks the next change that a simulated `pawl apply` command sends. Two fields are reused to pass information to the checker. The job's
 * description holds the id of the command. `commit.atMs` holds the version that the managed set had when the command made its plan.
 */
function nextChange({ world }: Simulation, state: State, apply: number): Change {
  if (apply === 0 || world.chance(0.15)) {
    const plannedOn = findSet(state, SET)?.version ?? 0;
    return { kind: "manage_begin", begin: { set: SET, plannedOn, commit: { id: "c", atMs: plannedOn } } };
  }
  const jobId = world.pick(IDS);
  const { fingerprint: from } = itemState(state, { kind: "job", id: jobId });
  const description = String(apply);
  const wanted = spec(at(FAR_MS), {}, { description });
  const created: StepChange = { kind: "create", jobId, spec: wanted };
  const updated: StepChange = { kind: "update", jobId, patch: { description } };
  const changed: StepChange = world.chance(0.2) ? { kind: "cancel", jobId, running: "leave" } : updated;
  // Make half of the replacements fail, by giving them an upstream job that doesn't exist.
  const impossible = { ...wanted, schedule: { kind: "after", upstreams: [{ jobId: "nobody", on: "success" }] } } as const;
  const replaced: StepChange = { kind: "replace", jobId, spec: world.chance(0.5) ? wanted : impossible };
  const change = from === "" ? created : world.chance(0.4) ? replaced : changed;
  const row = change.kind === "cancel" ? "drop" : change.kind === "replace" ? "renew" : "write";
  const step = { set: SET, apply, kind: "job", id: jobId, from, namespace: "default", adopts: false, row } as const;
  return { kind: "manage_step", change, step: { ...step, source: "", text: specText(wanted) } };
}

function applier(simulation: Simulation, outcomes: Map<string, number>): void {
  const { world, nodes } = simulation;
  let apply = 0;
  const send = (change: Change): void => {
    const node = world.pick(nodes);
    if (node.up)
      node.assembled?.replica.submit(change, undefined, 200, (outcome) => {
        const what = `${change.kind} ${outcome instanceof PawlError ? outcome.code : "done"}`;
        outcomes.set(what, (outcomes.get(what) ?? 0) + 1);
        if (change.kind === "manage_begin" && !(outcome instanceof PawlError)) apply = outcome.index;
      });
  };
  const turn = (): void => {
    if (!simulation.storming) return;
    const change = nextChange(simulation, simulation.judge.reference.state, apply);
    world.at(world.between(0, 60), () => send(change));
    world.at(world.between(5, 200), turn);
  };
  world.at(1_000, turn);
}

function watch({ judge: { reference } }: Simulation): void {
  const { state } = reference;
  const applyEntry = reference.apply.bind(reference);
  const standings = (): ReturnType<typeof itemState>[] => IDS.map((id) => itemState(state, { kind: "job", id }));
  reference.apply = (entry) => {
    const [before, jobsBefore] = [findSet(state, SET), standings()];
    applyEntry(entry);
    const [set, jobs] = [findSet(state, SET), standings()];
    const hasBegun = set?.apply !== before?.apply;
    demand(!hasBegun || set?.commit?.atMs === (before?.version ?? 0), "I22", `apply ${set?.apply} began on an outdated plan`);
    for (const [place, { text, row, fingerprint, isManaged }] of jobs.entries()) {
      const hasRow = row !== undefined;
      demand(hasRow === (text !== undefined) && hasRow === isManaged, "I22", `${IDS[place]} and its row disagree`);
      if (text === undefined || fingerprint === jobsBefore[place]?.fingerprint) continue;
      const by = Number(specFrom(utf8Bytes(text)).description);
      demand(by === set?.apply, "I22", `apply ${by} changed ${IDS[place]} after apply ${set?.apply} had begun`);
      demand(set?.version === entry.index, "I22", `a step at ${entry.index} left the version at ${set?.version}`);
    }
    demand((set?.counts[0]?.[1] ?? 0) === jobs.filter(({ row }) => row).length, "I22", "the set miscounts its items");
  };
}

type PreservedState = {
  readonly jobId: string;
  readonly spec: JobSpec;
  readonly arrange?: Change;
  /** Reads the value that must survive when the job is replaced. The value should never decrease in this simulation. */
  amount(state: State, job: number): number;
};

const preserved: readonly PreservedState[] = [
  {
    jobId: "skipped",
    spec: spec(at(FAR_MS)),
    arrange: { kind: "skip", jobId: "skipped" },
    amount: ({ skips }, job) => skips.of(job).filter(({ atMs }) => atMs === FAR_MS).length,
  },
  {
    jobId: "muted",
    spec: spec({ kind: "alert", on: ["failed"], match: { namespace: "empty" }, everyMs: 2_000 }),
    arrange: { kind: "mute", jobId: "muted", untilMs: FAR_MS },
    amount: ({ alerts }, job) => alerts.rows.get(job)?.mutedUntilMs ?? 0,
  },
  {
    jobId: "counted",
    spec: spec({ kind: "any", of: [{ kind: "every", everyMs: 1_000, anchorMs: 0 }], runsMax: 10_000 }),
    amount: (state, job) => runCountOf(state, job)?.made ?? 0,
  },
];

/** Waits until a job has state that a replacement could lose, and then replaces the job repeatedly. */
function replacer(simulation: Simulation, { jobId, spec: wanted, arrange, amount }: PreservedState, outcomes: Map<string, number>): void {
  const {
    world,
    nodes,
    judge: { reference },
  } = simulation;
  const { state } = reference;
  const applyEntry = reference.apply.bind(reference);
  let before = { uid: 0, amount: 0 };
  reference.apply = (entry) => {
    applyEntry(entry);
    const job = findJob(state, jobId);
    const now = job === 0 ? { uid: 0, amount: 0 } : { uid: definitionOf(state, job).uid, amount: amount(state, job) };
    demand(now.amount >= before.amount, "I22", `the ${jobId} job had ${before.amount}, and has ${now.amount} after entry ${entry.index}`);
    if (before.amount > 0 && now.uid !== before.uid) outcomes.set(`${jobId} replaced`, 1);
    before = now;
  };
  const turn = (): void => {
    if (!simulation.storming) return;
    const written: Change = { kind: before.uid === 0 ? "create" : "replace", jobId, spec: wanted };
    const [node, change] = [world.pick(nodes), before.uid !== 0 && before.amount === 0 ? arrange : written];
    if (node.up && change !== undefined) node.assembled?.replica.submit(change, undefined, 200, () => undefined);
    world.at(world.between(50, 500), turn);
  };
  world.at(1_000, turn);
}

test("I22: only the newest of racing applies takes effect, and replacements keep skips, mutes and counts", async () => {
  const outcomes = new Map<string, number>();
  for (const seed of seeds(sized(1, 12))) {
    const simulation = new Simulation({ seed, nodes: 3, stormMs: sized(8_000, 20_000) });
    watch(simulation);
    for (let count = 0; count < APPLIERS; count++) applier(simulation, outcomes);
    for (const each of preserved) replacer(simulation, each, outcomes);
    await simulation.run().catch((error: Error) => assert.fail(`seed ${seed}: ${error.message}`));
  }
  const wanted = [
    "manage_begin done",
    "manage_begin superseded",
    "manage_step done",
    "manage_step superseded",
    "manage_step unprocessable",
    ...preserved.map(({ jobId }) => `${jobId} replaced`),
  ];
  assert.deepEqual(
    wanted.filter((what) => !outcomes.has(what)),
    [],
  );
});
