// Tests how a follower gets the counts of waiting runs, which only the leader knows. The follower sends the leader a single request, even
// if several callers ask at once. If that request times out, the follower reports the counts as unknown.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderWaits } from "../../src/cluster/answers/stats/leaderwaits.ts";
import type { Waits } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { TestSystem } from "../api/harness.ts";

const reasons = { slot: 3, self: 0, key: 0, queue: 0, rate: 0, paused: 0, placement: 0, steps: 0 };
const known: Waits = { queues: { etl: { count: 3, oldestDueAtMs: 7 } }, reasons };

type SentMessage = { readonly to: string; readonly message: readonly unknown[] };

function nodeOf(system: TestSystem, sent: SentMessage[], own?: Waits): LeaderWaits {
  return new LeaderWaits({ system, leader: () => "leader", own: () => own, send: (to, message) => sent.push({ to, message }) > 0 });
}

test("a follower asks the leader once for all concurrent callers", async () => {
  const system = new TestSystem();
  const [requests, responses]: [SentMessage[], SentMessage[]] = [[], []];
  const follower = nodeOf(system, requests);
  const leader = nodeOf(system, responses, known);
  const reads = [follower.now(), follower.now()];
  assert.equal(requests.length, 1);
  assert.equal(leader.take("follower", requests[0]?.message ?? []), true);
  assert.equal(follower.take("leader", responses[0]?.message ?? []), true);
  assert.deepEqual(await Promise.all([...reads, follower.now(), leader.now()]), [known, known, known, known]);
  assert.deepEqual([requests.length, system.timersLeft], [1, 0]);
  system.advance(limits.waitsAskMs);
  void follower.now();
  assert.equal(requests.length, 2);
});

test("if the leader's counts come from a sample, a follower asks again for the queues that it needs", async () => {
  const system = new TestSystem();
  const own = (queues?: readonly string[]): Waits => (queues?.join() === "etl" ? known : { queues: {}, reasons, isSampled: true });
  const deliver = (to: string, message: readonly unknown[]): boolean => {
    queueMicrotask(() => (to === "leader" ? leader.take("follower", message) : follower.take("leader", message)));
    return true;
  };
  const leader: LeaderWaits = new LeaderWaits({ system, leader: () => "leader", own, send: deliver });
  const follower: LeaderWaits = new LeaderWaits({ system, leader: () => "leader", own: () => undefined, send: deliver });
  assert.deepEqual(await Promise.all([follower.now(["etl"]), leader.now(["etl"]), follower.now()]), [known, known, own()]);
});

test("a silent or deposed leader leaves the counts unknown, and unrelated messages are ignored", async () => {
  const system = new TestSystem();
  const sent: SentMessage[] = [];
  const follower = nodeOf(system, sent);
  const read = follower.now();
  system.advance(limits.waitsAskMs);
  assert.equal(await read, undefined);
  const next = follower.now();
  follower.take("leader", ["waits!", 1, JSON.stringify(known)]);
  follower.take("leader", ["waits!", 2, "null"]);
  assert.equal(await next, undefined);
  assert.equal(follower.take("leader", ["r", 1]), false);
});
