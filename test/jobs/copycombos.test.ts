// Tests every-node jobs (H26) in combination with skips and after-end intervals (H27), permissions and quotas.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { WhenSpec } from "../../src/definition/spec.ts";
import type { SkipChange } from "../../src/jobs/schedules/one-run.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import type { Plannable } from "../../src/planner/changes.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { skippingOf } from "../../src/planner/schedules/skips.ts";
import { boot, everywhere, Play, web } from "./copyplay.ts";
import { at, HOUR, hourly, NOON, SECOND, spec } from "./machine.ts";

const MINUTE = 60 * SECOND;
const jittered = { kind: "any", of: [hourly], jitterMs: 20 * MINUTE } as WhenSpec;
const afterEnd = { kind: "every", everyMs: HOUR, anchorMs: 0, afterEnd: true } as WhenSpec;
const minuteAt = (fromMs: number): SkipChange["window"] => ({ fromMs, toMs: fromMs + MINUTE });

const skip = (play: Play, part: Partial<SkipChange> = {}): string => play.ask({ kind: "skip", jobId: "j", ...part });
const dueOf = ({ machine }: Play, jobId: string): number => machine.state.jobs.dueAtMs[machine.job(jobId)] as number;
const skipView = ({ machine }: Play): ReturnType<typeof skippingOf> => skippingOf(machine.state, machine.job("j"));

/** Advances the clock in steps, so that no run is late. */
function advanceTo(play: Play, toMs: number): void {
  while (play.machine.clockMs < toMs) play.pass(Math.min(30 * MINUTE, toMs - play.machine.clockMs));
}

/** Adds the job at 12:30, after the jitter window of the 12:00 run. */
function withJitter(members: readonly string[]): Play {
  const play = new Play(members);
  play.pass(30 * MINUTE);
  play.add("j", everywhere(jittered));
  return play;
}

test("H26g: a parent's skip applies to each copy at its own time, even copies created later", () => {
  const play = withJitter(["a", "b"]);
  const firstMs = Math.min(dueOf(play, "j@a"), dueOf(play, "j@b"));
  assert.deepEqual([skip(play), skip(play)], ["changed", "changed"]);
  assert.deepEqual([skipView(play)?.skips.map(({ atMs }) => atMs), skipView(play)?.nextRunAtMs], [[firstMs], firstMs + HOUR]);
  play.machine.up("late");
  play.keep();
  assert.deepEqual(play.machine.restarted().state.skips.rows, play.machine.state.skips.rows);
  advanceTo(play, NOON + 2.5 * HOUR);
  for (const copy of play.copies("j")) assert.deepEqual(play.records(copy), ["13 skipped 1", "14 completed"], copy);
  assert.deepEqual([play.copies("j").length, play.records("j"), play.machine.state.skips.rows.size], [3, [], 0]);
});

test("a parent's run is identified by its scheduled time or a copy's, and undo applies to all copies or one", () => {
  const play = withJitter(["a", "b"]);
  assert.equal(skip(play, { window: minuteAt(NOON + HOUR) }), "changed");
  assert.equal(skip(play, { window: minuteAt(dueOf(play, "j@b") + HOUR) }), "changed");
  assert.match(skip(play, { window: minuteAt(NOON + 1.5 * HOUR) }), /isn't due then; its first run after that is at .*T14:/);
  assert.equal(skip(play, { isUndo: true, window: minuteAt(NOON + 2 * HOUR) }), "changed");
  assert.equal(skip(play, { isUndo: true, jobId: "j@a" }), "changed");
  assert.equal(skipView(play)?.nextRunAtMs, dueOf(play, "j@a"));
  advanceTo(play, NOON + 2.5 * HOUR);
  assert.deepEqual(
    [play.records("j@a"), play.records("j@b")],
    [
      ["13 completed", "14 completed"],
      ["13 skipped 1", "14 completed"],
    ],
  );
  assert.match(skip(play, { isUndo: true }), /no skip to undo/);
});

test("a skip during the jitter window stops the run on the nodes that haven't started it yet", () => {
  const play = withJitter(["a", "b"]);
  const [early, late] = ["j@a", "j@b"].toSorted((x, y) => dueOf(play, x) - dueOf(play, y)) as [string, string];
  advanceTo(play, dueOf(play, early));
  skip(play);
  advanceTo(play, NOON + 2.5 * HOUR);
  assert.deepEqual(
    [play.records(early), play.records(late)],
    [
      ["13 completed", "14 completed"],
      ["13 skipped 1", "14 completed"],
    ],
  );
});

test("a down node keeps a skip whose time has passed, whether it returns or is removed", () => {
  const play = new Play(["back", "goes"]);
  play.add("j", everywhere(hourly));
  skip(play, { window: minuteAt(NOON + 2 * HOUR) });
  play.lose("back");
  play.lose("goes");
  advanceTo(play, NOON + 3.5 * HOUR);
  play.gone.add("goes");
  play.pass(SECOND);
  assert.deepEqual(play.records("j@goes"), ["13 missed 1", "14 skipped 1", "15 missed 1"]);
  assert.equal(skip(play), "changed");
  play.machine.up("back", { incarnation: 2 });
  play.pass(SECOND);
  advanceTo(play, NOON + 4.5 * HOUR);
  assert.deepEqual(play.records("j@back"), ["13 missed 1", "14 skipped 1", "15 completed", "16 skipped 1"]);
});

test("a skip stays when a job starts or stops running on every node", () => {
  for (const when of [jittered, afterEnd]) {
    for (const everyNode of [true, false]) {
      const play = new Play(["a"]);
      play.pass(30 * MINUTE);
      play.add("j", everyNode ? spec(when) : everywhere(when));
      skip(play);
      play.ask({ kind: "update", jobId: "j", patch: { class: { everyNode } } });
      advanceTo(play, NOON + 1.75 * HOUR);
      assert.deepEqual(play.records(everyNode ? "j@a" : "j"), ["13 skipped 1"]);
    }
  }
});

test("a skipped job that runs once ends as skipped, on a node that joins late too; one that runs at boot can't be skipped", () => {
  const play = new Play([]);
  play.add("j", everywhere(at(NOON + HOUR), web));
  skip(play);
  play.pass(2 * HOUR);
  play.attach("w", ["web"]);
  play.pass(SECOND);
  play.machine.entry([]);
  assert.deepEqual([play.records("j@w"), findEnded(play.machine.state, "j")?.status], [["13 skipped 1"], "skipped"]);
  play.add("warm", everywhere(boot, web));
  for (const jobId of ["warm", "warm@w"]) assert.match(skip(play, { jobId }), /runs at boot.*pause it/);
});

test("an after-end interval counts per node, and a skip applies to the next run of existing copies", () => {
  const play = new Play(["a"]);
  play.add("j", everywhere(afterEnd));
  skip(play);
  assert.equal(skipView(play)?.skips[0]?.atMs, NOON + HOUR);
  play.pass(30 * MINUTE);
  play.machine.up("late");
  play.keep();
  play.ask({ kind: "update", jobId: "j", patch: { schedule: afterEnd } });
  assert.deepEqual([dueOf(play, "j@a"), dueOf(play, "j@late")], [NOON + HOUR, play.machine.clockMs + HOUR]);
  advanceTo(play, NOON + 2.25 * HOUR);
  assert.deepEqual([play.records("j@a"), play.records("j@late")], [["13 skipped 1", "14 completed"], ["13 completed"]]);
  assert.deepEqual([play.records("j"), dueOf(play, "j"), play.machine.state.skips.rows.size], [[], 0, 0]);
});

test("H27e: a copy that is resumed while it runs is due only an interval after that run has ended", () => {
  for (const isDatedFirst of [true, false]) {
    const play = new Play(["a"]);
    const { machine } = play;
    play.add("j", everywhere(afterEnd));
    play.ask({ kind: "trigger", jobId: "j" });
    play.leader.settle();
    play.ask({ kind: "pause", jobId: "j" });
    machine.entry(play.commands({ kind: "resume", jobId: "j" }));
    if (isDatedFirst) play.keep();
    machine.clockMs += MINUTE;
    machine.result(machine.state.live.pool.nextUsed(0), "completed");
    play.keep();
    assert.equal(dueOf(play, "j@a"), machine.clockMs + HOUR);
  }
});

test("H26f: a job that runs once doesn't start again on a node that stops matching it and matches again", () => {
  const play = new Play(["a", "b"]);
  const on = (...tags: string[]): unknown => {
    return play.ask({ kind: "update", jobId: "j", patch: { class: { placement: { tags, mode: "any" } } } });
  };
  play.lose("b");
  play.add("j", everywhere(at(NOON)));
  play.leader.settle();
  on("node:b");
  on("node:a", "node:b");
  play.pass(SECOND);
  assert.equal(play.machine.history.length, 1);
});

const inShop = spec(hourly, { everyNode: true, namespace: "shop", queue: "shop" }, { namespace: "shop" });

test("a copy needs its parent's permissions, and the audit log names the requested job", () => {
  const play = new Play();
  play.add("j", inShop);
  const auditEvent = (grant: string, change: Plannable): unknown => {
    const { state } = play.machine;
    const number = state.principals.last + 1;
    state.principals.put({ index: 1, kind: "token", name: `t${number}`, madeAtMs: 0, madeBy: "admin", number, grants: [grant] });
    return judge(state, { ...change, by: { number, principal: "anna", from: "127.0.0.1", node: "a" } }, () => false)?.event;
  };
  for (const jobId of ["j", "j@a"]) {
    for (const kind of ["pause", "trigger", "skip"] as const) {
      assert.throws(() => auditEvent("admin@other", { kind, jobId }), { code: "not_found" });
      assert.throws(() => auditEvent("viewer@shop", { kind, jobId }), { code: "forbidden" });
      assert.partialDeepStrictEqual(auditEvent("admin@shop", { kind, jobId }), { action: `job.${kind}`, target: jobId, namespace: "shop" });
    }
  }
});

test("copies count toward their namespace's quota, and updating the parent needs no extra quota", () => {
  const play = new Play(["a", "b", "c"]);
  play.set(settingNames.namespace("shop"), { jobs: 3 });
  play.add("j", inShop);
  assert.equal(play.ask({ kind: "update", jobId: "j", patch: { description: "changed" } }), "updated");
  assert.deepEqual([play.copies("j"), play.sum("j")], [["j@a", "j@b"], "0 of 3, c has no copy, a and b haven't run yet"]);
  play.set(settingNames.namespace("shop"), { jobs: 4 });
  assert.equal(play.copies("j").length, 3);
  play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  assert.equal(play.machine.state.groups.space("shop").jobs, 0);
});
