// A job's `keep`, and its namespace's (H35): what goes when, and what stays.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type { MemoryBodies } from "../../src/jobs/finished/bodies.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { extrasOf, startAbout } from "../../src/jobs/views/abouts.ts";
import { BodyPlay } from "./bodyplay.ts";
import { HOUR, SECOND } from "./machine.ts";

const own = { payload: "personal", labels: { user: "u1" }, keep: { completedMs: HOUR, failedMs: 8 * HOUR } };

function finished(play: BodyPlay, jobId: string, outcome: "completed" | "failed", fields: Partial<JobSpec> = own): number {
  play.create(jobId, play.specOf(fields));
  const sequence = play.run(jobId, outcome, '"outcome"');
  play.machine.entry([{ kind: "archive", most: 100 }]);
  return sequence;
}

function storedBodies({ machine }: BodyPlay): number {
  return [...(machine.state.bodies as MemoryBodies).bodies.values()].filter(({ definition }) => definition.length > 0).length;
}

test("H35a: a body stays for its keep and at most an eighth longer; the id, the row and the record stay", async () => {
  const play = new BodyPlay();
  const sequence = finished(play, "short", "completed");
  finished(play, "usual", "completed", { payload: "other" });
  const endedAtMs = play.machine.clockMs;
  await play.pass(HOUR - 2 * SECOND);
  play.restart();
  const { spec, keptUntilMs = 0 } = (await play.job("short")) ?? {};
  assert.deepEqual([spec?.payload, (await play.outcome("short")).result, storedBodies(play)], ["personal", '"outcome"', 2]);
  assert.ok(keptUntilMs <= endedAtMs + (9 * HOUR) / 8);
  assert.equal((await play.list({ label: { key: "user", value: "u1" } })).jobs.length, 1);
  await play.pass(keptUntilMs - play.machine.clockMs);
  const gone = await play.job("short");
  assert.deepEqual([gone?.removal, gone?.status, gone?.spec.payload, storedBodies(play)], ["expired", "completed", null, 1]);
  assert.match((await play.outcome("short")).resultOmitted ?? "", /removed/);
  assert.deepEqual([(await play.execution(sequence))?.removal, (await play.execution(sequence))?.result], ["expired", undefined]);
  assert.equal((await play.list({ label: { key: "user", value: "u1" } })).jobs.length, 0);
  assert.equal((await play.list({ jobType: "noop" })).jobs.length, 2);
  assert.equal(play.create("short").kind, "refused");
});

test("H35a: a dead letter goes with keep.failed, and not before", async () => {
  const play = new BodyPlay();
  for (const jobId of ["left", "redriven"]) finished(play, jobId, "failed");
  await play.pass(7 * HOUR);
  assert.equal(play.machine.one({ kind: "redrive", key: undefined, jobId: "redriven", sequence: 0 }).kind, "done");
  play.restart();
  await play.pass(2 * HOUR);
  const { state } = play.machine;
  assert.deepEqual([(await play.job("left"))?.removal, findDeadLetter(state, "left"), state.deadLetters], ["expired", undefined, 0]);
  assert.deepEqual([(await play.job("left"))?.spec.payload, (await play.job("redriven"))?.spec.payload], [null, "personal"]);
  assert.deepEqual(await play.keysUnder(coldKeys.keeps), []);
});

test("a namespace's keep fills in what a job leaves out, and a result stays for five minutes", async () => {
  const play = new BodyPlay();
  play.machine.state.settings.put(settingNames.namespace("team"), JSON.stringify({ keep: { completedMs: SECOND, failedMs: 0 } }));
  const jobs = { plain: { keepsResult: undefined }, result: {}, longer: own, other: { namespace: "other" } };
  for (const [jobId, fields] of Object.entries(jobs)) finished(play, jobId, "completed", { namespace: "team", ...fields });
  const removed = async (): Promise<string[]> => (await play.list({})).jobs.flatMap(({ jobId, removal }) => (removal ? [jobId] : []));
  await play.pass(290 * SECOND);
  assert.deepEqual(await removed(), ["plain"]);
  await play.pass(60 * SECOND);
  assert.deepEqual(await removed(), ["plain", "result"]);
});

test("a keep that is longer than the history ends with it", async () => {
  const play = new BodyPlay();
  for (const outcome of ["completed", "failed"] as const)
    finished(play, outcome, outcome, { keep: { completedMs: 90 * DAY_MS, failedMs: 90 * DAY_MS } });
  play.machine.clockMs += 2 * DAY_MS;
  await play.dropPastDays();
  assert.deepEqual([storedBodies(play), play.machine.state.segments.hasTimed, await play.keysUnder(coldKeys.keeps)], [0, false, []]);
});

test("H35b: a dependent gets the result that it waited for, whatever the upstream job's keep says", async () => {
  const play = new BodyPlay();
  play.create("first", play.specOf(own));
  const after = { kind: "after", upstreams: [{ jobId: "first", on: "success" }] } as const;
  play.create("second", play.specOf({ schedule: after }));
  play.run("first", "completed", '"outcome"');
  play.run("second", "failed");
  await play.pass(2 * HOUR);
  assert.match((await play.outcome("first")).resultOmitted ?? "", /removed/);
  play.machine.one({ kind: "redrive", key: undefined, jobId: "second", sequence: 0 });
  const { state, history } = play.machine;
  const [slot, definition] = [state.live.find(state.lastSequence), definitionOf(state, play.machine.job("second"))];
  const about = startAbout(state, slot, definition, (ordinal) => history[ordinal - 1]);
  assert.equal(JSON.parse(about).upstream[0].result, '"outcome"');
});

test("H44: a summary gets the result of an item that finished before it existed, and other results go with their keep", async () => {
  const play = new BodyPlay(6);
  const fields = { ...own, labels: { ...own.labels, "pawl-group": "hash" } };
  finished(play, "n:t:claimed:0", "completed", fields);
  const unclaimed = finished(play, "n:t:alone:0", "completed");
  finished(play, "n:t:failed:0", "failed", fields);
  play.create("summary", play.specOf({ schedule: { kind: "after", upstreams: [{ jobId: "n:t:claimed:0", on: "completion" }] } }));
  play.run("summary", "failed");
  play.restart();
  await play.pass(10 * HOUR);
  assert.match((await play.outcome("n:t:claimed:0")).resultOmitted ?? "", /removed/);
  for (const key of ["claimed", "failed"]) assert.deepEqual((await play.job(`n:t:${key}:0`))?.spec.labels, { "pawl-group": "hash" });
  play.machine.one({ kind: "redrive", key: undefined, jobId: "summary", sequence: 0 });
  const { state, history } = play.machine;
  const [slot, definition] = [state.live.find(state.lastSequence), definitionOf(state, play.machine.job("summary"))];
  assert.equal(JSON.parse(startAbout(state, slot, definition, (ordinal) => history[ordinal - 1])).upstream[0].result, '"outcome"');
  assert.deepEqual([extrasOf(state, unclaimed)?.result, await play.keysUnder(coldKeys.keeps)], [undefined, []]);
});
