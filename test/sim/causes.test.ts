// Tests the simulator's checker for `why` (H23).

import assert from "node:assert/strict";
import { test } from "node:test";
import { fieldsOf, hourly, Machine, NOON, spec } from "../jobs/machine.ts";
import { Causes } from "./causes.ts";

test("a job that is deleted and created again in the entry that created it isn't taken for its successor", () => {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: 4 }]);
  machine.one({ kind: "create", key: undefined, jobId: "j", nextDueMs: 0, ...fieldsOf(spec(hourly, {}, { paused: true })) });
  const causes = new Causes(machine.state);
  const uid = machine.state.appliedIndex;
  causes.made("1:1", "j", uid, NOON);
  causes.expect("1:1", { atMs: NOON + 1, code: "deleted" });
  causes.made("1:2", "j", uid, NOON);
  causes.finished([]);
  assert.equal(causes.compared, 1);
});
