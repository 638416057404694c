// Tests that nodes don't crash when the job table fills up. A new job takes the last free row. The new job depends on a failed job, which
// can't be reloaded because the table is now full.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { after } from "./chainplay.ts";
import { at, hourly, HOUR, Machine, NOON, spec } from "./machine.ts";

function withDeadLetter(version: number, jobsMax: number): Machine {
  const machine = new Machine({ jobsMax, liveMax: 10 });
  machine.entry([{ kind: "raiseVersion", to: version }]);
  machine.create("extract", spec(at(NOON)), NOON);
  machine.fire("extract", 0, machine.up("a"));
  machine.result(machine.only("extract"), "failed");
  machine.create("other", spec(hourly), NOON + HOUR);
  return machine;
}

function assertSkipped(machine: Machine): void {
  const { how, note, jobId } = machine.history.at(-1) ?? {};
  assert.deepEqual([jobId, how, note], ["load", "skipped", "upstream"]);
  assert.notEqual(findDeadLetter(machine.state, "extract"), undefined);
  assert.deepEqual(machine.restarted().image(), machine.image());
}

for (const version of [2, 3]) {
  test(`version ${version}: a job that takes the last row is skipped if its failed upstream job needs one too`, () => {
    const machine = withDeadLetter(version, 2);
    machine.create("load", after("extract"), 0);
    assertSkipped(machine);
  });

  test(`version ${version}: the same when later jobs of its batch take the last rows`, () => {
    const machine = withDeadLetter(version, 3);
    const writer = new BulkWriter();
    writer.add("load", after("extract"));
    writer.add("last", spec(hourly, {}, { paused: true }));
    machine.one({ kind: "createMany", key: undefined, batch: writer.take() });
    assertSkipped(machine);
  });
}
