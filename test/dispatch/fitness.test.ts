// Which nodes the leader steers new runs away from, and which it must not (H57). test/sim/progress.test.ts plays whole clusters.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MainThreadProbe } from "../../src/cluster/health/own-symptoms.ts";
import { Failures, NodeFitness } from "../../src/dispatch/fitness.ts";
import { abilityBit } from "../../src/jobs/abilities.ts";
import { openLog } from "../../src/jobs/workflows/log-lifetime.ts";
import { setWaits } from "../../src/jobs/workflows/waits.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import type { NodeRow } from "../../src/jobs/tables/nodes.ts";
import { fitnessLimits } from "../../src/limits/fitness.ts";
import { at as once, Machine, plainClass, spec } from "../jobs/machine.ts";

class Leader {
  readonly machine = new Machine();
  readonly gates = new Map<number, string>();
  readonly sessions = ["a", "b", "c", "d"].map((id) => this.machine.up(id, { tags: [id] })) as [number, number, number, number];
  readonly fitness = new NodeFitness(this.machine.state, {
    usable: (session) => session !== 0,
    gateOf: (session) => this.gates.get(session),
    isQuiet: () => false,
    isOverdue: () => false,
  });
  nowMs = 0;
  private jobs = 0;

  /** Plays one run, whose attempts fail on the sessions in `failsOn`, and then complete on `completesOn`. */
  run(failsOn: readonly number[], completesOn?: number, tags: readonly string[] = []): void {
    const { machine, fitness } = this;
    const jobId = `job-${++this.jobs}`;
    machine.create(jobId, spec(once(machine.clockMs), { placement: { tags, mode: "any" } }), machine.clockMs);
    machine.fire(jobId, 0, this.sessions[0]);
    const slot = machine.only(jobId);
    for (const [at, session] of [...failsOn, completesOn ?? []].flat().entries()) {
      machine.state.live.session[slot] = session;
      fitness.ended(slot, at < failsOn.length ? resultOutcome.failed : resultOutcome.completed, this.nowMs);
    }
    machine.state.live.session[slot] = this.sessions[0];
    machine.result(slot, "completed");
  }

  /** Plays one attempt of a workflow on the first session, which may leave a step to be retried. */
  flow(outcome: keyof typeof resultOutcome, retriesStep = false): void {
    const { machine, fitness } = this;
    const { live, steps } = machine.state;
    const jobId = `job-${++this.jobs}`;
    machine.create(jobId, spec(once(machine.clockMs)), machine.clockMs);
    machine.fire(jobId, 0, this.sessions[0]);
    const slot = machine.only(jobId);
    const log = openLog(machine.state, slot);
    setWaits(log, [{ kind: retriesStep ? "retry" : "sleep", name: "a", attempt: 1, startAtMs: 0, after: 0 }]);
    steps.write(live.sequence[slot] as number, log);
    live.setAbilities(slot, abilityBit.workflow);
    fitness.ended(slot, resultOutcome[outcome], this.nowMs);
  }

  pass(ms: number): void {
    this.fitness.review((this.nowMs += ms));
  }

  shunned(among = "abcd", needs = plainClass): string {
    this.pass(fitnessLimits.reviewMs);
    const nodes = [...among].map((id) => this.machine.state.nodes.find(id) as NodeRow);
    const shunned = this.fitness.shunned(needs, () => nodes);
    return shunned.map(({ id }) => id).join("");
  }

  get notes(): string[] {
    const calm = { nowMs: 0, hasMajority: true, isPaused: false, members: [], undeliveredAlerts: [], withdrawn: [] };
    const findings = judgeHealth({ ...calm, unfit: this.fitness.unfit }).filter(({ code }) => code.startsWith("node_"));
    return findings.map((each) => `${each.class} ${each.nodeId}: ${each.text}`);
  }
}

function times(count: number, each: (at: number) => void): void {
  for (let at = 0; at < count; at++) each(at);
}

test("a node is suspect for one type once its failed runs complete elsewhere, until it succeeds", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  times(4, () => leader.run([a], b));
  assert.equal(leader.shunned(), "");
  leader.run([a], b);
  assert.equal(leader.shunned(), "a");
  assert.deepEqual(leader.notes, [
    "note a: in default, a has failed its last 5 attempts of noop jobs, and 5 of those runs completed elsewhere",
  ]);
  assert.equal(leader.shunned("abcd", { ...plainClass, jobType: "mail" }), "");
  assert.equal(leader.shunned("abcd", { ...plainClass, namespace: "shop" }), "");
  assert.equal(leader.shunned("a"), "", "it gets what no other node is eligible for");
  const admits = (as: "trial" | "overflow"): boolean => leader.fitness.admits(a, plainClass, as, 2);
  assert.deepEqual((["trial", "trial", "trial"] as const).map(admits), [false, false, true], "it waits for its turn");
  assert.deepEqual((["trial", "trial", "trial", "overflow"] as const).map(admits), [false, false, false, false]);
  assert.deepEqual([leader.fitness.takesNewJobs(a), leader.fitness.takesNewJobs(b)], [false, true]);
  leader.pass(fitnessLimits.trialEveryMs);
  assert.deepEqual([leader.fitness.takesNewJobs(b), admits("trial")], [false, true]);
  leader.pass(fitnessLimits.trialEveryMs);
  assert.deepEqual((["trial", "overflow", "overflow"] as const).map(admits), [false, true, false], "or until the others are full");
  leader.run([], a);
  assert.deepEqual([leader.shunned(), leader.notes], ["", []]);
});

test("a trial that no run comes for doesn't keep new jobs from starting in their own entries", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  times(5, () => leader.run([a], b));
  leader.pass(fitnessLimits.busyTypeMs);
  assert.deepEqual([leader.shunned(), leader.fitness.takesNewJobs(b)], ["a", true]);
  leader.run([], b);
  assert.equal(leader.fitness.takesNewJobs(b), false);
});

test("a node is a last resort now and then, and ever more rarely as a suspect", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  const admitsAfter = (ms: number): boolean => (leader.pass(ms), leader.fitness.admits(a, plainClass, "last_resort", 4));
  times(10, () => [leader.run([a]), leader.run([], b)]);
  assert.deepEqual([fitnessLimits.lastResortEveryMs - 1, 1, 1].map(admitsAfter), [false, true, false]);
  times(5, () => leader.run([a], b));
  for (const factor of [1, 2, 4]) {
    assert.deepEqual([factor * fitnessLimits.lastResortEveryMs - 1, 1].map(admitsAfter), [false, true], `${factor} times as long`);
    leader.run([a], b);
  }
});

test("at most half of the eligible nodes are shunned, the worst first", () => {
  const leader = new Leader();
  const [a, b, c, d] = leader.sessions;
  for (const [at, session] of [a, b, c].entries()) times(5 + at, () => leader.run([session], d));
  assert.deepEqual([leader.shunned(), leader.shunned("abd")], ["cb", "b"]);
});

test("bad payloads, an outage and runs that always fail at first make no node suspect", () => {
  const plays: Readonly<Record<string, (leader: Leader) => void>> = {
    "bad payloads": (leader) => times(40, (at) => leader.run([leader.sessions[at % 4] as number])),
    "a pinned job": (leader) => times(20, () => [leader.run([leader.sessions[0]], undefined, ["a"]), leader.run([], leader.sessions[1])]),
    "a few bad payloads on one node": (leader) => {
      const [a, b] = leader.sessions;
      times(9, () => [leader.run([a, a, a]), leader.run([], b)]);
    },
    "an outage": (leader) => {
      times(40, (at) => leader.run([leader.sessions[at % 4] as number]));
      times(8, () => leader.run([leader.sessions[0]], leader.sessions[1]));
    },
    "two failures each": (leader) => times(40, () => leader.run(leader.sessions.slice(0, 2), leader.sessions[1])),
  };
  for (const [name, play] of Object.entries(plays)) {
    const leader = new Leader();
    play(leader);
    assert.deepEqual([leader.shunned(), leader.notes], ["", []], name);
  }
});

test("after ten failures, a node still gets what can afford to fail, and a minute later everything", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  times(10, () => [leader.run([a]), leader.run([], b)]);
  assert.deepEqual([leader.shunned(), leader.shunned("ac"), leader.fitness.admits(a, plainClass, "overflow", 4)], ["a", "", true]);
  leader.pass(fitnessLimits.evidenceKeptMs);
  assert.equal(leader.shunned(), "");
});

test("a node that only runs the type, or completed it before the failures, is no witness", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  leader.run([b], b);
  times(3, () => leader.run([], b));
  leader.pass(1);
  leader.machine.create("long", spec(once(leader.machine.clockMs)), leader.machine.clockMs);
  leader.machine.fire("long", 0, leader.sessions[2]);
  times(60, () => leader.run([a]));
  assert.equal(leader.shunned(), "");
  leader.run([], b);
  assert.equal(leader.shunned(), "a");
});

test("the evidence is bounded", () => {
  const failures = new Failures();
  times(2 * fitnessLimits.failingTypesMax, (at) => failures.failed({ ...plainClass, jobType: `t${at}` }, 1, at, 0));
  assert.equal(failures.types.size, fitnessLimits.failingTypesMax);
  failures.expire(() => true, fitnessLimits.failingKeptMs);
  assert.equal(failures.types.size, 0);
});

test("a worker is gone only if it hangs up at its current member, and until it is heard again", () => {
  const { fitness, gates, sessions } = new Leader();
  const hangUp = { kind: "symptom", session: sessions[3], symptom: "hung_up", forMs: 0 } as const;
  gates.set(hangUp.session, "a");
  fitness.reported("d", hangUp, 0, "b");
  fitness.reported("c", hangUp, 0, "a");
  assert.equal(fitness.isGone(hangUp.session), false);
  fitness.reported("d", hangUp, 0, "a");
  assert.equal(fitness.isGone(hangUp.session), true);
  fitness.heard(hangUp.session, false);
  assert.equal(fitness.isGone(hangUp.session), false);
});

test("a worker that hangs up at another member is a last choice, unless it has been heard again after doing so", () => {
  const { fitness, gates, sessions } = new Leader();
  const session = sessions[3];
  gates.set(session, "a");
  fitness.review(0);
  const hangUp = (nowMs: number): void => {
    fitness.reported("d", { kind: "symptom", session, symptom: "hung_up", forMs: 0 }, nowMs, "b");
    fitness.review(nowMs);
  };
  hangUp(1);
  assert.deepEqual([fitness.isLastChoice(session), fitness.takesNewJobs(session), fitness.unfit], [true, false, []]);
  fitness.heard(session, false);
  hangUp(2);
  assert.equal(fitness.isLastChoice(session), false);
});

test("a member that is late is a last choice for a while, as are its workers, and health names it", () => {
  const leader = new Leader();
  const { fitness, gates, sessions } = leader;
  gates.set(sessions[3], "a");
  const logs = {
    commit: 9,
    peers: [
      { id: "b", match: 8 },
      { id: "c", match: 9 },
    ],
  };
  fitness.review(0, () => logs);
  fitness.reported("a", { kind: "symptom", session: sessions[0], symptom: "blocked", forMs: 12_345 }, 1_500, undefined);
  fitness.review(2_000, () => logs);
  assert.deepEqual(
    sessions.map((session) => fitness.isLastChoice(session)),
    [true, true, false, true],
  );
  assert.deepEqual(leader.notes, [
    "note a: the main thread of a hasn't responded for 12.3 s, so it gets only runs that fit nowhere else",
    "note b: b has fallen 2 s behind the log, so it gets only runs that fit nowhere else",
  ]);
  leader.pass(2_000 + fitnessLimits.symptomKeptMs.behind);
  assert.deepEqual(fitness.unfit, []);
});

test("the main thread is asked about once a second, and a pause of the whole process doesn't count against it", () => {
  let asks = 0;
  const probe = new MainThreadProbe(() => asks++);
  assert.deepEqual(
    [0, 500, 1_000].map((nowMs) => probe.blockedMs(nowMs)),
    [0, 500, 1_000],
  );
  probe.answered();
  assert.deepEqual([probe.blockedMs(1_500), asks], [0, 2]);
  assert.ok(probe.blockedMs(60_000) < fitnessLimits.symptomMinMs);
});

test("a main thread that has just spoken isn't asked", () => {
  let asks = 0;
  const probe = new MainThreadProbe(() => asks++);
  probe.heard(0);
  assert.deepEqual([probe.blockedMs(500), asks], [0, 0]);
  assert.deepEqual([probe.blockedMs(1_000), asks], [0, 1]);
});

test("workflows that give up or retry a step count against their node, which then gets none as a trial", () => {
  for (const [outcome, retriesStep, shunned] of [
    ["gaveUp", false, "a"],
    ["snoozed", true, "a"],
    ["snoozed", false, ""],
  ] as const) {
    const leader = new Leader();
    const [a, b] = leader.sessions;
    times(fitnessLimits.doubtRuns, () => leader.flow(outcome, retriesStep));
    leader.run([], b);
    assert.equal(leader.shunned(), shunned, `${outcome} ${retriesStep}`);
    assert.deepEqual(
      [leader.fitness.admits(a, plainClass, "trial", 0), leader.fitness.admits(a, plainClass, "overflow", 4)],
      [false, false],
    );
  }
});

test("H57g: a node counts as failing until it succeeds, also when the others' runs take hours", () => {
  const leader = new Leader();
  const [a, b] = leader.sessions;
  const failing = (): number[] => leader.sessions.filter((session) => leader.fitness.isFailing(session, plainClass));
  leader.run([a], b);
  for (let hours = 0; hours < 3; hours++) leader.pass(3_600_000);
  assert.deepEqual(failing(), [a]);
  const { failingVersion } = leader.fitness;
  leader.run([], a);
  assert.deepEqual([failing(), leader.fitness.failingVersion > failingVersion], [[], true]);
});
