// Tests the simulator's judge on log entries that few seeds produce.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Play } from "../jobs/copyplay.ts";
import { at, entryOf, Machine, NOON, spec } from "../jobs/machine.ts";
import { Judge } from "./judge.ts";
import { capacity } from "./node.ts";
import { World } from "./world.ts";

test("the judge follows a job that is resumed, ends and is redriven in one entry", () => {
  const judge = new Judge(new World(1), ["a"]);
  const machine = new Machine(capacity);
  const apply = machine.entry.bind(machine);
  machine.entry = (commands) => {
    judge["commit"]({ index: machine.state.appliedIndex + 1, term: 1, kind: "command", data: entryOf(commands, machine.clockMs) });
    return apply(commands);
  };
  const play = new Play([], machine, 4);
  const session = machine.up("a", { slots: 1 });
  machine.create("j", spec(at(NOON), { delivery: "at_most_once" }), NOON);
  machine.fire("j", 0, session);
  machine.entry(play.commands({ kind: "pause", jobId: "j" }));
  const { job, generation } = machine.ref("j");
  const changes = (["resume", "redrive"] as const).flatMap((kind) => play.commands({ kind, jobId: "j" }));
  machine.entry([{ kind: "nodeLost", session }, ...changes]);
  assert.ok(machine.job("j") !== 0 && (machine.job("j") !== job || machine.ref("j").generation !== generation), "it has another row");

  const read = (revision: number, paused: boolean): void =>
    judge.shown("j", { revision, tag: "", paused, gone: false }, machine.state.appliedIndex, "a");
  read(3, false);
  assert.throws(() => read(2, true), /it should be: 3/);
});
