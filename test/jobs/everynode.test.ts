// Tests every-node jobs (H26) against the real state machine, planner and leader commands, one entry at a time.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { WhenSpec } from "../../src/definition/spec.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { amounts, boot, everywhere, Play, web } from "./copyplay.ts";
import { at, HOUR, hourly, Machine, NOON, SECOND, spec } from "./machine.ts";

test("every node has its name as a tag, from state version 3 on", () => {
  const play = new Play(["a", "b", "c"], new Machine(), 2);
  play.add("pinned", spec(at(NOON), { placement: { tags: ["node:b"], mode: "all" } }));
  play.pass(SECOND);
  assert.deepEqual(play.records("pinned"), []);
  play.machine.entry([{ kind: "raiseVersion", to: 3 }]);
  play.pass(SECOND);
  assert.deepEqual(
    play.machine.history.map(({ node, how }) => [node, how]),
    [[2, "completed"]],
  );
});

test("members get a copy by default, workers only where a tag names them, and the parent sums them up", () => {
  const play = new Play();
  play.attach("w1", ["web"]);
  play.add("all", everywhere(hourly));
  play.add("web", everywhere(hourly, web));
  play.attach("w2", ["web"]);
  play.attach("w3", []);
  assert.deepEqual(
    [play.copies("all"), play.copies("web")],
    [
      ["all@a", "all@b"],
      ["web@w1", "web@w2"],
    ],
  );
  assert.equal(play.sum("all"), "2 nodes, no runs yet");
  play.pass(HOUR, "b");
  assert.deepEqual([play.sum("all"), play.sum("web"), play.records("all")], ["1 of 2, b failed", "2 of 2", []]);
});

test("H26a: a pause, update or deletion reaches every copy in the same entry, after due runs are recorded", () => {
  const play = new Play();
  const { machine } = play;
  play.add("j", everywhere(hourly));
  machine.clockMs += HOUR;
  assert.equal(machine.one(play.commands({ kind: "pause", jobId: "j" }).at(-1) as Command).kind, "stale");
  assert.equal(play.ask({ kind: "pause", jobId: "j" }), "paused");
  play.pass(2 * HOUR);
  assert.deepEqual(play.records("j@a"), ["13 missed 1"]);
  play.ask({ kind: "resume", jobId: "j" });
  play.pass(HOUR);
  play.ask({ kind: "update", jobId: "j", patch: { schedule: { ...hourly, expression: "0 */3 * * *" } as WhenSpec } });
  play.pass(HOUR);
  play.pass(HOUR);
  assert.deepEqual(play.records("j@b"), ["13 missed 1", "16 completed", "18 completed"]);
  machine.entry(play.commands({ kind: "cancel", jobId: "j", running: "leave" }));
  assert.equal(machine.state.jobs.pool.count, 0);
  assert.deepEqual([...machine.cold.under("copy/"), ...machine.cold.under("parent/")], []);
});

test("H26b: a copy loses no run while it waits for the leader to schedule it, and ignores times from an old schedule", () => {
  const play = new Play(["a"]);
  const { machine } = play;
  machine.entry(play.commands({ kind: "create", jobId: "j", spec: everywhere(hourly) }));
  const late = play.order();
  machine.clockMs += HOUR + SECOND;
  assert.equal(machine.entry(play.commands({ kind: "pause", jobId: "j" })).at(-1)?.kind, "stale");
  play.pass(0);
  assert.deepEqual(play.records("j@a"), ["13 completed"]);
  machine.entry(play.commands({ kind: "create", jobId: "k", spec: everywhere(hourly) }));
  const older = play.order();
  play.keep();
  machine.entry(play.commands({ kind: "update", jobId: "k", patch: { schedule: at(NOON + 5 * HOUR) } }));
  machine.entry([...late, ...older]);
  play.keep();
  assert.equal(machine.state.jobs.dueAtMs[machine.job("k@a")], NOON + 5 * HOUR);
});

test("H26c: a node that is down or draining holds up no other, and its misfire policy decides when it is back", () => {
  const play = new Play(["a", "b", "c"]);
  play.lose("b");
  play.add("j", everywhere(hourly));
  play.set(settingNames.nodeHalt("c"), { by: "me", atMs: NOON, reason: "" });
  for (let hours = 0; hours < 3; hours++) play.pass(HOUR);
  assert.equal(play.sum("j"), "1 of 3, b is down, c is draining");
  assert.equal(play.machine.state.live.pool.count, 0);
  play.machine.up("b", { incarnation: 2 });
  play.set(settingNames.nodeHalt("c"), undefined);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@a"), ["13 completed", "14 completed", "15 completed"]);
  for (const copy of ["j@b", "j@c"]) assert.deepEqual(play.records(copy), ["13 missed 2", "15 completed"]);
});

test("H26c: a node whose engine is down counts as away for jobs of that type only", () => {
  const play = new Play(["a"]);
  const offer = { ...amounts, types: ["noop", "container"] };
  play.set(settingNames.offer("a"), { ...offer, withdrawn: ["container"] });
  play.add("j", everywhere(hourly, { jobType: "container" }));
  play.add("other", everywhere(hourly));
  for (let hours = 0; hours < 3; hours++) play.pass(HOUR);
  const during = play.sum("j");
  play.set(settingNames.offer("a"), offer);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@a"), ["13 missed 2", "15 completed"]);
  assert.deepEqual([during, play.records("other@a").length], ["0 of 1, a is down", 3]);
});

test("H26d: a copy is removed with its node and its missed runs are recorded, unless the node returns first", () => {
  const play = new Play([]);
  play.attach("w", ["web"]);
  play.add("j", everywhere(hourly, web));
  play.lose("w");
  play.gone.add("w");
  const late = play.order();
  play.attach("w", ["web"]);
  play.machine.entry(late);
  assert.deepEqual(play.copies("j"), ["j@w"]);
  play.lose("w");
  play.pass(2 * HOUR);
  assert.deepEqual([play.copies("j"), play.records("j@w"), play.sum("j")], [[], ["13 missed 2"], "no nodes"]);
  assert.equal(play.machine.history.at(-1)?.note, "node_gone");
  play.attach("w", ["web"]);
  play.pass(HOUR);
  assert.deepEqual(play.records("j@w"), ["15 completed"]);
  play.attach("w", ["db"]);
  assert.deepEqual(play.copies("j"), []);
});

test("H15: after a restore, a removed node's runs since the backup are unknown", () => {
  const play = new Play(["a"]);
  play.add("j", everywhere(hourly));
  play.leader.pass(2 * HOUR);
  const atMs = play.machine.clockMs;
  play.machine.entry([{ kind: "restored", reason: "restore", clusterId: "new", atMs, catchUp: false, tokenFloor: 1_000 }]);
  play.gone.add("a");
  play.pass(HOUR);
  assert.deepEqual([play.records("j@a"), play.copies("j")], [["13 unknown 2", "15 missed 1"], []]);
});

test("H26e: an at-boot job runs once for each boot, and not when it is made, on a restart or on an upgrade", () => {
  const play = new Play(["a", "old", "slow"]);
  const offer = (node: string, bootId?: string, cpuMilli = 1): void => play.set(settingNames.offer(node), { ...amounts, cpuMilli, bootId });
  offer("a", "one");
  offer("old");
  play.add("j", everywhere(boot));
  for (const node of ["a", "old"]) play.machine.up(node, { incarnation: 2 });
  offer("a", "one", 2);
  offer("old", "first told");
  offer("slow", "told after the job was made");
  play.pass(HOUR);
  assert.equal(play.machine.history.length, 0);
  offer("a", "two");
  play.machine.up("new");
  offer("new", "fresh");
  play.pass(HOUR);
  play.ask({ kind: "pause", jobId: "j" });
  offer("a", "three");
  play.ask({ kind: "resume", jobId: "j" });
  play.pass(HOUR);
  assert.deepEqual(
    ["j@a", "j@new", "j@old"].map((id) => play.records(id)),
    [["13 completed"], ["13 completed"], []],
  );
});

test("H26e: a worker that was gone, or starts again under another name, hasn't booted", () => {
  const play = new Play([]);
  play.add("j", everywhere(boot, web));
  play.attach("w-1", ["web"], "one");
  play.pass(SECOND);
  play.lose("w-1");
  play.gone.add("w-1");
  play.keep();
  play.attach("w-1", ["web"], "one");
  play.attach("w-2", ["web"], "one");
  play.pass(SECOND);
  assert.equal(play.machine.history.length, 1);
  play.attach("w-2", ["web"], "two");
  play.pass(SECOND);
  assert.deepEqual(play.records("j@w-2"), ["12 completed"]);
});

test("H26f: a job that runs once does so once on each node, and ends with the last of them", () => {
  const play = new Play();
  play.lose("b");
  play.add("j", everywhere(at(NOON)));
  play.pass(SECOND, "a");
  play.machine.up("a", { incarnation: 2 });
  play.ask({ kind: "update", jobId: "j", patch: { schedule: at(NOON) } });
  play.pass(SECOND);
  assert.equal(play.sum("j"), "0 of 2, a failed, b is down");
  play.machine.up("b", { incarnation: 2 });
  play.pass(SECOND);
  assert.deepEqual([findEnded(play.machine.state, "j")?.status, play.sum("j")], ["failed", "1 of 2, a failed"]);
  assert.deepEqual([play.machine.history.length, play.machine.state.jobs.pool.count], [2, 0]);
  play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  play.add("j", everywhere(at(NOON)));
  play.pass(SECOND);
  assert.deepEqual([play.sum("j"), play.machine.state.deadLetters], ["2 of 2", 0]);
});

test("H26f: a job that runs once fails if a worker is gone in the middle of its run", () => {
  const play = new Play([]);
  play.attach("w", ["web"]);
  play.add("j", everywhere(at(NOON), web));
  play.leader.settle();
  play.lose("w");
  play.gone.add("w");
  play.keep();
  assert.deepEqual([findEnded(play.machine.state, "j")?.status, play.sum("j")], ["failed", "0 of 1, w was cancelled"]);
});

test("max_executions counts for each node, and jitter and calendars apply to each copy", () => {
  const play = new Play();
  play.ask({ kind: "calendar", name: "off", value: { dates: [], weekend: [] } });
  const schedule = { kind: "any", of: [hourly], runsMax: 2, jitterMs: 600_000, calendar: { name: "off", onHoliday: "skip" } } as WhenSpec;
  assert.equal(play.add("j", everywhere(schedule)), "submitted");
  const { dueAtMs } = play.machine.state.jobs;
  assert.notEqual(dueAtMs[play.machine.job("j@a")], dueAtMs[play.machine.job("j@b")]);
  for (let hours = 0; hours < 4; hours++) play.pass(HOUR);
  assert.deepEqual([play.machine.history.length, findEnded(play.machine.state, "j")?.status], [4, "completed"]);
});

test("a trigger runs every copy except those paused individually", () => {
  const play = new Play(["a", "b", "c"]);
  play.add("j", everywhere(hourly));
  play.ask({ kind: "pause", jobId: "j@b" });
  play.ask({ kind: "update", jobId: "j", patch: { description: "still paused" } });
  assert.equal(play.ask({ kind: "trigger", jobId: "j" }), "triggered");
  play.pass(SECOND);
  assert.equal(play.sum("j"), "2 of 3, b is paused");
  play.add("nowhere", everywhere(hourly, web));
  assert.match(play.ask({ kind: "trigger", jobId: "nowhere" }), /has no node to run on/);
});

test("a job starts and stops running on every node, but not as part of a chain", () => {
  const play = new Play();
  play.add("j", spec(hourly));
  play.ask({ kind: "update", jobId: "j", patch: { class: { everyNode: true } } });
  play.pass(HOUR);
  const follower = spec({ kind: "after", upstreams: [{ jobId: "j", on: "success" }] });
  assert.match(play.add("next", follower), /j runs on every node, so no job can run after it/);
  play.ask({ kind: "update", jobId: "j", patch: { class: { everyNode: false } } });
  play.pass(HOUR);
  assert.deepEqual([play.records("j"), play.records("j@a"), play.copies("j")], [["14 completed"], ["13 completed"], []]);
  play.add("next", follower);
  assert.match(play.ask({ kind: "update", jobId: "j", patch: { class: { everyNode: true } } }), /part of a chain/);
});

test("a node without room for its copy is named, and gets it when there is room", () => {
  const play = new Play(["a", "b"], new Machine({ jobsMax: 3, liveMax: 10 }));
  play.add("other", spec(hourly));
  play.add("j", everywhere(hourly));
  assert.equal(play.sum("j"), "0 of 2, b has no copy, a hasn't run yet");
  play.ask({ kind: "cancel", jobId: "other", running: "leave" });
  assert.deepEqual(play.copies("j"), ["j@a", "j@b"]);
});

test("a batch makes parents too, and refuses one that is too large to copy", () => {
  const play = new Play();
  const writer = new BulkWriter();
  writer.add("large", { ...everywhere(hourly), payload: "x".repeat(limits.everyNodeJobMaxBytes) });
  for (let n = 0; n < 32; n++) writer.add(`j${n}`, n % 8 === 0 ? everywhere(n === 8 ? boot : hourly) : spec(hourly));
  const reply = play.machine.one(play.commands({ kind: "create_many", batch: writer.take() })[0] as Command);
  assert.deepEqual(reply.kind === "done" && reply.refused?.map(({ at: place, code }) => [place, code]), [[0, "too_large"]]);
  play.pass(HOUR);
  assert.deepEqual(
    ["j0", "j8", "j16"].map((id) => play.sum(id)),
    ["2 of 2", "2 nodes, no runs yet", "2 of 2"],
  );
});
