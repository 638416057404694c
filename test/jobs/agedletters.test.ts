// Tests what happens to a dead letter when retention removes its job. This can happen to a recurring job whose final run failed: the job's
// status is "completed", but it still has a dead letter.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { HOUR, hourly, Machine, NOON, spec } from "./machine.ts";

function afterRetention(version: number): Machine {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: version }]);
  machine.create("campaign", spec(hourly), NOON);
  machine.fire("campaign", 0, machine.up("a"));
  machine.result(machine.only("campaign"), "failed");
  const beforeDay = Math.ceil(NOON / (24 * HOUR));
  machine.entry([
    { kind: "dropHistory", beforeDay },
    { kind: "forget", keys: machine.cold.under("ended/") },
  ]);
  return machine;
}

test("redriving a dead letter orphaned by version 2 is refused and doesn't crash the node", () => {
  const machine = afterRetention(2);
  assert.notEqual(findDeadLetter(machine.state, "campaign"), undefined);
  const reply = machine.one({ kind: "redrive", key: undefined, jobId: "campaign", sequence: 0 });
  assert.equal(reply.kind === "refused" && reply.code, "not_found");
});

test("from version 3 on, the dead letter is forgotten with its job", () => {
  const { state } = afterRetention(3);
  assert.deepEqual([findDeadLetter(state, "campaign"), state.deadLetters], [undefined, 0]);
});
