// Tests the chaos checkers for chains, concurrency keys and alerts. They must report each kind of violation once. They must not report the
// legitimate effects of an injected fault.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Execution } from "../../src/client/index.ts";
import { ALERT, judgeAlert, judgeChain, judgeKey, keyLimits, type FeatureEvidence } from "./featurejudge.ts";
import type { Finding } from "./judge.ts";
import type { Message, Visit } from "./targets.ts";

type Status = Execution["status"];

/** Builds a history of executions in creation order, each with one request to the mock. */
class Scenario {
  readonly executions: Execution[] = [];
  readonly visits: Visit[] = [];
  readonly messages: Message[] = [];

  add(jobId: string, status: Status = "completed", rest: Partial<Execution> = {}): string {
    const number = this.executions.length + 30;
    const id = `space-${number.toString(36)}`;
    const known = { execution_id: id, job_id: jobId, status, scheduled_at: "2026-11-21T12:00:00.000Z", fencing_token: String(number) };
    this.executions.push({ ...known, ...rest } as Execution);
    const upstream = rest.upstream?.map((each) => each.execution_id ?? "") ?? [];
    this.visits.push({ jobId, executionId: id, token: String(number), upstream, atMs: 0, arrived: 2 * number, answered: 2 * number + 1 });
    return id;
  }

  follow(jobId: string, forRun: string, named: readonly string[], status: Status = "completed"): string {
    const upstream = named.map((id) => ({ job_id: "", execution_id: id, status: "completed" }));
    return this.add(jobId, status, { upstream, for_run: forRun });
  }

  branch(jobId: "left" | "right", run: string, status: Status = "completed"): string {
    return this.follow(jobId, run, [run], status);
  }

  /** Adds one round of the nightly chain: a run of the first job and of each branch, but no run of the job that joins the branches. */
  night(left: Status = "completed"): readonly [run: string, left: string, right: string] {
    const run = this.add("extract");
    return [run, this.branch("left", run, left), this.branch("right", run)];
  }

  report(run: string, left: string, right: string): string {
    return this.follow("report", run, [left, right]);
  }

  /** Modifies the most recent request to the mock. */
  saw(change: Partial<Visit>): void {
    this.visits.push({ ...(this.visits.pop() as Visit), ...change });
  }

  kinds(judge: (evidence: FeatureEvidence) => Finding[]): string[] {
    const { executions, visits, messages } = this;
    return judge({ executions: executions.toReversed(), visits, messages, turnedAway: 0 }).map(({ kind }) => kind);
  }
}

function afterOneNight(): Scenario {
  const scenario = new Scenario();
  scenario.report(...scenario.night());
  return scenario;
}

test("a join may skip a run that a branch failed or that a newer one overtook, but not the newest that both completed", () => {
  const scenario = afterOneNight();
  scenario.night("failed");
  assert.deepEqual(scenario.kinds(judgeChain), []);
  scenario.night();
  const newest = scenario.night();
  scenario.night("failed");
  assert.deepEqual(scenario.kinds(judgeChain), ["lost"]);
  scenario.report(...newest);
  assert.deepEqual(scenario.kinds(judgeChain), []);
});

test("a join never mixes two runs, and never names a branch that failed", () => {
  for (const mixes of [true, false]) {
    const scenario = afterOneNight();
    const [run, failed, right] = scenario.night("failed");
    const [next, left, nextRight] = scenario.night();
    scenario.report(run, mixes ? left : failed, right);
    scenario.report(next, left, nextRight);
    assert.deepEqual(scenario.kinds(judgeChain), ["wrong"]);
  }
});

test("a join never runs twice for one run, or goes back", () => {
  const scenario = new Scenario();
  const [older, newer] = [scenario.night(), scenario.night()];
  scenario.report(...newer);
  scenario.report(...newer);
  assert.deepEqual(scenario.kinds(judgeChain), ["doubled"]);
  scenario.report(...older);
  assert.deepEqual(scenario.kinds(judgeChain), ["doubled", "doubled", "lost"]);
});

test("a branch that catches up counts for each run that it skipped, and may be named twice", () => {
  const scenario = afterOneNight();
  const [one, two] = [scenario.add("extract"), scenario.add("extract")];
  const [early, left] = [scenario.branch("right", one), scenario.branch("left", two)];
  scenario.report(one, left, early);
  scenario.report(two, left, scenario.branch("right", two));
  assert.deepEqual(scenario.kinds(judgeChain), []);
});

test("only a branch that is 8 runs ahead counts for a run that it failed", () => {
  for (const ahead of [7, 8]) {
    const scenario = afterOneNight();
    const [run, , right] = scenario.night("failed");
    const runs = Array.from({ length: ahead }, () => scenario.add("extract"));
    const lefts = runs.map((each) => scenario.branch("left", each));
    const last = runs.at(-1) as string;
    scenario.report(run, lefts[0] as string, right);
    scenario.report(last, lefts.at(-1) as string, scenario.branch("right", last));
    assert.deepEqual(scenario.kinds(judgeChain), ahead === 8 ? [] : ["wrong"]);
  }
});

test("each branch follows the newest run of the first job, once", () => {
  const scenario = afterOneNight();
  const run = scenario.add("extract");
  scenario.branch("left", run, "failed");
  assert.deepEqual(scenario.kinds(judgeChain), ["lost"]);
  scenario.branch("right", run);
  scenario.branch("right", run);
  assert.deepEqual(scenario.kinds(judgeChain), ["doubled"]);
});

test("the header may omit an id, but never has a wrong one", () => {
  const scenario = new Scenario();
  const night = scenario.night();
  scenario.report(...night);
  scenario.saw({ upstream: [night[2]] });
  assert.deepEqual(scenario.kinds(judgeChain), []);
  scenario.saw({ upstream: [night[0], night[2]] });
  assert.deepEqual(scenario.kinds(judgeChain), ["wrong"]);
  scenario.visits.pop();
  assert.deepEqual(scenario.kinds(judgeChain), ["lost"]);
});

function afterEachRan(): Scenario {
  const scenario = new Scenario();
  for (const id of Object.keys(keyLimits)) scenario.add(id);
  return scenario;
}

const HELD = { answered: 1_000 };

test("a job starts only while fewer than its own limit hold the key, and each job runs", () => {
  const scenario = afterEachRan();
  for (const id of ["alone", "pair", "wide-0"]) {
    scenario.add(id);
    scenario.saw(HELD);
  }
  assert.deepEqual(scenario.kinds(judgeKey), []);
  scenario.add("wide-1");
  assert.deepEqual(scenario.kinds(judgeKey), ["wrong"]);
  const starved = new Scenario();
  for (const id of Object.keys(keyLimits)) starved.add(id, id === "alone" ? "cancelled" : "completed");
  assert.deepEqual(starved.kinds(judgeKey), ["lost"]);
});

test("neither an abandoned attempt nor one that overtook another in transit breaks a limit", () => {
  const scenario = afterEachRan();
  scenario.add("wide-0", "completed", { fencing_token: "999" });
  scenario.saw(HELD);
  scenario.add("alone");
  scenario.saw({ arrived: 900, ...HELD });
  scenario.add("wide-1");
  scenario.saw(HELD);
  assert.deepEqual(scenario.kinds(judgeKey), []);
});

test("each failure is named or counted in an accepted message, and a message that came twice counts once", () => {
  const scenario = new Scenario();
  const [failed, unknown, fine] = [scenario.add("a", "failed"), scenario.add("b", "unknown"), scenario.add("c")];
  scenario.add(ALERT, "failed");
  scenario.add("d", "failed");
  const message = { id: "first", named: [failed], more: 1 };
  scenario.messages.push(message, message);
  assert.deepEqual(scenario.kinds(judgeAlert), ["lost"]);
  scenario.messages.push({ id: "second", named: [failed, unknown], more: 0 });
  assert.deepEqual(scenario.kinds(judgeAlert), []);
  scenario.messages.push({ id: "third", named: [fine], more: 0 });
  assert.deepEqual(scenario.kinds(judgeAlert), ["wrong"]);
});
