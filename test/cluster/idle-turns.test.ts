// An idle member's cost follows the turns of its loop, so a frame that brings no news doesn't ask for one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeFrame, type Frame } from "../../src/cluster/frames.ts";
import type { Replica } from "../../src/cluster/replica.ts";
import { at, spec } from "../jobs/machine.ts";
import { WALL_START_MS } from "../sim/world.ts";
import { started, until } from "./three-replicas.ts";

test("a beat, or its reply, asks for a turn only if there may be something to do", async (t) => {
  const { world, replicas } = await started(1);
  await until(world, 60_000, () => world.nowMs >= 10_000);
  const [leader, follower] = [replicas.find(({ leads }) => leads), replicas.find(({ leads }) => !leads)];
  assert.ok(leader && follower);
  const session = leader.state.nodes.find(follower.id)?.session ?? 0;
  const wakes = (to: Replica, from: Replica, frame: Frame): boolean => {
    const { mock } = t.mock.method(to, "wake");
    to.receive(from.id, encodeFrame(frame));
    const count = mock.callCount();
    mock.restore();
    return count > 0;
  };
  const [term, sentAtMs, wallMs] = [leader.raft.status().term, 0, WALL_START_MS + world.nowMs];
  const beat = (leaving: boolean): boolean =>
    wakes(leader, follower, { kind: "worker", message: { kind: "beat", node: follower.id, session, sentAtMs, wallMs, leaving } });
  const reply = (alive: boolean): boolean =>
    wakes(follower, leader, { kind: "leader", message: { kind: "beat_reply", term, session, sentAtMs, alive } });

  assert.deepEqual([beat(false), reply(true)], [false, false]);
  assert.equal(reply(false), true, "the session is lost");
  assert.equal(beat(true), true, "the member leaves");
  assert.deepEqual([beat(false), beat(false)], [true, false], "the member can take runs again");
  const { mock } = t.mock.method(leader.clock, "read", () => ({ nowMs: wallMs, trusted: false }));
  assert.equal(beat(false), true, "the leader doubts its clock");
  mock.restore();
  leader.submit({ kind: "create", jobId: "later", spec: spec(at(wallMs + 86_400_000)) }, undefined, 100, () => undefined);
  assert.equal(beat(false), true, "a change is waiting");
});
