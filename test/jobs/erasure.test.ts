// What an erasure does to the state and to reads (H35). test/sim/erasure.test.ts and test/process/erasure.test.ts look at the disks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planScrub } from "../../src/cluster/answers/erasure-plans.ts";
import { sharedRows } from "../../src/jobs/erasures/apply.ts";
import { BulkWriter, Bulk } from "../../src/jobs/bulk.ts";
import type { ErasurePlan } from "../../src/jobs/erasures/commands.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import { addAbout } from "../../src/jobs/chains/dependencies.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { BLOCK_JOBS } from "../../src/jobs/tables/definitionrows.ts";
import { coldOf, historyOf, queriesOf } from "../cluster/answering.ts";
import { BodyPlay } from "./bodyplay.ts";
import { HOUR, hourly } from "./machine.ts";

const SECRET = "ada-lovelace";
const personal = { payload: SECRET, labels: { user: SECRET }, owner: SECRET };

async function planOf(play: BodyPlay, jobId: string): Promise<ErasurePlan> {
  const answer = await queriesOf(play.machine).answer({ kind: "erasure_plans", jobIds: [jobId] });
  assert.ok(answer.kind === "erasure_plans" && answer.plans[0]);
  return answer.plans[0];
}

function erase({ machine }: BodyPlay, { jobs }: ErasurePlan): Reply {
  return machine.one({ kind: "erase", key: undefined, jobs, isUrgent: false });
}

async function rowsWithSecret({ machine }: BodyPlay): Promise<string[]> {
  const rows = await coldOf(machine).page({ gt: "", lt: "~", limit: 10_000 });
  return rows.flatMap(([key, value]) => (Buffer.from(value).includes(SECRET) ? [key] : []));
}

async function scrub({ machine }: BodyPlay): Promise<void> {
  for (const prefix of sharedRows) {
    const rows = await coldOf(machine).page({ gt: prefix, lt: `${prefix}~`, limit: 10_000 });
    const planned = planScrub(machine.state, historyOf(machine), rows);
    assert.ok(planned);
    machine.entry([{ kind: "scrubRows", ...planned }]);
  }
}

test("H35c: no read shows a job's data once it is erased, nor that of the jobs that had its id before", async () => {
  const play = new BodyPlay();
  play.create("a", play.specOf(personal));
  const sequences = [play.run("a", "completed", JSON.stringify(SECRET))];
  play.set("a", play.specOf(personal));
  sequences.push(play.run("a", "failed", `no such user ${SECRET}`));
  const seen = async (): Promise<string[]> => {
    const runs = await Promise.all(sequences.map((sequence) => play.execution(sequence)));
    const letters = await queriesOf(play.machine).answer({ kind: "dead_letters", filter: {}, limit: 10 });
    const lists = [await play.list({ label: { key: "user", value: SECRET } }), await play.list({ search: SECRET })];
    const views = [await play.job("a"), await play.revisions("a"), await play.outcome("a"), letters, ...runs, ...lists];
    return views.map((view) => JSON.stringify(view)).filter((text) => text.includes(SECRET));
  };
  assert.equal((await seen()).length, 8);
  assert.equal(erase(play, await planOf(play, "a")).kind, "done");
  assert.deepEqual([await seen(), await rowsWithSecret(play)], [[], []]);
  play.restart();
  assert.deepEqual(await seen(), []);
  assert.deepEqual(
    [(await play.job("a"))?.removal, (await play.outcome("a")).error, play.create("a").kind],
    ["erased", "erased", "refused"],
  );
  play.set("a", play.specOf());
  assert.deepEqual([await seen(), (await play.execution(sequences[0] as number))?.resultOmitted], [[], "it was erased"]);
});

test("H35d: an unfinished job is refused by name, and so is one that was set again after the look at it", async () => {
  const play = new BodyPlay();
  play.create("a", play.specOf(personal));
  assert.match((await planOf(play, "a")).refusal?.message ?? "", /^a hasn't finished/);
  play.run("a");
  const plan = await planOf(play, "a");
  play.set("a", play.specOf(personal));
  assert.equal(erase(play, plan).kind, "refused");
  play.run("a", "failed", SECRET);
  assert.equal(erase(play, plan).kind, "refused");
  assert.equal((await play.job("a"))?.spec.payload, SECRET);
});

test("another namespace's earlier job with the same id isn't erased", async () => {
  const play = new BodyPlay();
  play.create("a", play.specOf({ namespace: "other" }));
  const theirs = play.run("a", "completed", '"theirs"');
  play.cancel("a");
  assert.equal(play.create("a", play.specOf(personal)).kind, "done");
  play.run("a");
  assert.equal(erase(play, await planOf(play, "a")).kind, "done");
  assert.equal((await play.execution(theirs))?.result, '"theirs"');
});

test("H35e: the data leaves a block that other jobs still need, and the events of alerts", async () => {
  const play = new BodyPlay();
  const { machine } = play;
  const writer = new BulkWriter();
  const later = { kind: "at", atMs: machine.clockMs + HOUR } as const;
  for (let at = 0; at < 2 * BLOCK_JOBS; at++)
    writer.add(`j${at}`, play.specOf(at === BLOCK_JOBS ? personal : { schedule: later, payload: at }));
  const batch = writer.take();
  for (let at = 0; at < 2 * BLOCK_JOBS; at++) new Bulk(batch).setDueMs(at, at === BLOCK_JOBS ? machine.clockMs : later.atMs);
  machine.one({ kind: "createMany", key: undefined, batch });
  const alert = play.specOf({ schedule: { kind: "alert", on: ["failed"], match: {}, everyMs: 0 } as never });
  for (const jobId of ["sent", "unsent"]) play.create(jobId, alert);
  play.run(`j${BLOCK_JOBS}`, "failed", SECRET);
  machine.clockMs += HOUR / 2;
  const message = play.run("sent");
  const kinds = async (): Promise<string[]> => (await rowsWithSecret(play)).map((key) => key.split("/")[0] as string);
  assert.deepEqual(await kinds(), ["about", "alert", "dead", "ended", "together"]);
  erase(play, await planOf(play, `j${BLOCK_JOBS}`));
  assert.equal((await play.execution(message))?.news?.events[0]?.text, "erased");
  await scrub(play);
  assert.deepEqual(await kinds(), []);
  play.restart();
  assert.equal((await play.job(`j${BLOCK_JOBS + 1}`))?.spec.payload, BLOCK_JOBS + 1);
});

test("the last run of a job that was deleted while it ran is erased with the next job of that id", async () => {
  const play = new BodyPlay();
  const { machine } = play;
  play.create("a");
  machine.fire("a", 0, 1);
  const [slot, sequence] = [machine.only("a"), machine.state.lastSequence];
  play.cancel("a");
  play.create("a");
  play.run("a");
  machine.result(slot, "failed", 0, `no such user ${SECRET}`);
  assert.ok(JSON.stringify(await play.execution(sequence)).includes(SECRET));
  erase(play, await planOf(play, "a"));
  assert.ok(!JSON.stringify(await play.execution(sequence)).includes(SECRET));
  machine.clockMs += 48 * HOUR;
  await play.dropPastDays();
  assert.deepEqual(await play.keysUnder(coldKeys.earlier("a")), []);
});

function restore({ machine }: BodyPlay): void {
  machine.clockMs += HOUR;
  machine.history.fill(undefined as never);
  machine.entry([{ kind: "restored", reason: "restore", clusterId: "r-new", atMs: machine.clockMs, catchUp: true, tokenFloor: 0 }]);
}

for (const version of [4, 5]) {
  test(`H35h: after a restore of state version ${version}, an erasure takes only the results of runs without a record`, async () => {
    const play = new BodyPlay(version);
    const { machine } = play;
    const details = ["a", "goes-on", "ends-later"].map((jobId) => {
      machine.create(jobId, play.specOf({ schedule: hourly }), machine.clockMs);
      machine.fire(jobId, machine.clockMs + HOUR, jobId === "a" ? 1 : 0);
      const key = coldKeys.about(machine.state.lastSequence);
      addAbout(machine.state, machine.only(jobId), { atMs: machine.clockMs, inputs: { user: SECRET } });
      return key;
    });
    machine.result(machine.only("a"), "completed", 0, JSON.stringify(SECRET));
    play.cancel("a");
    restore(play);
    machine.entry([{ kind: "raiseVersion", to: 5 }]);
    machine.start(machine.only("ends-later"), machine.up("m"));
    machine.result(machine.only("ends-later"), "completed");
    erase(play, await planOf(play, "a"));
    await scrub(play);
    assert.deepEqual(await rowsWithSecret(play), details.slice(1));
  });
}

test("after a restore, a dead letter still tells its error, until it is erased", async () => {
  const play = new BodyPlay();
  play.create("a");
  play.run("a", "failed", SECRET);
  restore(play);
  assert.equal((await play.outcome("a")).error, SECRET);
  erase(play, await planOf(play, "a"));
  assert.notEqual((await play.outcome("a")).error, SECRET);
});

test("after a restore, details give the attempts only where they are known", async () => {
  const play = new BodyPlay();
  for (const jobId of ["failed", "completed", "new"]) play.create(jobId);
  for (const end of ["failed", "completed"] as const) play.run(end, end);
  restore(play);
  for (const [jobId, attempts] of Object.entries({ failed: 1, completed: undefined, new: 0 })) {
    const answer = await queriesOf(play.machine).answer({ kind: "job", jobId, withDetails: true });
    assert.ok(answer.kind === "job" && answer.job?.details);
    assert.equal(answer.job.details.attempts, attempts, jobId);
  }
});

test("an urgent erasure of no jobs hurries the earlier ones, and leaves no row of its own", async () => {
  const play = new BodyPlay();
  const hurry = (): boolean[] => {
    play.machine.one({ kind: "erase", key: undefined, jobs: [], isUrgent: true });
    return [...play.machine.state.erasures.rows.values()].map(({ isUrgent }) => isUrgent);
  };
  assert.deepEqual(hurry(), []);
  play.create("a");
  play.run("a");
  erase(play, await planOf(play, "a"));
  assert.deepEqual(hurry(), [true]);
});
