// Tests outcomes that arrive between a workflow's last write and its suspension (H39b).

import assert from "node:assert/strict";
import { test } from "node:test";
import { HOUR } from "./machine.ts";
import { StepPlay } from "./stepplay.ts";

const MINUTE = 60_000;

/** Starts a workflow with three waits. With only one, its end would leave nothing to wait for, which wakes the run anyway. */
function startWorkflow(play: StepPlay): number {
  const offer = { types: ["flow", "flow~workflow"], namespaces: [], version: "test", steps: true, cpuMilli: 0, memoryMib: 0 };
  const worker = { node: "w", connection: 1, birth: 1, replaces: 0, turn: 1, newest: 0, slots: 4, lostAfterMs: 15_000 };
  play.machine.entry([{ kind: "attach", ...worker, tags: [], offer, held: [] }]);
  const slot = play.run("j", { jobType: "flow" });
  const wait = { value: "", durationMs: 0 };
  const verdict = play.write(slot, [
    { ...wait, kind: "signal", name: "go", forMs: HOUR },
    { ...wait, kind: "sleep", name: "short", forMs: 1_000 },
    { ...wait, kind: "sleep", name: "long", forMs: MINUTE },
  ]);
  assert.equal(verdict, "stored");
  return slot;
}

const cases = [
  { outcome: "signal", seen: 0, sleepMs: 0 },
  { outcome: "signal", seen: 1, sleepMs: 1_000 },
  { outcome: "timer", seen: 0, sleepMs: 0 },
  { outcome: "timer", seen: 1, sleepMs: MINUTE - 1_000 },
] as const;

for (const { outcome, seen, sleepMs } of cases) {
  test(`H39b: a run that ${seen === 0 ? `missed a ${outcome} is due at once` : `saw a ${outcome} sleeps until its next deadline`}`, () => {
    const play = new StepPlay([]);
    const slot = startWorkflow(play);
    if (outcome === "signal") play.machine.entry(play.commands({ kind: "signal", jobId: "j", topic: "go", value: "" }));
    else play.leader.pass(1_000);
    play.sleep(slot, { seen });
    assert.equal(play.state.live.timerAtMs[slot], play.state.clockMs + sleepMs);
  });
}
