// Tests how often running containers are polled, depending on their number and on how long a poll takes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { PollTimer } from "../../src/worker/container.ts";
import { TestSystem, settled } from "./fixtures.ts";

test("containers are polled in turn, and a slow engine is polled less often", async () => {
  const system = new TestSystem();
  const rounds = new PollTimer(system);
  const startMs = system.now;
  const polls: string[] = [];
  const pollFor = (name: string, tookMs: number) => {
    return async (): Promise<void> => {
      polls.push(`${name} ${system.now - startMs}`);
      if (tookMs > 0) await new Promise<void>((resolve) => void system.after(tookMs, resolve));
    };
  };
  const [a, b] = [pollFor("a", 0), pollFor("b", 1_000)];
  rounds.add(a);
  system.advance(limits.containerLookMs);
  await settled();
  rounds.add(b);
  for (let at = 0; at < 40; at++) {
    system.advance(500);
    await settled();
  }
  // Adding "b" doesn't move the poll already scheduled for 10000. Polling "b" takes 1 s, so the timer then backs off for 10 s.
  assert.deepEqual(polls, ["a 5000", "a 10000", "b 12500", "a 23500"]);
  rounds.remove(a);
  rounds.remove(b);
  assert.equal(system.timersCount, 0);
});
