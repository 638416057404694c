// Tests a worker that has gone silent but isn't yet considered lost. Checks what happens to attempts that the worker may never have
// received.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderDesk } from "../../src/dispatch/desk.ts";
import { ResultCursor, resultOutcome } from "../../src/jobs/items.ts";
import { limits } from "../../src/limits.ts";
import { fitnessLimits } from "../../src/limits/fitness.ts";
import { at, Machine, NOON, spec } from "../jobs/machine.ts";

const offer = { types: ["noop"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };
const LOST_AFTER_MS = 60_000;

class Leader {
  readonly machine = new Machine();
  nowMs = 1_000_000;
  readonly session: number;
  desk: LeaderDesk;

  constructor() {
    this.machine.entry([{ kind: "raiseVersion", to: 2 }]);
    const usual = { node: "w", connection: 1, birth: 7, turn: 1, replaces: 0, newest: 0, slots: 4, lostAfterMs: LOST_AFTER_MS };
    this.machine.entry([{ kind: "attach", ...usual, tags: [], offer, held: [] }]);
    this.session = this.machine.state.nodes.find("w")?.session ?? 0;
    this.desk = this.elect();
  }

  elect(): LeaderDesk {
    const io = { send: () => undefined, retryAt: () => 0, later: () => 0, wallClock: () => undefined };
    return (this.desk = new LeaderDesk(this.machine.state, 1, this.nowMs, io));
  }

  beat(newest: number): void {
    const beat = { kind: "beat", node: "w", session: this.session, sentAtMs: 1, wallMs: NOON, leaving: false, newest } as const;
    this.desk.receive("w", beat, this.nowMs, "n1");
  }

  /** Starts a run on the worker and returns its token. */
  run(jobId: string, delivery: "at_least_once" | "at_most_once" = "at_least_once"): number {
    this.machine.create(jobId, spec(at(NOON), { delivery }), NOON);
    this.machine.fire(jobId, 0, this.session);
    return this.machine.state.live.token[this.machine.only(jobId)] as number;
  }

  /** Advances time without heartbeats. Applies the resulting "not started" results and returns their tokens. */
  silent(ms: number): number[] {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.desk.tick(this.nowMs)) this.nowMs += limits.heartbeatMs;
    const items = this.desk.takeResultItems(Number.MAX_SAFE_INTEGER);
    const tokens: number[] = [];
    if (items === undefined) return tokens;
    for (const item = new ResultCursor(items); item.next();) {
      assert.equal(item.outcome, resultOutcome.notStarted);
      tokens.push(item.token);
    }
    this.machine.entry([{ kind: "results", items }]);
    return tokens;
  }
}

test("a silent worker's unconfirmed starts are soon reassigned, but confirmed and at-most-once runs are not", () => {
  const leader = new Leader();
  const confirmed = leader.run("confirmed");
  leader.beat(confirmed);
  const unconfirmed = leader.run("unconfirmed");
  leader.run("once", "at_most_once");
  assert.deepEqual(leader.silent(limits.leaseLeaderMs - limits.heartbeatMs), []);
  assert.deepEqual(leader.silent(limits.heartbeatMs), [unconfirmed]);
  assert.deepEqual(leader.silent(LOST_AFTER_MS - limits.leaseLeaderMs - limits.heartbeatMs), [], "once is enough");
  assert.deepEqual(leader.desk.takeCommands(), []);
  assert.deepEqual([leader.silent(limits.heartbeatMs), leader.desk.takeCommands()], [[], [{ kind: "nodeLost", session: leader.session }]]);
});

test("each silence is timed separately, and a new leader waits for a heartbeat", () => {
  const leader = new Leader();
  leader.beat(0);
  const first = leader.run("first");
  assert.deepEqual(leader.silent(limits.leaseLeaderMs), [first]);
  leader.beat(first);
  const second = leader.run("second");
  assert.deepEqual(leader.silent(limits.leaseLeaderMs), [second]);
  leader.run("third");
  leader.elect();
  assert.deepEqual(leader.silent(LOST_AFTER_MS - limits.heartbeatMs), []);
});

test("a worker is a last choice from a missed heartbeat to its next one", () => {
  const leader = new Leader();
  const { desk, session } = leader;
  const isLastChoiceAfter = (ms: number): boolean => {
    desk.fitness.review((leader.nowMs += ms));
    return desk.fitness.isLastChoice(session);
  };
  leader.beat(0);
  assert.equal(isLastChoiceAfter(fitnessLimits.workerOverdueMs - fitnessLimits.reviewMs), false);
  assert.equal(isLastChoiceAfter(fitnessLimits.reviewMs), true);
  assert.deepEqual([desk.usable(session, leader.nowMs), desk.fitness.unfit], [true, []]);
  leader.beat(0);
  assert.equal(isLastChoiceAfter(fitnessLimits.reviewMs), false);
});
