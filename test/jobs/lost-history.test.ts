// What reads make of history that was given up, and of a damaged index (H48).

import assert from "node:assert/strict";
import { test } from "node:test";
import { tokenFloorAt } from "../../src/base/token.ts";
import { planScrub } from "../../src/cluster/answers/erasure-plans.ts";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { HistoryStore } from "../../src/storage/history.ts";
import { noHistory } from "../../src/storage/history/historymarks.ts";
import { realSystem } from "../../src/system.ts";
import { coldOf } from "../cluster/answering.ts";
import { Leader } from "../planner/leader.ts";
import { Crashable } from "../storage/bench.ts";
import { BodyPlay } from "./bodyplay.ts";
import { everySecond, NOON, plainClass, SECOND, spec } from "./machine.ts";

/** The job "tick" has run six times, once a second. */
function withLostRuns(from: number, to: number): { play: BodyPlay; queries: Queries; history: HistoryStore } {
  const play = new BodyPlay(6);
  const { machine } = play;
  machine.create("tick", spec(everySecond, {}, { keepsResult: true }), NOON + SECOND);
  for (let run = 1; run <= 6; run++) {
    machine.clockMs = NOON + run * SECOND;
    machine.fire("tick", machine.clockMs + SECOND, 1);
    machine.result(machine.only("tick"), "completed", 0, '"done"');
  }
  machine.one({ kind: "giveUpHistory", key: undefined, ranges: [], records: [{ from, to }] });
  play.restart();
  const history = HistoryStore.open(new Crashable(1).disk.files, 0, { ...noHistory, nextOrdinal: 7, holes: [{ from: 1, to: 7 }] });
  history.fill({ rows: machine.history.filter(({ ordinal }) => ordinal < from || ordinal >= to), upTo: 7 });
  return { play, history, queries: new Queries(play.machine.state, history, coldOf(play.machine), realSystem) };
}

async function runsOf(queries: Queries, limit: number, cursor?: string): Promise<number[]> {
  const answer = await queries.answer({ kind: "executions", filter: { jobId: "tick" }, limit, cursor });
  assert.ok(answer.kind === "executions");
  const runs = answer.page.items.map(({ scheduledAtMs }) => (scheduledAtMs - NOON) / SECOND);
  return answer.page.cursor === undefined ? runs : [...runs, ...(await runsOf(queries, limit, answer.page.cursor))];
}

test("a job's list of runs goes on beyond the lost ones", async () => {
  for (const limit of [1, 2, 10]) {
    const { play, queries } = withLostRuns(3, 5);
    assert.deepEqual(await runsOf(queries, limit), [6, 5, 2, 1]);
    play.cancel("tick");
    assert.deepEqual(await runsOf(queries, limit), [6, 5, 2, 1]);
    assert.deepEqual(await runsOf(withLostRuns(4, 7).queries, limit), [3, 2, 1]);
    assert.deepEqual(await runsOf(withLostRuns(1, 4).queries, limit), [6, 5, 4]);
  }
});

/** In seconds after noon. */
async function backfilled(queries: Queries, from: number, to = Infinity, isAll = false): Promise<number[] | undefined> {
  const answer = await queries.answer({ kind: "due_times", jobId: "tick", fromMs: NOON + from * SECOND, toMs: NOON + to * SECOND, isAll });
  assert.ok(answer.kind === "due_times");
  return answer.found?.times.map((atMs) => (atMs - NOON) / SECOND);
}

test("a backfill refuses times whose records may be lost, and names the first safe one", async () => {
  const { queries } = withLostRuns(3, 5);
  for (const to of [3, Infinity]) await assert.rejects(backfilled(queries, 1, to), { field: "from", message: /start at \S+T12:00:05/ });
  assert.deepEqual([await backfilled(queries, 1, 2), await backfilled(queries, 5)], [[], []]);
  assert.deepEqual(await backfilled(queries, 3, 4, true), [3, 4]);
});

test("H15: after a restore, a backfill runs the times that are unknown or missed, and refuses those before the backup", async () => {
  for (const catchUp of [false, true]) {
    const leader = new Leader();
    const { machine } = leader;
    machine.create("tick", spec(everySecond, { misfire: { ...plainClass.misfire, policy: "skip", withinMs: SECOND } }), NOON + SECOND);
    const session = machine.up("n");
    for (let run = 1; run <= 3; run++) {
      leader.pass(SECOND);
      machine.fire("tick", machine.clockMs + SECOND, session);
      machine.result(machine.only("tick"), "completed");
    }
    leader.pass(20 * SECOND);
    const atMs = machine.clockMs;
    machine.entry([{ kind: "restored", reason: "restore", clusterId: "r-1", atMs, catchUp, tokenFloor: tokenFloorAt(atMs) }]);
    machine.up("n");
    leader.elect();
    leader.settle();
    const history = HistoryStore.open(new Crashable(1).disk.files, 0, { ...noHistory, nextOrdinal: 4 });
    for (const row of machine.history.slice(3)) history.append(row);
    const queries = new Queries(machine.state, history, coldOf(machine), realSystem);
    await assert.rejects(backfilled(queries, 1), { code: "unprocessable", message: /start at \S+T12:00:04/ });
    assert.deepEqual(await backfilled(queries, 4, 6), [4, 5, 6]);
  }
});

test("an erasure takes the results of lost runs, and warns about the runs before them", async () => {
  const { play, queries, history } = withLostRuns(3, 5);
  play.cancel("tick");
  const rows = await coldOf(play.machine).page({ gt: coldKeys.abouts, lt: `${coldKeys.abouts}~`, limit: 10 });
  assert.deepEqual(planScrub(play.machine.state, history, rows)?.lostRuns, [3, 4]);
  assert.match(JSON.stringify(await queries.answer({ kind: "erasure_plans", jobIds: ["tick"] })), /history .* was lost/);
});

test("a lookup by label uses the other segments' indexes, and never skips a body that it can't read", async (t) => {
  const play = new BodyPlay(6);
  for (let job = 0; job < 24; job++) {
    play.create(`job-${job}`, play.specOf({ labels: { user: String(job % 8) } }));
    play.run(`job-${job}`);
  }
  const { bodies } = play.machine.state;
  const [filter, placesWith] = [{ label: { key: "user", value: "1" } }, bodies.placesWith.bind(bodies)];
  const index = t.mock.method(bodies, "placesWith", (segment: number, term: number) =>
    segment === 2 ? undefined : placesWith(segment, term),
  );
  const reads = t.mock.method(bodies, "body").mock;
  assert.equal((await play.list(filter)).jobs.length, 3);
  assert.equal(new Set(reads.calls.map((call) => call.arguments[0])).size, 8 + 2);
  index.mock.restore();
  reads.mockImplementation(() => undefined);
  await assert.rejects(play.list(filter), { code: "history_incomplete" });
});

test("an erasure goes ahead with a warning before its job's lost history is given up", async () => {
  const { play, queries } = withLostRuns(3, 5);
  play.cancel("tick");
  const { settings, historySink } = play.machine.state;
  settings.put(settingNames.lostRecords, "");
  Object.assign(historySink, { holes: { all: [{ from: 3, to: 5 }] } });
  assert.match(JSON.stringify(await queries.answer({ kind: "erasure_plans", jobIds: ["tick"] })), /"runs".*history .* was lost/);
});
