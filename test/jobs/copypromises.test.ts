// Tests that every-node jobs keep the guarantees of plain jobs under quotas, deletion, node outages and conversion (H26).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { JobPatch, WhenSpec } from "../../src/definition/spec.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { everywhere, Play } from "./copyplay.ts";
import { at, HOUR, hourly, NOON, plainClass, SECOND, spec } from "./machine.ts";

const NODES = ["a", "b", "c"];
const once = { retry: { ...plainClass.retry, maxAttempts: 1 } };
const upTo = (runsMax: number): WhenSpec => ({ kind: "any", of: [hourly], runsMax }) as WhenSpec;
const update = (play: Play, patch: JobPatch): string => play.ask({ kind: "update", jobId: "j", patch });
const convert = (play: Play, everyNode: boolean): string => update(play, { class: { everyNode } });
const statusOf = ({ machine }: Play): string | undefined => findEnded(machine.state, "j")?.status;
const runsOf = (play: Play, jobId: string): number => play.records(jobId).filter((each) => each.endsWith("completed")).length;

function advanceHours(play: Play, count: number): void {
  for (let left = count; left > 0; left--) play.pass(HOUR);
}

function withQuota(jobs: number): Play {
  const play = new Play(NODES);
  play.set(settingNames.namespace("default"), { jobs });
  return play;
}

/** Lets the next runs start, and leaves them running. */
function startNext({ leader }: Play): void {
  leader.pass(HOUR);
  leader.pass(limits.rereadMs);
  leader.settle();
}

test("H26h: with room for one copy, the nodes take turns, and the parent waits for the last", () => {
  for (const when of [at(NOON + HOUR), upTo(1)]) {
    const play = withQuota(2);
    play.add("j", everywhere(when));
    advanceHours(play, 2);
    assert.deepEqual([NODES.map((node) => runsOf(play, `j@${node}`)), play.sum("j"), statusOf(play)], [[1, 1, 1], "3 of 3", "completed"]);
  }
});

test("H26h: the parent also waits for a member that is down and has no copy", () => {
  const play = withQuota(2);
  play.lose("c");
  play.add("j", everywhere(at(NOON + HOUR)));
  advanceHours(play, 2);
  assert.deepEqual([play.sum("j"), statusOf(play)], ["2 of 3, c is down", undefined]);
  play.machine.up("c", { incarnation: 2 });
  play.pass(SECOND);
  assert.deepEqual([play.sum("j"), statusOf(play)], ["3 of 3", "completed"]);
});

test("H26h: runs missed for lack of quota are recorded", () => {
  const play = withQuota(3);
  play.add("j", everywhere(hourly));
  advanceHours(play, 3);
  play.set(settingNames.namespace("default"), undefined);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@c"), ["13 missed 2", "15 completed"]);
});

test("H26h: a node that waits for room answers for every run after a resume, even if no leader looks", () => {
  const play = withQuota(3);
  play.add("j", everywhere(hourly));
  play.ask({ kind: "pause", jobId: "j" });
  play.machine.entry(play.commands({ kind: "resume", jobId: "j" }));
  play.leader.pass(2 * HOUR + SECOND);
  play.set(settingNames.namespace("default"), undefined);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@c"), ["13 missed 1", "14 completed"]);
});

test("H26h: resuming a job that isn't paused doesn't forget what a waiting node is owed", () => {
  const play = withQuota(3);
  play.add("j", everywhere(hourly));
  advanceHours(play, 2);
  play.machine.entry(play.commands({ kind: "resume", jobId: "j" }));
  play.set(settingNames.namespace("default"), undefined);
  play.pass(SECOND);
  assert.deepEqual(play.records("j@c"), ["13 missed 1", "14 completed"]);
});

test("H26h: a node that boots without room for its copy runs the job once there is room", () => {
  const runsAt = (version: number, meanwhile?: (play: Play) => void): number[] => {
    const play = new Play([], undefined, version);
    play.set(settingNames.namespace("default"), { jobs: 2 });
    for (const node of ["first", "restarts", "boots"]) play.attach(node, ["web"], node);
    play.add("j", everywhere({ kind: "boot" }, { placement: { tags: ["web"], mode: "all" } }));
    play.attach("restarts", ["web"], "restarts");
    for (const bootId of ["two", "three", "three"]) play.attach("boots", ["web"], bootId);
    meanwhile?.(play);
    play.pass(HOUR);
    play.set(settingNames.namespace("default"), undefined);
    advanceHours(play, 2);
    return [runsOf(play, "j@restarts"), runsOf(play, "j@boots")];
  };
  const describe = (play: Play): void => void update(play, { description: "new" });
  const pauseAndResume = (play: Play): void => {
    for (const kind of ["pause", "resume"] as const) play.ask({ kind, jobId: "j" });
  };
  assert.deepEqual(runsAt(5, describe), [0, 1]);
  assert.deepEqual(runsAt(5, pauseAndResume), [0, 0]);
  assert.deepEqual(runsAt(4), [0, 0], "older members forget the boot, and all must agree");
});

test("a node doesn't catch up on the time when it wasn't selected, or when it had a copy", () => {
  const pin = (play: Play, ...tags: string[]): string => update(play, { class: { placement: { tags, mode: "all" } } });
  for (const isOrderLate of [false, true]) {
    const play = withQuota(3);
    play.lose("c");
    const job = everywhere(hourly, { misfire: { policy: "fire_all", withinMs: SECOND, max: 9 } });
    play.machine.entry(play.commands({ kind: "create", jobId: "j", spec: job }));
    const order = play.order();
    if (!isOrderLate) play.keep();
    if (!isOrderLate) pin(play, "node:a");
    play.machine.entry(play.commands({ kind: "set", name: settingNames.namespace("default"), value: undefined, what: "test" }));
    play.machine.up("c", { incarnation: 2 });
    play.machine.entry(order);
    play.keep();
    advanceHours(play, 2);
    pin(play, "node:a");
    pin(play);
    play.pass(SECOND);
    assert.deepEqual(play.records("j@c"), [], `late order: ${isOrderLate}`);
  }
});

test("an absent node whose copy has no room for its new policies catches up with its next copy", () => {
  const play = new Play(["c"]);
  for (const jobId of ["j", "k"]) play.add(jobId, everywhere(hourly));
  play.lose("c");
  advanceHours(play, 3);
  const { classes } = play.machine.state;
  const { most } = classes;
  classes.most = classes.size + 1;
  assert.equal(update(play, { class: { timeoutMs: HOUR } }), "updated");
  classes.most = most;
  play.machine.up("c", { incarnation: 2 });
  play.keep();
  play.pass(SECOND);
  assert.deepEqual([play.records("j@c"), statusOf(play)], [["13 missed 2", "15 completed"], undefined]);
});

test("a job with no room for any copy is refused, and a refused conversion changes nothing", () => {
  const play = withQuota(1);
  assert.match(play.add("j", everywhere(hourly)), /no room for one: default may have 1 jobs/);
  play.add("j", spec(hourly));
  assert.match(convert(play, true), /no room for one/);
  advanceHours(play, 1);
  assert.deepEqual(play.records("j"), ["13 completed"]);
});

test("H26i: deleting a parent removes finished copies and dead letters", () => {
  const remove = (play: Play): string => play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  const unset = (play: Play): string => update(play, { class: { everyNode: false }, schedule: hourly });
  for (const [isParentOver, end] of [
    [true, remove],
    [false, remove],
    [false, unset],
  ] as const) {
    const play = new Play(NODES);
    play.add("j", everywhere(upTo(1), once));
    if (!isParentOver) play.lose("c");
    play.pass(HOUR, "a");
    assert.equal(play.machine.state.deadLetters, 1);
    assert.match(end(play), /^(cancelled|updated)$/);
    assert.equal(play.machine.state.deadLetters, 0);
    assert.match(play.ask({ kind: "redrive", jobId: "j@a" }), /did not fail/);
  }
});

test("H26i: a copy that version 3 left behind its deleted parent can't be redriven", () => {
  const play = new Play(NODES, undefined, 3);
  play.add("j", everywhere(at(NOON + HOUR), once));
  play.pass(HOUR, "a");
  play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  play.machine.entry([{ kind: "raiseVersion", to: 4 }]);
  assert.match(play.ask({ kind: "redrive", jobId: "j@a" }), /j was deleted/);
});

test("a parent is completed once its failed copy is redriven successfully", () => {
  for (const isParentOver of [true, false]) {
    const play = new Play(NODES);
    play.add("j", everywhere(at(NOON + HOUR), once));
    if (!isParentOver) play.lose("c");
    play.pass(HOUR, "a");
    assert.equal(play.ask({ kind: "redrive", jobId: "j@a" }), "redriven");
    play.pass(SECOND);
    if (!isParentOver) play.machine.up("c", { incarnation: 2 });
    play.pass(SECOND);
    assert.deepEqual([play.sum("j"), statusOf(play)], ["3 of 3", "completed"]);
  }
});

test("H26j: changes during a node's absence give it no more runs than its misfire policy does", () => {
  const changes: Record<string, (play: Play) => unknown> = {
    update: (play) => update(play, { description: String(play.machine.clockMs) }),
    "update with the same schedule": (play) => update(play, { schedule: hourly }),
    pause: (play) => [play.ask({ kind: "pause", jobId: "j" }), play.ask({ kind: "resume", jobId: "j" })],
  };
  for (const [name, change] of Object.entries(changes)) {
    for (const policy of ["skip", "fire_once"] as const) {
      const play = new Play(NODES);
      play.add("j", everywhere(hourly, { misfire: { policy, withinMs: HOUR / 2, max: 1 } }));
      play.lose("c");
      for (let times = 0; times < 3; times++) {
        play.pass(HOUR);
        change(play);
      }
      play.pass(0.75 * HOUR);
      play.machine.up("c", { incarnation: 2 });
      play.pass(SECOND);
      assert.equal(runsOf(play, "j@c"), policy === "fire_once" && name !== "pause" ? 1 : 0, `${name}, ${policy}`);
    }
  }
});

test("H26k: a one-off job that has run on a node doesn't run again as a plain job", () => {
  const play = new Play(NODES);
  play.add("j", everywhere(at(NOON + HOUR)));
  startNext(play);
  assert.match(convert(play, false), /copies were already due; to unset every_node/);
});

test("H26k: a run in progress blocks the next one across a conversion", () => {
  const play = new Play(NODES);
  play.add("j", spec(hourly, { overlap: "skip", timeoutMs: 5 * HOUR }));
  startNext(play);
  assert.equal(convert(play, true), "updated");
  startNext(play);
  assert.deepEqual(
    NODES.map((node) => play.records(`j@${node}`)),
    NODES.map(() => ["14 skipped 1"]),
  );
  play.pass(SECOND);
  startNext(play);
  assert.match(convert(play, false), /can't be unset while its copies run/);
});

test("H26k: runs stay counted through conversions, new schedules and dropped copies", () => {
  const pinned = (node: string): JobPatch => ({ class: { placement: { tags: [`node:${node}`], mode: "all" } } });
  const cases: Record<string, [isEveryNode: boolean, change: (play: Play) => unknown]> = {
    set: [false, (play) => convert(play, true)],
    unset: [true, (play) => convert(play, false)],
    "there and back": [true, (play) => [convert(play, false), convert(play, true)]],
    "another tag and back": [true, (play) => [update(play, pinned("b")), update(play, pinned("a"))]],
  };
  for (const [name, [isEveryNode, change]] of Object.entries(cases)) {
    const play = new Play(["a"]);
    play.add("j", (isEveryNode ? everywhere : spec)(upTo(3)));
    advanceHours(play, 2);
    change(play);
    advanceHours(play, 4);
    assert.deepEqual([play.machine.history.filter(({ how }) => how === "completed").length, statusOf(play)], [3, "completed"], name);
  }
});

test("a job isn't converted during a backfill, and loses a dead letter that nothing could clear", () => {
  const play = new Play(NODES);
  play.add("j", spec(hourly, once));
  for (const node of ["b", "c"]) play.lose(node);
  play.pass(HOUR, "a");
  const { state } = play.machine;
  const job = play.machine.job("j");
  const backfill = { jobId: "j", job, generation: state.jobs.generation[job], most: 1, count: 1 };
  const text = JSON.stringify({ action: "backfill", at: "0", by: { number: 0, principal: "admin" }, backfill });
  play.machine.entry([{ kind: "begin", key: undefined, text, times: new Uint8Array(8) }]);
  const [number = 0] = state.operations.rows.keys();
  assert.match(convert(play, true), /while operation \d+ backfills the job/);
  play.machine.entry([{ kind: "finish", key: undefined, number, reason: "cancelled" }]);
  assert.notEqual(findDeadLetter(state, "j"), undefined);
  assert.deepEqual([convert(play, true), findDeadLetter(state, "j")], ["updated", undefined]);
});

test("H25h: after a replacement, each node has the runs that it had left", () => {
  const play = new Play(["a", "b"]);
  play.add("j", everywhere(upTo(3), { misfire: { policy: "skip", withinMs: HOUR / 2, max: 1 } }));
  play.lose("b");
  advanceHours(play, 2);
  assert.equal(play.ask({ kind: "replace", jobId: "j", spec: everywhere(upTo(3)) }), "submitted");
  play.machine.up("b", { incarnation: 2 });
  play.keep();
  advanceHours(play, 4);
  assert.deepEqual([runsOf(play, "j@a"), runsOf(play, "j@b"), statusOf(play)], [1, 3, "completed"]);
});

test("H25h: a replacement keeps a skip for the nodes that jitter makes later than the parent", () => {
  const play = new Play([..."abcdefgh"]);
  const job = everywhere({ kind: "any", of: [hourly], startMs: NOON + HOUR, jitterMs: HOUR / 2 } as WhenSpec);
  play.add("j", job);
  play.ask({ kind: "skip", jobId: "j" });
  const { machine } = play;
  play.pass((machine.state.skips.of(machine.job("j"))[0]?.atMs ?? 0) - machine.clockMs);
  const skipped = machine.history.length;
  play.ask({ kind: "replace", jobId: "j", spec: job });
  play.pass(NOON + 1.75 * HOUR - machine.clockMs);
  assert.deepEqual([...new Set(machine.history.slice(skipped).map(({ how }) => how))], ["skipped"]);
});

test("H26i: the run of a deleted copy doesn't wait for a node that may never return", () => {
  for (const version of [4, 5]) {
    const play = new Play(["a"], undefined, version);
    play.add("j", everywhere(hourly));
    startNext(play);
    play.ask({ kind: "cancel", jobId: "j", running: "leave" });
    play.lose("a");
    const { state, history } = play.machine;
    assert.deepEqual([state.live.pool.count, state.jobs.pool.count, history.at(-1)?.how], [0, 0, "cancelled"]);
  }
});
