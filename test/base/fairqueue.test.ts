import assert from "node:assert/strict";
import { test } from "node:test";
import { FairQueue } from "../../src/base/fairqueue.ts";

/** A queue with a budget of 4 ms per turn, and a manually driven event loop. */
function setUp(): { queue: FairQueue; turn: () => boolean; takes: (ms: number) => void } {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const queue = new FairQueue(
    4,
    () => nowMs,
    (run) => void turns.push(run),
  );
  return {
    queue,
    takes: (ms) => void (nowMs += ms),
    turn: () => {
      const run = turns.shift();
      run?.();
      return run !== undefined;
    },
  };
}

test("tasks over the budget spill into later turns, in order", () => {
  const { queue, turn, takes } = setUp();
  const ran: number[] = [];
  const work = [1, 1, 1, 3, 9, 1];
  work.forEach((ms, at) =>
    queue.add(() => {
      ran.push(at);
      takes(ms);
    }),
  );
  assert.ok(turn());
  assert.deepEqual(ran, [0, 1, 2, 3]);
  assert.ok(turn());
  assert.deepEqual(ran, [0, 1, 2, 3, 4]);
  assert.ok(turn());
  assert.deepEqual(ran, [0, 1, 2, 3, 4, 5]);
  assert.equal(turn(), false);
});

test("a task added during a turn waits for the next, even if there is time", () => {
  const { queue, turn } = setUp();
  const ran: string[] = [];
  queue.add(() => {
    ran.push("first");
    queue.add(() => ran.push("asked for by it"));
  });
  queue.add(() => ran.push("second"));
  turn();
  assert.deepEqual(ran, ["first", "second"]);
  turn();
  assert.deepEqual(ran, ["first", "second", "asked for by it"]);
  assert.equal(turn(), false);
});

test("a task that throws doesn't stop the others", () => {
  const { queue, turn } = setUp();
  const ran: string[] = [];
  queue.add(() => {
    throw new Error("broken");
  });
  queue.add(() => ran.push("other"));
  assert.throws(turn, /broken/);
  turn();
  assert.deepEqual(ran, ["other"]);
});
