// Tests progress checkpoints: the next attempt resumes from the last one saved, and a superseded attempt can't overwrite it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointOf } from "../../src/jobs/apply/checkpoints.ts";
import { at, Machine, SECOND, spec } from "./machine.ts";

const sessionOf = (machine: Machine): number => machine.state.nodes.rows[0]?.session ?? 0;

function startRun(version = 2): { machine: Machine; slot: number; sequence: number } {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: version }]);
  machine.up("node-a", { slots: 5 });
  machine.create("a", spec(at(machine.clockMs)), machine.clockMs);
  machine.fire("a", 0, sessionOf(machine));
  const slot = machine.only("a");
  return { machine, slot, sequence: machine.state.live.sequence[slot] as number };
}

function save({ machine, sequence }: { machine: Machine; sequence: number }, token: number, text: string, serial?: number): string {
  const reply = machine.one({ kind: "save", key: undefined, sequence, token, text, serial });
  return reply.kind === "refused" ? reply.code : reply.kind === "done" ? reply.status : reply.kind;
}

test("the next attempt gets the latest checkpoint, even after a restart, and saves from older attempts fail", () => {
  const run = startRun();
  const { machine, slot } = run;
  const { live } = machine.state;
  const first = live.token[slot] as number;
  assert.equal(checkpointOf(machine.state, slot), undefined);
  assert.deepEqual([save(run, first, "1"), save(run, first, "2")], ["saved", "saved"]);
  const expected = { token: first, atMs: machine.clockMs, text: "2" };
  machine.result(slot, "failed", machine.clockMs + SECOND, "exit 1");
  // A save may arrive after its attempt has ended, as long as the next attempt hasn't started.
  assert.equal(save(run, first, "2"), "saved");
  machine.clockMs += SECOND;
  machine.plan((writer) => writer.start(slot, run.sequence, 1, sessionOf(machine)));
  const second = live.token[slot] as number;
  assert.ok(second > first);
  assert.deepEqual(checkpointOf(machine.state, slot), expected);
  assert.deepEqual([save(run, first, "1"), save(run, 0, "0"), save(run, second + 1, "9")], ["stale_token", "stale_token", "stale_token"]);
  const other = machine.restarted();
  assert.deepEqual(other.image(), machine.image());
  assert.deepEqual(checkpointOf(other.state, slot), expected);
  assert.equal(live.lostNodes(slot), 0);
});

test("a delayed save doesn't replace a later one, and the next attempt counts from one again", () => {
  const run = startRun(3);
  const { machine, slot } = run;
  const token = (): number => machine.state.live.token[slot] as number;
  const afterSave = (text: string, serial?: number): unknown => [save(run, token(), text, serial), checkpointOf(machine.state, slot)?.text];
  assert.deepEqual(
    [afterSave("3", 3), afterSave("2", 2)],
    [
      ["saved", "3"],
      ["saved", "3"],
    ],
  );
  assert.deepEqual(
    [afterSave("by hand"), afterSave("2", 2)],
    [
      ["saved", "by hand"],
      ["saved", "by hand"],
    ],
  );
  machine.result(slot, "failed", machine.clockMs + SECOND, "exit 1");
  machine.clockMs += SECOND;
  machine.plan((writer) => writer.start(slot, run.sequence, 1, sessionOf(machine)));
  assert.deepEqual(afterSave("4", 1), ["saved", "4"]);
});

test("a checkpoint is deleted with its run, and a redrive starts without one", () => {
  const run = startRun();
  const { machine, slot, sequence } = run;
  const token = machine.state.live.token[slot] as number;
  save(run, token, "7");
  assert.equal(machine.cold.under("save/").length, 1);
  machine.result(slot, "failed", 0, "exit 1");
  assert.deepEqual([machine.cold.under("save/"), save(run, token, "8")], [[], "conflict"]);
  machine.one({ kind: "redrive", key: undefined, jobId: "a", sequence });
  assert.equal(checkpointOf(machine.state, machine.only("a")), undefined);
  assert.equal(save({ machine, sequence: 99 }, token, "8"), "not_found");
});
