// Tests heartbeat timeouts: a silent attempt is stopped, and any activity keeps it alive.

import assert from "node:assert/strict";
import { test } from "node:test";
import { passBeat, takeBeat } from "../../src/cluster/answers/remotework.ts";
import type { CoreToFace } from "../../src/cluster/port.ts";
import { HandMade, runnerWith, startBatch } from "./fixtures.ts";

const baseStart = { sequence: 5, token: 7, type: "hand", timeoutMs: 600_000 };

test("a silent attempt fails, whatever it reports afterwards; any activity resets the timer", async () => {
  const hand = new HandMade();
  const { runner, rows, system } = runnerWith([hand]);
  runner.start(startBatch([{ ...baseStart, details: { heartbeatMs: 60_000 } }]));
  const [context] = hand.contexts;
  const signs = [
    () => context?.heartbeat?.(),
    () => context?.save?.("1"),
    () => context?.output.write("stdout", "."),
    () => runner.heard("x-5", 7),
  ];
  for (const sign of signs) {
    system.advance(59_000);
    sign();
  }
  system.advance(30_000);
  runner.heard("x-5", 6);
  system.advance(29_999);
  assert.equal(context?.signal.aborted, false);
  system.advance(1);
  assert.equal(String(context?.signal.reason), "Error: no heartbeat for PT1M");
  await hand.end(0);
  assert.deepEqual(
    rows().map(({ outcome, error }) => [outcome, error]),
    [["timeout", "no heartbeat for PT1M"]],
  );
  assert.deepEqual([runner.silenced, system.timersCount], [1, 0]);
});

test("silence is fine without a heartbeat timeout, and the job timeout applies", async () => {
  const hand = new HandMade();
  const { runner, rows, system } = runnerWith([hand]);
  runner.start(
    startBatch([
      { ...baseStart, details: {} },
      { ...baseStart, sequence: 6, token: 8, details: { heartbeatMs: 60_000 } },
    ]),
  );
  for (let second = 0; second < 599; second++) {
    system.advance(1_000);
    hand.contexts[1]?.heartbeat?.();
  }
  assert.deepEqual(
    hand.contexts.map(({ signal }) => signal.aborted),
    [false, false],
  );
  system.advance(1_000);
  await hand.end(0);
  await hand.end(1);
  assert.deepEqual(
    rows().map(({ error }) => error),
    ["timed out after 600000 ms", "timed out after 600000 ms"],
  );
  assert.equal(runner.silenced, 0);
});

test("another node passes a heartbeat on, or says that it cannot", () => {
  const sent: (readonly unknown[])[] = [];
  const beat = { kind: "beat", id: 3, node: "n2", executionId: "x-5", token: 7 } as const;
  assert.deepEqual(
    passBeat(beat, (to, message) => sent.push([to, ...message]) > 0),
    { kind: "cluster_changed", id: 3 },
  );
  const [, ...message] = sent[0] ?? [];
  const posted: CoreToFace[] = [];
  assert.deepEqual([takeBeat(message, (forwarded) => posted.push(forwarded)), takeBeat(["r"], () => assert.fail())], [true, false]);
  assert.deepEqual(posted, [{ kind: "beat", executionId: "x-5", token: 7 }]);
  const refused = passBeat(beat, () => false);
  const why = refused.kind === "cluster_changed" ? String(refused.error?.message) : "";
  assert.match(why, /^the execution is running on n2, which this node can't reach/);
});
