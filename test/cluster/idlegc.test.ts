// A thread releases memory only when it is idle, has plenty to release, and its heap is small enough to collect quickly.

import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { RestingHeap } from "../../src/threads/idlegc.ts";
import { collectGarbage } from "../../src/threads/v8settings.ts";

const MIB = 2 ** 20;
const rows = [
  { name: "at rest, with much to spare", rests: true, usedMib: 20, heldMib: 60, collects: 1 },
  { name: "it works", rests: false, usedMib: 20, heldMib: 60, collects: 0 },
  { name: "another thread works", rests: true, othersWork: true, usedMib: 20, heldMib: 60, collects: 0 },
  { name: "a large heap would take too long", rests: true, usedMib: limits.restingHeapMaxBytes / MIB + 1, heldMib: 300, collects: 0 },
  { name: "next to nothing to spare", rests: true, usedMib: 2, heldMib: limits.restingHeapSpareBytes / MIB - 1, collects: 0 },
];
for (const { name, rests, othersWork, usedMib, heldMib, collects } of rows) {
  test(name, () => {
    let nowMs = 0;
    let collected = 0;
    const heap = {
      size: () => ({ usedBytes: usedMib * MIB, heldBytes: (collected === 0 ? heldMib : usedMib) * MIB }),
      collect: () => void collected++,
      processBytes: () => 0,
      processBusyMs: () => (othersWork ? nowMs / 2 : 0),
      giveBack: () => Promise.reject(new Error("there is nothing to give")),
    };
    const resting = new RestingHeap({ ...realSystem, monotonicMs: () => nowMs, restedMs: () => (rests ? nowMs : nowMs / 2) }, heap);
    for (let check = 0; check < 3; check++) {
      nowMs += 10_000;
      resting.look();
    }
    assert.equal(collected, collects, "once for what there is");
  });
}

test("a pause between two bursts of jobs keeps the compiled code, and only a long one shrinks the heap", () => {
  let [nowMs, restedMs, heldMib] = [0, 0, 20];
  const shrunk: boolean[] = [];
  const heap = {
    size: () => ({ usedBytes: 10 * MIB, heldBytes: heldMib * MIB }),
    collect: (shrinks: boolean) => void shrunk.push(shrinks),
    processBytes: () => 0,
    processBusyMs: () => 0,
    giveBack: () => Promise.resolve(),
  };
  const resting = new RestingHeap({ ...realSystem, monotonicMs: () => nowMs, restedMs: () => restedMs }, heap);
  const pass = (forMs: number, rests: boolean): boolean[] => {
    for (const endMs = nowMs + forMs; nowMs < endMs; resting.look()) {
      nowMs += limits.restingLookMs;
      if (rests) restedMs += limits.restingLookMs;
      else heldMib += 20;
    }
    return shrunk.splice(0);
  };
  assert.deepEqual(pass(20_000, true), [true], "nothing is compiled yet");
  assert.deepEqual([pass(5_000, false), pass(60_000, true), pass(5_000, false), pass(300_000, true)], [[], [false], [], [false, true]]);
});

test("the process releases freed memory once each time it has grown enough", async () => {
  let [nowMs, processMib, releases] = [0, 100, 0];
  const heap = {
    size: () => ({ usedBytes: 0, heldBytes: 0 }),
    collect: () => undefined,
    processBytes: () => processMib * MIB,
    processBusyMs: () => 0,
    giveBack: async () => {
      releases++;
      processMib -= 20;
    },
  };
  const resting = new RestingHeap({ ...realSystem, monotonicMs: () => nowMs, restedMs: () => nowMs }, heap);
  const runChecks = async (): Promise<number> => {
    for (let check = 0; check < 3; check++) {
      nowMs += 10_000;
      resting.look();
      await Promise.resolve();
      await Promise.resolve();
    }
    return releases;
  };
  assert.equal(await runChecks(), 1);
  processMib += 20;
  assert.equal(await runChecks(), 1, "that is little");
  processMib += 20;
  assert.equal(await runChecks(), 2);
});

test("after a large gain the process tries again, for memory freed in the meantime", async () => {
  let [nowMs, processMib] = [0, 300];
  const gainsMib = [60, 30, 1, 1];
  const heap = {
    size: () => ({ usedBytes: 0, heldBytes: 0 }),
    collect: () => undefined,
    processBytes: () => processMib * MIB,
    processBusyMs: () => 0,
    giveBack: async () => void (processMib -= gainsMib.shift() ?? 0),
  };
  const resting = new RestingHeap({ ...realSystem, monotonicMs: () => nowMs, restedMs: () => nowMs }, heap);
  for (let check = 0; check < 5; check++) {
    nowMs += limits.restingLookMs;
    resting.look();
    await new Promise(setImmediate);
  }
  assert.equal(processMib, 209);
});

test("a thread can force garbage collection without --expose-gc, and the flag is restored", async () => {
  const made = new WeakRef(Array.from({ length: 1_000 }, () => ({})));
  await new Promise(setImmediate);
  collectGarbage();
  assert.equal(made.deref(), undefined);
  assert.equal(runInNewContext("typeof gc"), "undefined");
});
