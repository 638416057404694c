// What dropping bodies early takes and leaves, and how retention catches up (H49).

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { databaseUse, planDrop } from "../../src/cluster/bodies/drop-plan.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import type { DatabaseUse, DropPlan } from "../../src/jobs/finished/space.ts";
import { retentionLag } from "../../src/planner/retention.ts";
import { coldOf, historyOf, queriesOf } from "../cluster/answering.ts";
import { BodyPlay } from "./bodyplay.ts";

function finish(play: BodyPlay, jobId: string, outcome: "completed" | "failed" = "completed"): number {
  play.create(jobId, play.specOf({ payload: jobId, labels: { user: jobId } }));
  return play.run(jobId, outcome, `"result of ${jobId}"`);
}

async function drop(play: BodyPlay, daysAgo = 0, meanwhile?: () => void): Promise<DropPlan> {
  const { machine } = play;
  const throughDay = Math.floor(machine.clockMs / DAY_MS) - daysAgo;
  const sources = { state: machine.state, cold: coldOf(machine), bodies: { bytesOf: () => 0 }, read: queriesOf(machine).slices.begin() };
  const plan = await planDrop({ ...sources, history: historyOf(machine) }, throughDay);
  meanwhile?.();
  machine.one({ kind: "freeSpace", key: undefined, freeing: { what: "bodies", throughDay, ranges: plan.ranges } });
  play.restart();
  return plan;
}

async function shown(play: BodyPlay, ...jobIds: readonly string[]): Promise<unknown[]> {
  return Promise.all(jobIds.map((jobId) => play.job(jobId).then((job) => job?.removal ?? job?.spec.payload)));
}

test("H49: a drop takes the oldest days' bodies, and leaves ids, dead letters and the jobs that finish meanwhile", async () => {
  const play = new BodyPlay(6);
  const sequence = finish(play, "old");
  finish(play, "dead", "failed");
  play.machine.clockMs += DAY_MS;
  finish(play, "new");
  await drop(play, 1);
  assert.deepEqual(await shown(play, "old", "dead", "new"), ["expired", "dead", "new"]);
  assert.match((await play.execution(sequence))?.resultOmitted ?? "", /to free disk space/);
  assert.equal(play.create("old").kind, "refused");
  assert.equal((await drop(play, 0, () => finish(play, "late"))).jobs, 1);
  assert.deepEqual(await shown(play, "new", "late"), ["expired", "late"]);
});

async function useOf({ machine }: BodyPlay): Promise<DatabaseUse> {
  const search = databaseUse(machine.state);
  let step = search.next();
  while (step.done !== true) step = search.next(step.value ? await coldOf(machine).page(step.value) : []);
  return step.value;
}

test("H49i: dead letters and waiting jobs are listed, and a drop reaches a dead letter that is deleted on a low disk", async () => {
  const play = new BodyPlay(6);
  const listed = async (): Promise<unknown[]> => {
    const { waiting, deadLetters, isMoving } = await useOf(play);
    return [...[waiting, deadLetters].flatMap(({ jobs, bytes }) => [jobs, Math.round(bytes / 10_000)]), isMoving];
  };
  for (const jobId of ["dead", "one", "two"]) play.create(jobId, play.specOf({ payload: "x".repeat(20_000) }));
  play.run("dead", "failed");
  assert.deepEqual(await listed(), [2, 4, 1, 2, false]);
  play.cancel("dead");
  play.run("one", "completed", "1");
  await drop(play);
  const low = { stepBytes: 2 ** 20, writtenBytes: 0, mustWait: false, startsMax: () => 1, planned: () => undefined };
  await play.file(0, { diskPace: { ...low, mayFile: false } });
  assert.deepEqual(await listed(), [1, 2, 0, 0, true]);
  await play.file(0, { diskPace: { ...low, mayFile: true } });
  assert.deepEqual(await listed(), [1, 2, 0, 0, false]);
  await drop(play);
  assert.deepEqual(await shown(play, "dead", "one"), ["expired", "expired"]);
});

test("H49a: waiting and redrivable jobs keep their previous revisions and upstream results, until they are done", async () => {
  const play = new BodyPlay(6);
  const [first, second, third] = ["first", "second", "third", "revised", "other"].map((jobId) => finish(play, jobId));
  for (const jobId of ["first", "second", "third"])
    play.create(`after-${jobId}`, play.specOf({ schedule: { kind: "after", upstreams: [{ jobId, on: "success" }] } }));
  play.run("after-second", "failed", "broken");
  for (const jobId of ["revised", "third"]) play.set(jobId, play.specOf({ payload: "again" }));
  play.run("third");
  const revisions = await play.revisions("revised");
  assert.equal((await drop(play)).kept, 5);
  const results = await Promise.all([first, second, third].map(async (sequence) => (await play.execution(sequence ?? 0))?.result));
  assert.deepEqual(results, ['"result of first"', '"result of second"', '"result of third"']);
  assert.deepEqual([await play.revisions("revised"), await shown(play, "other")], [revisions, ["expired"]]);
  play.run("after-first");
  await drop(play);
  assert.deepEqual(await shown(play, "first", "second"), ["expired", "second"]);
});

test("H49: health notes retention that has fallen behind, and one entry catches up", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  const notes = (): string[] => {
    const { overdueDays } = retentionLag(machine.state, 30, undefined);
    const findings = judgeHealth({ ...stateFacts(machine.state), nowMs: machine.clockMs, hasMajority: true, members: [], overdueDays });
    return findings.flatMap(({ code, text }) => (code === "retention_behind" ? text : []));
  };
  for (const [jobId, days] of Object.entries({ oldest: 0, old: 31, kept: 1 })) {
    machine.clockMs += days * DAY_MS;
    finish(play, jobId);
  }
  assert.deepEqual(notes(), []);
  machine.clockMs += 30 * DAY_MS;
  finish(play, "new");
  assert.deepEqual(notes(), ["finished jobs have been kept 32 days beyond history.retention_days"]);
  const freeing = { what: "days", throughDay: retentionLag(machine.state, 30, undefined).throughDay } as const;
  machine.one({ kind: "freeSpace", key: undefined, freeing });
  await play.upkeep();
  assert.deepEqual([notes(), await shown(play, "oldest", "old", "kept")], [[], [undefined, undefined, "kept"]]);
});

test("H49a: a group keeps its results while an item can be redriven", async () => {
  const play = new BodyPlay(6);
  for (const jobId of ["default:noop:a:0", "default:noop:b:0"]) finish(play, jobId);
  finish(play, "default:noop:a:1", "failed");
  const { jobs, kept } = await drop(play);
  assert.deepEqual([jobs, kept, await shown(play, "default:noop:a:0", "default:noop:b:0")], [1, 2, ["default:noop:a:0", "expired"]]);
});

test("H49d: an erasure finds a dropped job by its label before the file is rewritten", async () => {
  const play = new BodyPlay(6);
  for (const jobId of ["ada", "grace"]) finish(play, jobId);
  await drop(play);
  const scope = { label: "user=ada", erasedIds: [], tracesFrom: 0, isThorough: true, isDryRun: false };
  const answer = await queriesOf(play.machine).answer({ kind: "erasure_plans", jobIds: [], scope });
  assert.deepEqual(answer.kind === "erasure_plans" && answer.plans.map(({ jobId }) => jobId), ["ada"]);
});

test("H49a: a group keeps its results between an item's redrive and the next summary", async () => {
  const play = new BodyPlay(6);
  const [good, bad] = ["default:noop:a:0", "default:noop:a:1"];
  finish(play, good);
  finish(play, bad, "failed");
  const upstreams = [good, bad].map((jobId) => ({ jobId, on: "completion" as const }));
  play.create("summary", play.specOf({ schedule: { kind: "after", upstreams }, labels: { "pawl-group": "hash" } }));
  play.run("summary");
  play.machine.one({ kind: "redrive", key: undefined, jobId: bad, sequence: 0 });
  play.machine.start(play.machine.only(bad), 1);
  play.machine.result(play.machine.only(bad), "completed", 0, "1");
  await play.file();
  await drop(play);
  assert.deepEqual(await shown(play, good, bad), [good, bad]);
  play.machine.one({ kind: "summarize", key: undefined, ref: play.machine.ref("summary"), jobId: "summary" });
  play.run("summary");
  await drop(play);
  assert.deepEqual(await shown(play, good, bad), ["expired", "expired"]);
});

test("H49: a drop counts each job once, when it takes its payload", async () => {
  const play = new BodyPlay(7);
  play.create("running");
  play.machine.fire("running", 0, 1);
  const slot = play.machine.only("running");
  play.cancel("running");
  play.machine.result(slot, "completed", 0, "");
  finish(play, "dead", "failed");
  play.cancel("dead");
  finish(play, "again", "failed");
  play.cancel("again");
  finish(play, "again");
  await play.file();
  assert.equal((await drop(play)).jobs, 3);
  finish(play, "late", "failed");
  play.cancel("late");
  await drop(play);
  await play.file();
  assert.deepEqual([(await drop(play)).jobs, await shown(play, "late"), (await drop(play)).jobs], [1, ["expired"], 0]);
});

test("a drop doesn't count bodies that are lost", async () => {
  const play = new BodyPlay(6);
  finish(play, "lost");
  play.machine.one({ kind: "giveUpBodies", key: undefined, ranges: play.machine.state.segments.named() });
  finish(play, "whole");
  assert.equal((await drop(play)).jobs, 1);
});

test("H49a, H49d: a drop takes what was filed, unless a job has come to need it, and a label still finds it", async () => {
  const play = new BodyPlay(5);
  const after = (jobId: string): unknown =>
    play.create(`after-${jobId}`, play.specOf({ schedule: { kind: "after", upstreams: [{ jobId, on: "success" }] } }));
  const result = JSON.stringify("x".repeat(100));
  finish(play, "first");
  after("first");
  const sequence = play.run("after-first", "completed", result);
  finish(play, "ada", "failed");
  play.cancel("ada");
  play.machine.entry([{ kind: "raiseVersion", to: 6 }]);
  await play.file();
  after("after-first");
  await drop(play);
  assert.deepEqual([(await play.execution(sequence))?.result, await shown(play, "ada")], [result, ["expired"]]);
  play.run("after-after-first");
  await drop(play);
  assert.match((await play.execution(sequence))?.resultOmitted ?? "", /to free disk space/);
  const scope = { label: "user=ada", erasedIds: [], tracesFrom: 0, isThorough: true, isDryRun: false };
  const answer = await queriesOf(play.machine).answer({ kind: "erasure_plans", jobIds: [], scope });
  assert.deepEqual(answer.kind === "erasure_plans" && answer.plans.map(({ jobId }) => jobId), ["ada"]);
});
