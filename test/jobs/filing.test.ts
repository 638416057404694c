// What leaves the state for the files after its job or run has ended, and that it is read and removed as before (H52).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { rangeAt } from "../../src/base/ranges.ts";
import { planScrub } from "../../src/cluster/answers/erasure-plans.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { segmentOf, type MemoryBodies } from "../../src/jobs/finished/bodies.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { leftOfDropped } from "../../src/jobs/erasures/traces.ts";
import { startAbout } from "../../src/jobs/views/abouts.ts";
import { erasureLimits } from "../../src/limits/erasure.ts";
import { backupBytes } from "../../src/storage/copies/backup.ts";
import { opBytes } from "../../src/storage/state/copychunk.ts";
import { coldOf, historyOf, queriesOf } from "../cluster/answering.ts";
import { BodyPlay } from "./bodyplay.ts";
import { HOUR, hourly, Machine, smallCapacity } from "./machine.ts";

const SECRET = "ada-lovelace";
const keep = { completedMs: HOUR, failedMs: HOUR };
const group = { labels: { "pawl-group": "hash" } };

/** 1 KB that compresses by half. */
const dataOf = (jobId: string): string => SECRET + createHash("shake128", { outputLength: 500 }).update(jobId).digest("hex");
const resultOf = (jobId: string): string => JSON.stringify(dataOf(jobId));
const idsOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `default:noop:k:${at}`);
const roomy = (version: number): BodyPlay => new BodyPlay(version, new Machine({ ...smallCapacity, jobsMax: 256, jobRoom: 256 }));
const hasSecret = (bytes: Uint8Array | undefined): boolean => Buffer.from(bytes ?? []).includes(SECRET);

function inState({ machine: { cold } }: BodyPlay): number {
  return cold.under("").filter((key) => hasSecret(cold.get(key))).length;
}

/** Counts what would be left once the members have rewritten their files. */
function inFiles({ machine: { state } }: BodyPlay): number {
  return [...(state.bodies as MemoryBodies).bodies].filter(([place, whole]) => {
    const body = rangeAt(state.segments.get(segmentOf(place))?.dropped?.ranges ?? [], place) ? leftOfDropped(state, whole) : whole;
    return !state.erasures.hasPlace(place) && (hasSecret(body.definition) || hasSecret(body.details));
  }).length;
}

function after(play: BodyPlay, jobIds: readonly string[], rest: Partial<JobSpec> = {}): JobSpec {
  return play.specOf({ schedule: { kind: "after", upstreams: jobIds.map((jobId) => ({ jobId, on: "completion" })) }, ...rest });
}

function recur({ machine }: BodyPlay, jobId: string, result: string): void {
  machine.clockMs = machine.state.jobs.dueAtMs[machine.job(jobId)] as number;
  machine.fire(jobId, machine.clockMs + HOUR, 1);
  machine.result(machine.only(jobId), "completed", 0, result);
}

function redrive({ machine }: BodyPlay, jobId: string): void {
  machine.one({ kind: "redrive", key: undefined, jobId, sequence: 0 });
  machine.start(machine.only(jobId), 1);
  machine.result(machine.only(jobId), "completed");
}

async function erase({ machine }: BodyPlay, jobIds: string[]): Promise<void> {
  const answer = await queriesOf(machine).answer({ kind: "erasure_plans", jobIds });
  assert.ok(answer.kind === "erasure_plans");
  machine.one({ kind: "erase", key: undefined, jobs: answer.plans.flatMap(({ jobs }) => jobs), isUrgent: false });
}

function restore({ machine }: BodyPlay): void {
  machine.entry([{ kind: "restored", reason: "restore", clusterId: "r-1", atMs: machine.clockMs, catchUp: true, tokenFloor: 0 }]);
  machine.history.fill(undefined as never);
}

type Fill = (play: BodyPlay, jobIds: readonly string[], rest?: Partial<JobSpec>) => void;

const each =
  (end: (play: BodyPlay, jobId: string) => unknown, outcome: "completed" | "failed" = "failed"): Fill =>
  (play, jobIds, rest) => {
    for (const jobId of jobIds) {
      play.create(jobId, play.specOf({ payload: dataOf(jobId), labels: { user: "42" }, ...rest }));
      play.run(jobId, outcome, "1");
      end(play, jobId);
    }
  };

const kinds = {
  "plain job": each(() => undefined, "completed"),
  "deleted dead letter": each((play, jobId) => play.cancel(jobId)),
  "dead letter set aside": each(({ machine }, jobId) =>
    machine.one({ kind: "aside", key: undefined, jobId, sequence: 0, by: "a", reason: "b" }),
  ),
  "group item": (play, jobIds, rest) => {
    for (const jobId of jobIds) play.create(jobId, play.specOf(rest));
    play.create("other", after(play, jobIds, { ...group, ...rest }));
    for (const jobId of [...jobIds, "other"]) play.run(jobId, "completed", resultOf(jobId));
  },
  "recurring run": (play, jobIds, rest) => {
    play.machine.create("other", play.specOf({ schedule: hourly, ...rest }), play.machine.clockMs);
    for (const jobId of jobIds) recur(play, "other", resultOf(jobId));
  },
  "chained job": (play, jobIds, rest) => {
    play.create("other");
    for (const [at, jobId] of jobIds.entries())
      play.create(jobId, after(play, [jobIds[at - 1] ?? "other"], { payload: dataOf(jobId), ...rest }));
    play.run("other", "completed", "1");
    for (const jobId of jobIds) play.run(jobId, "completed", resultOf(`${jobId}!`));
  },
  "deleted schedule": (play, jobIds, rest) => {
    for (const jobId of jobIds) {
      play.machine.create(jobId, play.specOf({ schedule: hourly, payload: dataOf(jobId), ...rest }), play.machine.clockMs + HOUR);
      play.cancel(jobId);
    }
  },
} satisfies Record<string, Fill>;

/** The size of a backup of the rows, which is all that grows in one without bodies. */
async function backupSize({ machine: { cold } }: BodyPlay): Promise<number> {
  const ops = cold.under("").map((key) => ({ put: key, value: cold.get(key) as Uint8Array }));
  const sizes = { ops: ops.length, bytes: ops.reduce((sum, op) => sum + opBytes(op), 0) };
  const end = { checkpoint: 1, index: 1, term: 1, membership: { index: 0, bytes: new Uint8Array(0) }, ...sizes };
  const chunks = [{ copy: "c", number: 0, ops, end }];
  const header = { cluster: "a", clusterId: "b", version: "0.1.0", takenAtMs: 0, withoutBodies: true };
  let size = 0;
  for await (const part of backupBytes(header, { next: () => Promise.resolve(chunks.shift()) })) size += part.length;
  return size;
}

function answers(play: BodyPlay, jobIds: readonly string[]): Promise<unknown[]> {
  const runs = Array.from({ length: play.machine.state.lastSequence }, (_, at) => play.execution(at + 1));
  const lists = [{}, { label: { key: "user", value: "42" } }, { search: SECRET }].map((filter) => play.list(filter, 500));
  const jobs = [...jobIds, "other"].flatMap((jobId) => [play.job(jobId), play.outcome(jobId), play.revisions(jobId)]);
  return Promise.all([...runs, ...jobs, ...lists.map(async (list) => (await list).jobs)]);
}

async function upgrade(play: BodyPlay): Promise<void> {
  play.machine.entry([{ kind: "raiseVersion", to: 6 }]);
  await play.pass(0);
}

for (const [kind, fill] of Object.entries<Fill>(kinds)) {
  test(`H52b, H52d: a ${kind} costs a backup without bodies little, and reads as before`, async (t) => {
    for (const version of [5, 6]) {
      const [play, jobIds] = [roomy(version), idsOf(60)];
      const empty = await backupSize(play);
      const perJob = async (): Promise<number> => Math.round(((await backupSize(play)) - empty) / jobIds.length);
      fill(play, jobIds);
      await upgrade(play);
      const [bytes, before] = [await perJob(), await answers(play, jobIds)];
      await play.file();
      t.diagnostic(`a ${kind} of state version ${version}: ${bytes} bytes before, ${await perJob()} after`);
      assert.deepEqual([inState(play), await play.keysUnder("unfiled/"), (await perJob()) < 100], [0, [], true]);
      assert.deepEqual(await answers(play, jobIds), before);
    }
  });

  test(`H52c: an erasure, expiry and keep reach a filed ${kind}`, async () => {
    for (const version of [5, 6]) {
      for (const cause of ["erasure", "expiry", "keep"]) {
        const [play, jobIds] = [new BodyPlay(version), idsOf(3)];
        fill(play, jobIds, cause === "keep" ? { keep } : {});
        await upgrade(play);
        await play.file();
        play.restart();
        play.cancel("other");
        assert.ok(inFiles(play) + inState(play) >= jobIds.length);
        if (cause === "erasure") await erase(play, [...jobIds, "other"]);
        else await play.pass(2 * DAY_MS);
        if (cause === "expiry") await play.dropPastDays();
        await play.file();
        assert.deepEqual([inState(play), inFiles(play), await play.keysUnder("unfiled/")], [0, 0, []], `${cause} of version ${version}`);
      }
    }
  });
}

test("H52a: a group's results stay in the state until its last summary, and a later one reads them from the files", async () => {
  for (const version of [5, 6]) {
    const play = new BodyPlay(version);
    const { machine } = play;
    const summarize = (): unknown => machine.one({ kind: "summarize", key: undefined, ref: machine.ref("sum"), jobId: "sum" });
    for (const jobId of ["good", "bad"]) play.create(jobId, play.specOf({ payload: jobId }));
    play.create("sum", after(play, ["good", "bad"], group));
    play.run("good", "completed", resultOf("good"));
    play.run("bad", "failed");
    play.run("sum");
    for (const move of [() => upgrade(play), () => redrive(play, "bad"), summarize, () => play.run("sum", "failed")]) {
      await move();
      await play.file(HOUR);
      assert.deepEqual([inState(play), (await play.job("bad"))?.spec.payload], [1, "bad"]);
    }
    redrive(play, "sum");
    await play.file(HOUR);
    summarize();
    machine.fire("sum", 0, 1);
    const definition = definitionOf(machine.state, machine.job("sum"));
    const { upstream } = JSON.parse(startAbout(machine.state, machine.only("sum"), definition, (at) => machine.history[at - 1]));
    assert.deepEqual([inState(play), upstream[0].result], [0, resultOf("good")]);
  }
});

test("H52a: of a schedule's results, only those stay that its dependent has failed with or waits with", async () => {
  const play = new BodyPlay(6);
  kinds["recurring run"](play, idsOf(3));
  play.create("next", after(play, ["other"]));
  recur(play, "other", resultOf("failed with"));
  play.run("next", "failed");
  recur(play, "other", resultOf("waits with"));
  await play.file();
  assert.deepEqual([inState(play), inFiles(play)], [2, 3]);
});

test("H52a: a summary that is created late gets its items' results beyond their keep", async () => {
  const [play, [item = ""]] = [new BodyPlay(6), idsOf(1)];
  play.create(item, play.specOf({ keep: { completedMs: 3 * DAY_MS, failedMs: 0 } }));
  play.run(item, "completed", resultOf(item));
  await play.file();
  play.machine.clockMs += 2 * DAY_MS;
  play.machine.entry([]);
  await play.file();
  play.create("sum", after(play, [item], group));
  await play.pass(2 * DAY_MS);
  await play.file();
  assert.deepEqual([inState(play), inFiles(play)], [1, 0]);
});

test("H52b: setting a filed job again answers as before", async () => {
  const played = async (isFiled: boolean): Promise<unknown[]> => {
    const play = new BodyPlay(6);
    kinds["chained job"](play, ["next"]);
    kinds["dead letter set aside"](play, ["aside"]);
    if (isFiled) await play.file();
    const replies = [dataOf("next"), "changed"].map((payload) => play.set("next", after(play, ["other"], { payload })));
    replies.push(play.set("aside", play.specOf({ payload: "again" })));
    return [replies.map((reply) => ({ ...reply, index: 0 })), await play.revisions("aside")];
  };
  assert.deepEqual(await played(true), await played(false));
});

test("H52d: a run that was live when the leader passed it is filed later", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  machine.create("slow", play.specOf({ schedule: hourly }), machine.clockMs);
  machine.fire("slow", machine.clockMs + DAY_MS, 1);
  kinds["recurring run"](play, idsOf(1));
  await play.file();
  machine.result(machine.only("slow"), "completed", 0, resultOf("slow"));
  await play.file(HOUR);
  assert.deepEqual([inState(play), inFiles(play)], [0, 2]);
});

function loseRecord({ machine }: BodyPlay): void {
  machine.one({ kind: "giveUpHistory", key: undefined, ranges: [], records: [{ from: 4, to: 5 }] });
  machine.history.fill(undefined as never, 3, 4);
}

test("H50a, H52c: a keep that is set later reaches all runs, also across a restore or lost history", async () => {
  for (const lose of [undefined, restore, loseRecord]) {
    const play = new BodyPlay(6);
    kinds["recurring run"](play, idsOf(2));
    await play.file();
    play.machine.state.settings.put(settingNames.namespace("default"), JSON.stringify({ keep }));
    for (const jobId of idsOf(3)) recur(play, "other", resultOf(jobId));
    await play.file();
    assert.deepEqual([inState(play), inFiles(play)], [3, 2]);
    lose?.(play);
    play.cancel("other");
    await play.pass(2 * HOUR);
    await play.file();
    assert.deepEqual([inState(play), inFiles(play), play.machine.state.removals.runs], [0, 0, 5], lose?.name);
  }
});

test("H35h: after a restore, an erasure takes its own job's filed results, and a last result is still read", async () => {
  const play = new BodyPlay(6);
  const { machine } = play;
  kinds["recurring run"](play, idsOf(2));
  play.create("item");
  play.create("sum", after(play, ["item"], group));
  play.run("item", "completed", "1");
  play.run("sum", "completed", resultOf("sum"));
  await play.file();
  restore(play);
  play.cancel("other");
  await erase(play, ["other"]);
  const rows = await coldOf(machine).page({ gt: coldKeys.abouts, lt: `${coldKeys.abouts}~`, limit: 10 });
  machine.entry([{ kind: "scrubRows", ...(planScrub(machine.state, historyOf(machine), rows) ?? assert.fail()) }]);
  assert.deepEqual([inFiles(play), (await play.outcome("sum"))?.result], [1, resultOf("sum")]);
});

test("H50a, H50b: keep takes a result with very many dependents once the last of them is done", async () => {
  for (const isRecurring of [false, true]) {
    const [play, jobIds] = [roomy(6), idsOf(erasureLimits.readersMax + 1)];
    play.machine.create("a", play.specOf({ keep, ...(isRecurring && { schedule: hourly }) }), play.machine.clockMs);
    for (const jobId of [...jobIds, "last"]) play.create(jobId, after(play, ["a"]));
    play.run("a", "completed", resultOf("a"));
    for (const jobId of [...jobIds, "last"]) play.run(jobId, jobId === "last" ? "failed" : "completed");
    await play.file();
    await play.pass(2 * HOUR);
    await play.file(HOUR);
    assert.equal(inState(play), 1);
    redrive(play, "last");
    await play.file(HOUR);
    assert.deepEqual([inState(play), inFiles(play)], [0, 0]);
  }
});

test("H52a: a summary that runs again within its items' keep has their results for as long as it waits", async () => {
  const play = new BodyPlay(6);
  kinds["group item"](play, idsOf(2), { keep });
  await play.file();
  play.machine.one({ kind: "summarize", key: undefined, ref: play.machine.ref("other"), jobId: "other" });
  await play.pass(2 * HOUR);
  await play.file();
  const { machine } = play;
  machine.fire("other", 0, 1);
  const definition = definitionOf(machine.state, machine.job("other"));
  const { upstream } = JSON.parse(startAbout(machine.state, machine.only("other"), definition, (at) => machine.history[at - 1]));
  assert.equal(upstream[0].result, resultOf("default:noop:k:0"));
});

test("H50a: keep reaches the runs before a gap even if the id has been used again, and spares the new job's", async () => {
  const play = new BodyPlay(6);
  kinds["recurring run"](play, idsOf(5), { keep });
  await play.file();
  loseRecord(play);
  play.cancel("other");
  await play.pass(1_000);
  kinds["recurring run"](play, idsOf(1));
  await play.pass(2 * HOUR);
  await play.file();
  assert.deepEqual([inState(play), inFiles(play)], [0, 1]);
});

test("runs that wait for long end up on one list", async () => {
  const play = new BodyPlay(6);
  kinds["recurring run"](play, []);
  for (const jobId of idsOf(3)) {
    play.machine.create(jobId, play.specOf({ schedule: hourly }), play.machine.clockMs);
    play.machine.fire(jobId, play.machine.clockMs + DAY_MS, 1);
    recur(play, "other", resultOf(jobId));
    await play.file();
  }
  await play.file(HOUR);
  assert.equal((await play.keysUnder(coldKeys.unfiledRuns)).length, 1);
});
