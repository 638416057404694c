// Outbox rows across the upgrade that lets any caller look up their keys.

import assert from "node:assert/strict";
import { test } from "node:test";
import { receiptOfRow } from "../../src/cluster/answers/results/outcome.ts";
import { at, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";

/** Another caller sent a row at noon, and its job finished 10 seconds later. The upgrade came after another 10. */
function upgraded(from: number, to: number): Machine {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: from }]);
  machine.create("job", spec(at(NOON)), NOON, { scope: "sender", bodyHash: "" });
  machine.clockMs += 10 * SECOND;
  machine.fire("job", 0, machine.up("a"));
  machine.result(machine.only("job"), "completed");
  machine.clockMs += 10 * SECOND;
  machine.entry([{ kind: "raiseVersion", to }]);
  return machine.restarted();
}

function isUnsent({ state }: Machine, writtenAtMs: number): boolean {
  return receiptOfRow(state, "job", { writtenAtMs, key: { scope: "reader", sharedScope: "row", bodyHash: "" } }) === "unsent";
}

test("H28h: a row from before shared keys counts as sent if its job has ended since", () => {
  const machine = upgraded(4, 6);
  assert.deepEqual([isUnsent(machine, NOON), isUnsent(machine, NOON + 15 * SECOND)], [false, true]);
});

test("H28h: any other row counts as sent only by its key", () => {
  assert.equal(isUnsent(upgraded(5, 6), NOON), true);
  const machine = upgraded(4, 6);
  machine.create("live", spec(at(machine.clockMs)), machine.clockMs);
  const row = { writtenAtMs: NOON + 21 * SECOND, key: { scope: "reader", sharedScope: "row", bodyHash: "" } };
  assert.equal(receiptOfRow(machine.state, "live", row), "unsent");
});
