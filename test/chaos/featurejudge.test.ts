// The chain, concurrency key and alert judges report each kind of violation once, and accept what faults can legitimately cause.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Execution } from "../../src/client/index.ts";
import { ALERT, judgeAlert, judgeChain, judgeKey, keyLimits, type FeatureEvidence } from "./featurejudge.ts";
import type { Finding } from "./judge.ts";
import type { Message, Visit } from "./targets.ts";

type Status = Execution["status"];

/** Builds a history of executions in creation order, each with one request to the mock. */
class Play {
  readonly executions: Execution[] = [];
  readonly visits: Visit[] = [];
  readonly messages: Message[] = [];
  isUpgrade = false;
  /** Set to false to simulate a build whose runs have no `for_run`. */
  isNumbered = true;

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
    return this.add(jobId, status, { upstream, ...(this.isNumbered && { for_run: forRun }) });
  }

  branch(jobId: "left" | "right", run: string, status: Status = "completed"): string {
    return this.follow(jobId, run, [run], status);
  }

  /** The first job and both branches run; the join doesn't. */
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
    const { executions, visits, messages, isUpgrade } = this;
    return judge({ executions: executions.toReversed(), visits, messages, isUpgrade, turnedAway: 0 }).map(({ kind }) => kind);
  }
}

function afterOneNight(): Play {
  const play = new Play();
  play.report(...play.night());
  return play;
}

test("a join may skip a run that a branch failed or that a newer one overtook, but not the newest that both completed", () => {
  const play = afterOneNight();
  play.night("failed");
  assert.deepEqual(play.kinds(judgeChain), []);
  play.night();
  const newest = play.night();
  play.night("failed");
  assert.deepEqual(play.kinds(judgeChain), ["lost"]);
  play.report(...newest);
  assert.deepEqual(play.kinds(judgeChain), []);
});

test("a join never mixes two runs, and never names a branch that failed", () => {
  for (const mixes of [true, false]) {
    const play = afterOneNight();
    const [run, failed, right] = play.night("failed");
    const [next, left, nextRight] = play.night();
    play.report(run, mixes ? left : failed, right);
    play.report(next, left, nextRight);
    assert.deepEqual(play.kinds(judgeChain), ["wrong"]);
  }
});

test("a join never runs twice for one run, or goes back", () => {
  const play = new Play();
  const [older, newer] = [play.night(), play.night()];
  play.report(...newer);
  play.report(...newer);
  assert.deepEqual(play.kinds(judgeChain), ["doubled"]);
  play.report(...older);
  assert.deepEqual(play.kinds(judgeChain), ["doubled", "doubled", "lost"]);
});

test("a branch that catches up counts for each run that it skipped, and may be named twice", () => {
  const play = afterOneNight();
  const [one, two] = [play.add("extract"), play.add("extract")];
  const [early, left] = [play.branch("right", one), play.branch("left", two)];
  play.report(one, left, early);
  play.report(two, left, play.branch("right", two));
  assert.deepEqual(play.kinds(judgeChain), []);
});

test("only a branch that is 8 runs ahead counts for a run that it failed", () => {
  for (const ahead of [7, 8]) {
    const play = afterOneNight();
    const [run, , right] = play.night("failed");
    const runs = Array.from({ length: ahead }, () => play.add("extract"));
    const lefts = runs.map((each) => play.branch("left", each));
    const last = runs.at(-1) as string;
    play.report(run, lefts[0] as string, right);
    play.report(last, lefts.at(-1) as string, play.branch("right", last));
    assert.deepEqual(play.kinds(judgeChain), ahead === 8 ? [] : ["wrong"]);
  }
});

test("each branch follows the newest run of the first job, once", () => {
  const play = afterOneNight();
  const run = play.add("extract");
  play.branch("left", run, "failed");
  assert.deepEqual(play.kinds(judgeChain), ["lost"]);
  play.branch("right", run);
  play.branch("right", run);
  assert.deepEqual(play.kinds(judgeChain), ["doubled"]);
});

test("the header may omit an id, but never has a wrong one", () => {
  const play = new Play();
  const night = play.night();
  play.report(...night);
  play.saw({ upstream: [night[2]] });
  assert.deepEqual(play.kinds(judgeChain), []);
  play.saw({ upstream: [night[0], night[2]] });
  assert.deepEqual(play.kinds(judgeChain), ["wrong"]);
  play.visits.pop();
  assert.deepEqual(play.kinds(judgeChain), ["lost"]);
});

test("before an upgrade a join may mix runs and lack for_run, and the run that straddles it may go unreported", () => {
  const play = new Play();
  play.isNumbered = false;
  const [, , right] = play.night("failed");
  const [run, left] = play.night();
  play.report(run, left, right);
  assert.deepEqual(play.kinds(judgeChain), ["wrong", "wrong", "wrong"]);
  play.isUpgrade = true;
  const straddling = play.add("extract");
  play.branch("left", straddling);
  play.isNumbered = true;
  play.branch("right", straddling);
  assert.deepEqual(play.kinds(judgeChain), []);
  const night = play.night();
  assert.deepEqual(play.kinds(judgeChain), ["lost"]);
  play.report(...night);
  play.isNumbered = false;
  play.branch("left", play.add("extract", "failed"));
  assert.deepEqual(play.kinds(judgeChain), ["wrong", "wrong"]);
});

function afterEachRan(): Play {
  const play = new Play();
  for (const id of Object.keys(keyLimits)) play.add(id);
  return play;
}

const HELD = { answered: 1_000 };

test("a job starts only while fewer than its own limit hold the key, and each job runs", () => {
  const play = afterEachRan();
  for (const id of ["alone", "pair", "wide-0"]) {
    play.add(id);
    play.saw(HELD);
  }
  assert.deepEqual(play.kinds(judgeKey), []);
  play.add("wide-1");
  assert.deepEqual(play.kinds(judgeKey), ["wrong"]);
  const starved = new Play();
  for (const id of Object.keys(keyLimits)) starved.add(id, id === "alone" ? "cancelled" : "completed");
  assert.deepEqual(starved.kinds(judgeKey), ["lost"]);
});

test("neither an abandoned attempt nor one that overtook another in transit breaks a limit", () => {
  const play = afterEachRan();
  play.add("wide-0", "completed", { fencing_token: "999" });
  play.saw(HELD);
  play.add("alone");
  play.saw({ arrived: 900, ...HELD });
  play.add("wide-1");
  play.saw(HELD);
  assert.deepEqual(play.kinds(judgeKey), []);
});

test("each failure is named or counted in an accepted message, and a message that came twice counts once", () => {
  const play = new Play();
  const [failed, unknown, fine] = [play.add("a", "failed"), play.add("b", "unknown"), play.add("c")];
  play.add(ALERT, "failed");
  play.add("d", "failed");
  const message = { id: "first", named: [failed], more: 1 };
  play.messages.push(message, message);
  assert.deepEqual(play.kinds(judgeAlert), ["lost"]);
  play.messages.push({ id: "second", named: [failed, unknown], more: 0 });
  assert.deepEqual(play.kinds(judgeAlert), []);
  play.messages.push({ id: "third", named: [fine], more: 0 });
  assert.deepEqual(play.kinds(judgeAlert), ["wrong"]);
});
