// What `keep` and expiry take from the rows that aren't a job's own, and how a label finds a job afterward (H50).

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { PawlError } from "../../src/base/errors.ts";
import { executionId } from "../../src/base/token.ts";
import { planScrub } from "../../src/cluster/answers/erasure-plans.ts";
import { Queries } from "../../src/cluster/answers/queries.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { ErasurePlans } from "../../src/jobs/erasures/commands.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { BLOCK_JOBS, definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { traceTerm } from "../../src/jobs/erasures/traces.ts";
import { startAbout } from "../../src/jobs/views/abouts.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { coldOf, historyOf, queriesOf } from "../cluster/answering.ts";
import { BodyPlay } from "./bodyplay.ts";
import { HOUR, hourly } from "./machine.ts";

const SECRET = "ada-lovelace";
const RESULT = JSON.stringify(SECRET);
const keep = { completedMs: HOUR, failedMs: HOUR };

function rowsWithSecret({ machine: { cold } }: BodyPlay): string[] {
  return cold.under("").flatMap((key) => (Buffer.from(cold.get(key) ?? []).includes(SECRET) ? key.split("/", 1) : []));
}

function addSummary(play: BodyPlay, ...items: string[]): void {
  const schedule = { kind: "after", upstreams: items.map((jobId) => ({ jobId, on: "completion" as const })) } as const;
  play.create("summary", play.specOf({ schedule, labels: { "pawl-group": "hash" } }));
}

function redrive({ machine }: BodyPlay, jobId: string): void {
  machine.one({ kind: "redrive", key: undefined, jobId, sequence: 0 });
  machine.start(machine.only(jobId), 1);
  machine.result(machine.only(jobId), "completed");
}

function batchWith(fields: Partial<JobSpec>): BodyPlay {
  const [play, writer] = [new BodyPlay(6), new BulkWriter()];
  const { machine } = play;
  for (let at = 0; at < 2 * BLOCK_JOBS; at++) writer.add(`j${at}`, play.specOf(at === BLOCK_JOBS ? fields : { payload: at }));
  const batch = writer.take();
  for (let at = 0; at < 2 * BLOCK_JOBS; at++) new Bulk(batch).setDueMs(at, machine.clockMs);
  machine.one({ kind: "createMany", key: undefined, batch });
  play.run(`j${BLOCK_JOBS}`, "completed", "1");
  return play;
}

test("H50a: keep and expiry take a job out of a block that others still need", async () => {
  for (const hasKeep of [true, false]) {
    const play = batchWith({ payload: SECRET, ...(hasKeep && { keep }) });
    assert.deepEqual(rowsWithSecret(play), ["together"]);
    await play.pass(2 * DAY_MS);
    if (!hasKeep) await play.dropPastDays();
    play.restart();
    assert.deepEqual([rowsWithSecret(play), (await play.job(`j${BLOCK_JOBS + 1}`))?.spec.payload], [[], BLOCK_JOBS + 1]);
  }
});

test("H50a: a schedule's keep takes the results of all its runs once it has ended", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  machine.create("a", play.specOf({ schedule: hourly, keep }), machine.clockMs);
  for (let runs = 0; runs <= limits.forgetKeysMax; runs++, machine.clockMs += HOUR) {
    machine.fire("a", machine.clockMs + HOUR, 1);
    machine.result(machine.only("a"), "completed", 0, RESULT);
  }
  machine.clockMs -= HOUR;
  play.cancel("a");
  await play.pass(HOUR / 2);
  assert.equal(rowsWithSecret(play).length, limits.forgetKeysMax + 1);
  await play.pass(HOUR);
  assert.deepEqual([rowsWithSecret(play), await play.keysUnder(coldKeys.leftovers)], [[], []]);
  assert.match((await play.execution(1))?.resultOmitted ?? "", /removed/);
});

test("H50a: keep takes the result of a summary, whose definition never leaves the state", async () => {
  const play = new BodyPlay(6);
  play.create("item");
  play.create("summary", play.specOf({ keep, schedule: { kind: "after", upstreams: [{ jobId: "item", on: "completion" }] } }));
  play.run("item");
  play.run("summary", "completed", RESULT);
  assert.deepEqual(rowsWithSecret(play), ["about"]);
  await play.pass(2 * HOUR);
  assert.deepEqual(rowsWithSecret(play), []);
});

test("H50b: a result stays while its dependent waits or can be redriven, even if its job gets a keep only later", async () => {
  for (const isSetAgain of [false, true]) {
    const play = new BodyPlay(6);
    play.create("item", play.specOf(isSetAgain ? {} : { keep }));
    addSummary(play, "item");
    play.run("item", "completed", RESULT);
    if (isSetAgain) play.set("item", play.specOf({ keep }));
    if (isSetAgain) play.run("item");
    await play.pass(2 * HOUR);
    play.run("summary", "failed");
    play.restart();
    await play.pass(2 * HOUR);
    assert.deepEqual(rowsWithSecret(play), ["about"]);
    redrive(play, "summary");
    await play.pass(HOUR);
    assert.deepEqual([rowsWithSecret(play), await play.keysUnder("stay/")], [isSetAgain ? ["about"] : [], []]);
  }
});

test("H50b: a group's results stay while a failed item can still lead to a new summary", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  for (const jobId of ["good", "bad"]) play.create(jobId, play.specOf({ keep: { completedMs: HOUR, failedMs: 0 } }));
  addSummary(play, "good", "bad");
  play.run("good", "completed", RESULT);
  play.run("bad", "failed");
  play.run("summary");
  await play.pass(2 * HOUR);
  redrive(play, "bad");
  await play.pass(2 * HOUR);
  assert.deepEqual(rowsWithSecret(play), ["about"]);
  machine.one({ kind: "summarize", key: undefined, ref: machine.ref("summary"), jobId: "summary" });
  play.run("summary");
  await play.pass(HOUR);
  assert.deepEqual(rowsWithSecret(play), []);
});

test("a summary gets the result of an item whose record a restore has taken, until the item is erased", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  play.create("item");
  addSummary(play, "item");
  play.run("item", "completed", RESULT);
  machine.fire("summary", 0, 1);
  const about = startAbout(machine.state, machine.only("summary"), definitionOf(machine.state, machine.job("summary")), () => undefined);
  assert.equal(JSON.parse(about).upstream[0].result, RESULT);
  machine.history.fill(undefined as never);
  const answer = await queriesOf(machine).answer({ kind: "erasure_plans", jobIds: ["item"] });
  assert.ok(answer.kind === "erasure_plans");
  machine.one({ kind: "erase", key: undefined, jobs: answer.plans[0]?.jobs ?? [], isUrgent: false });
  assert.deepEqual(rowsWithSecret(play), []);
});

async function pastKeep({ machine }: BodyPlay, label: string): Promise<string[]> {
  const scope = { label, erasedIds: [], tracesFrom: 0, isThorough: false, isDryRun: true };
  const answer = await queriesOf(machine).answer({ kind: "erasure_plans", jobIds: [], scope });
  assert.ok(answer.kind === "erasure_plans");
  return answer.plans.map(({ jobId }) => jobId).sort();
}

function usersWithOneTerm({ machine }: BodyPlay): [string, string] {
  const seen = new Map<number, string>();
  for (let at = 0; ; at++) {
    const user = Math.imul(at, 0x9e3779b1).toString(36);
    const term = traceTerm(machine.state, `user=${user}`);
    if (seen.has(term)) return [seen.get(term) as string, user];
    seen.set(term, user);
  }
}

test("H50d: a label finds the jobs past their keep, also from before an upgrade, and no stranger's", async () => {
  const [own, stranger] = usersWithOneTerm(new BodyPlay());
  for (const version of [5, 6]) {
    const play = new BodyPlay(version);
    for (const jobId of ["completed", "failed", "reused", "stranger"]) {
      play.create(jobId, play.specOf({ keep, labels: { user: jobId === "stranger" ? stranger : own } }));
      play.run(jobId, jobId === "failed" ? "failed" : "completed", "1");
    }
    play.machine.entry([{ kind: "raiseVersion", to: 6 }]);
    await play.pass(1);
    assert.deepEqual(await pastKeep(play, `user=${own}`), []);
    play.set("reused", play.specOf({ keep }));
    play.run("reused", "completed", "1");
    await play.pass(2 * HOUR);
    play.restart();
    assert.deepEqual(await pastKeep(play, `user=${own}`), ["completed", "failed"]);
    play.machine.clockMs += 2 * DAY_MS;
    await play.dropPastDays();
    assert.equal(play.machine.state.endedJobs, 0);
  }
});

const [ITEM, SUMMARY] = ["default:item:k:0", "default:sum:k:of:item"];

function finishedGroup(version: number): BodyPlay {
  const play = new BodyPlay(version);
  const schedule = { kind: "after", upstreams: [{ jobId: ITEM, on: "completion" }] } as const;
  play.create(ITEM);
  play.create(SUMMARY, play.specOf({ schedule, labels: { "pawl-group": "hash" } }));
  play.run(ITEM, "completed", "1");
  play.run(SUMMARY, "completed", RESULT);
  return play;
}

async function planned({ machine }: BodyPlay, jobId: string, isThorough = false): Promise<ErasurePlans> {
  const scope = { erasedIds: [], isThorough, isDryRun: false };
  const answer = await queriesOf(machine).answer({ kind: "erasure_plans", jobIds: [jobId], scope });
  assert.ok(answer.kind === "erasure_plans");
  return answer;
}

async function erase(play: BodyPlay, jobId: string): Promise<void> {
  play.machine.one({ kind: "erase", key: undefined, jobs: (await planned(play, jobId)).plans.at(-1)?.jobs ?? [], isUrgent: false });
}

function loseHistory({ machine }: BodyPlay): void {
  machine.one({ kind: "giveUpHistory", key: undefined, ranges: [], records: [{ from: 1, to: machine.history.length + 1 }] });
  machine.history.fill(undefined as never);
}

test("H50e: an item that was set again and its old summary don't take each other", async () => {
  const play = finishedGroup(6);
  play.set(ITEM, play.specOf({ payload: 43 }));
  play.run(ITEM, "completed", "2");
  for (const jobId of [SUMMARY, ITEM]) {
    const { plans, left } = await planned(play, jobId, true);
    assert.deepEqual([plans.length, left?.map(({ reason }) => reason)], [1, ["reused"]]);
  }
});

test("a last result without a record outlasts a stranger's erasure, but not its own", async () => {
  const play = finishedGroup(6);
  const { machine } = play;
  loseHistory(play);
  const rows = await coldOf(machine).page({ gt: coldKeys.abouts, lt: `${coldKeys.abouts}~`, limit: 10 });
  machine.entry([{ kind: "scrubRows", ...(planScrub(machine.state, historyOf(machine), rows) ?? assert.fail()) }]);
  assert.equal((await play.outcome(SUMMARY))?.result, RESULT);
  await erase(play, SUMMARY);
  assert.deepEqual(rowsWithSecret(play), []);
});

test("missing bodies refuse an erasure, which would lose the way to the relatives", async (t) => {
  const play = finishedGroup(5);
  t.mock.method(play.machine.state.bodies, "body", () => undefined);
  await assert.rejects(planned(play, ITEM), { code: "history_incomplete" });
});

test("H50d: a label's erasure is incomplete while a job that has lost its body isn't erased", async () => {
  const play = new BodyPlay(7);
  play.create("a");
  play.run("a", "completed", "1");
  await play.pass(HOUR);
  const from = findEnded(play.machine.state, "a")?.place ?? assert.fail();
  play.machine.one({ kind: "giveUpHistory", key: undefined, ranges: [{ from, to: from + 1 }], records: [] });
  const warnings = async (namespace: string): Promise<unknown> => {
    const scope = { label: "user=42", namespaces: [namespace], erasedIds: [], tracesFrom: 0, isThorough: false, isDryRun: true };
    const answer = await queriesOf(play.machine).answer({ kind: "erasure_plans", jobIds: [], scope });
    return answer.kind === "erasure_plans" && answer.warnings?.length;
  };
  assert.deepEqual([await warnings("default"), await warnings("other")], [1, 0]);
  await erase(play, "a");
  assert.equal(await warnings("default"), 0);
});

test("H50h: a set keeps labels that the leader hadn't seen, from state version 8 on", async () => {
  for (const version of [7, 8]) {
    const play = new BodyPlay(version);
    play.set("a", play.specOf({ labels: { user: "42" } }));
    play.set("a", play.specOf({ labels: { plan: "paid" } }));
    assert.deepEqual((await play.job("a"))?.spec.labels, { ...(version === 8 && { user: "42" }), plan: "paid" });
  }
});

test("a member that still copies history shows a child without its ancestors", async () => {
  const play = new BodyPlay(6);
  play.create("parent");
  const jobId = `${executionId(play.machine.state.idSpace, play.run("parent"))}:child`;
  play.create(jobId);
  const find = (): never => assert.fail(new PawlError("history_incomplete", "not copied yet"));
  const queries = new Queries(play.machine.state, { ...historyOf(play.machine), find }, coldOf(play.machine), realSystem);
  const answer = await queries.answer({ kind: "job", jobId, withActions: true });
  assert.equal(answer.kind === "job" && answer.job?.jobId, jobId);
});

test("H50e: a summary that was erased before an upgrade still leads to its items", async () => {
  const play = finishedGroup(5);
  await erase(play, SUMMARY);
  assert.deepEqual((await planned(play, SUMMARY)).plans[0]?.jobId, ITEM);
});

test("H50e: a parent without a record is found by its row or its dead letter", async () => {
  for (const outcome of ["completed", "failed"] as const) {
    const play = new BodyPlay(6);
    play.create("parent");
    const child = `${executionId(play.machine.state.idSpace, play.run("parent", outcome, "1"))}:child`;
    loseHistory(play);
    play.create(child);
    play.run(child);
    const { left, warnings } = await planned(play, child);
    assert.deepEqual([left, warnings], [[{ jobId: "parent", reason: "parent" }], []], outcome);
    assert.equal((await planned(play, child, true)).plans[0]?.jobs[0]?.jobId, "parent");
  }
});

test("H50e: an erasure warns if lost history hides a parent", async () => {
  const play = new BodyPlay(6);
  play.create("parent");
  const child = `${executionId(play.machine.state.idSpace, play.run("parent"))}:child`;
  loseHistory(play);
  play.create(child);
  play.run(child);
  assert.match(String((await planned(play, child)).warnings), /erase those parents by id/);
});

test("H50d: a label warns of jobs whose keep passed before an upgrade, until they expire", async () => {
  const play = new BodyPlay(5);
  const scope = { label: "user=42", erasedIds: [], tracesFrom: 0, isThorough: false, isDryRun: true };
  const warns = async (): Promise<boolean> =>
    JSON.stringify(await queriesOf(play.machine).answer({ kind: "erasure_plans", jobIds: [], scope })).includes("0.5.0");
  play.create("a", play.specOf({ keep, labels: { user: "42" } }));
  play.run("a", "completed", "1");
  await play.pass(2 * HOUR);
  play.machine.entry([{ kind: "raiseVersion", to: 6 }]);
  assert.equal(await warns(), true);
  await play.pass(2 * DAY_MS);
  await play.dropPastDays();
  assert.equal(await warns(), false);
});
