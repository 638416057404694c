// Finished jobs whose bodies have left the state (H34): callers see what they saw before, apply needs no body, and days expire by lists.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { introducedIn } from "../../src/base/state-versions.ts";
import { MemoryBodies, type Body } from "../../src/jobs/finished/bodies.ts";
import { decodePlaced, encodePlaced } from "../../src/jobs/finished/row.ts";
import { judgeHolders, neededOf } from "../../src/jobs/health/holders.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { rangeOf } from "../../src/jobs/finished/segments.ts";
import { awaitsUpstream, startAbout, StartAbouts } from "../../src/jobs/views/abouts.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import type { JobFilter } from "../../src/jobs/views.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";
import { BodyPlay } from "./bodyplay.ts";
import { daily, fieldsOf, SECOND } from "./machine.ts";

const kinds = [
  "create",
  "create",
  "run",
  "run",
  "run",
  "fail",
  "set",
  "set",
  "pausedSet",
  "cronSet",
  "edit",
  "cancel",
  "follow",
  "restart",
] as const;
type Step = { readonly kind: (typeof kinds)[number]; readonly job: number; readonly variant: number };
const IDS = 5;
const steps = fc.array(fc.record({ kind: fc.constantFrom(...kinds), job: fc.nat(IDS - 1), variant: fc.nat(3) }), {
  minLength: 25,
  maxLength: 70,
});
const filters: JobFilter[] = [
  {},
  { label: { key: "user", value: "u1" } },
  { label: { key: "user", value: undefined }, status: "completed" },
  { namespaces: ["team"] },
  { jobType: "noop", owner: "o2" },
  { search: "u2" },
  { status: "cancelled" },
];

function playStep(play: BodyPlay, { kind, job, variant }: Step, number: number): unknown {
  const { machine } = play;
  const jobId = `job-${job}`;
  const own = {
    payload: { number },
    labels: variant === 0 ? {} : { user: `u${variant}` },
    owner: `o${variant}`,
    ...(job === 1 && { namespace: "team" }),
  };
  const of = play.specOf({ ...own, ...(variant === 3 && { keepsResult: undefined }) });
  machine.clockMs += SECOND;
  if (kind === "create") return play.create(jobId, of);
  if (kind === "run") return play.run(jobId, "completed", variant === 0 ? "" : `{"run":${number}}`);
  if (kind === "fail") return play.run(jobId, "failed", "broken");
  if (kind === "set" || kind === "pausedSet") return play.set(jobId, { ...of, paused: kind === "pausedSet" });
  if (kind === "cronSet") return play.set(jobId, { ...of, schedule: daily });
  if (kind === "cancel") return play.cancel(jobId);
  if (kind === "restart") return play.restart();
  if (kind === "follow")
    return [
      play.create(`after-${number}`, { ...of, schedule: { kind: "after", upstreams: [{ jobId, on: "success" }] } }),
      play.run(`after-${number}`),
    ];
  const isOneOff = machine.job(jobId) !== 0 && machine.state.jobs.schedule[machine.job(jobId)] === 0;
  return (
    isOneOff && machine.one({ kind: "update", key: undefined, ref: machine.ref(jobId), nextDueMs: 0, reschedule: false, ...fieldsOf(of) })
  );
}

/** All that a caller can see. The stored text of the history differs, so it is compared by the revisions that it gives. */
async function seen(play: BodyPlay): Promise<unknown> {
  const all: unknown[] = [];
  for (let job = 0; job < IDS; job++) {
    const { past, ...view } = (await play.job(`job-${job}`)) ?? {};
    all.push(
      view,
      past && (JSON.parse(past) as { sinceMs: number }).sinceMs,
      await play.revisions(`job-${job}`),
      await play.outcome(`job-${job}`),
    );
  }
  for (let sequence = 1; sequence <= play.machine.state.lastSequence; sequence++) all.push(await play.execution(sequence));
  for (const filter of filters) all.push((await play.list(filter, 2)).jobs);
  return JSON.parse(JSON.stringify(all));
}

async function played(script: readonly Step[], play = new BodyPlay()): Promise<unknown[]> {
  return [script.map((step, number) => playStep(play, step, number)), await seen(play)];
}

/** As if every finished job stayed whole in the state. */
async function withoutFiles<T>(work: () => Promise<T>): Promise<T> {
  Object.assign(introducedIn, { bodyFiles: Infinity });
  return work().finally(() => Object.assign(introducedIn, { bodyFiles: 5 }));
}

test("H34: replies, jobs, revisions, results, runs and lists are what they would be with every body in the state", async () => {
  const property = fc.property(steps, async (script) => assert.deepEqual(await played(script), await withoutFiles(() => played(script))));
  await fc.assert(property, { numRuns: sized(3, 150) });
});

test("H34d: a replica that lacks every body stays equal to one that has them", async () => {
  const property = fc.property(steps, (script) => {
    const [whole, holey] = [new BodyPlay(), new BodyPlay()];
    for (const [number, step] of script.entries()) {
      holey.machine.state.useBodies(new MemoryBodies());
      assert.deepEqual(playStep(holey, step, number), playStep(whole, step, number));
    }
    assert.deepEqual(holey.machine.state.hash(), whole.machine.state.hash());
  });
  await fc.assert(property, { numRuns: sized(3, 100) });
});

function textOfState({ machine }: BodyPlay): string {
  return [...machine.cold.rows.values()].map((row) => Buffer.from(row).toString("latin1")).join("\n");
}

function finish(play: BodyPlay, jobId: string, user = "u"): number {
  play.create(jobId, play.specOf({ payload: { secret: `payload of ${jobId}` }, labels: { user } }));
  return play.run(jobId, "completed", `"result of ${jobId}"`);
}

test("a finished one-off job's payload and result leave the state; a dead letter's payload and an awaited result stay", () => {
  const play = new BodyPlay();
  finish(play, "done");
  play.create("dead", play.specOf({ payload: { secret: "payload of dead" } }));
  play.run("dead", "failed", "broken");
  play.create("first");
  play.create("second", { ...play.specOf(), schedule: { kind: "after", upstreams: [{ jobId: "first", on: "success" }] } });
  play.run("first", "completed", '"result of first"');
  assert.deepEqual(
    textOfState(play)
      .match(/(payload|result) of \w+/g)
      ?.sort(),
    ["payload of dead", "result of first"],
  );
  assert.ok((play.machine.cold.get(coldKeys.ended("done"))?.length ?? Infinity) < 45);
});

test("a row keeps any times and numbers", async () => {
  const number = fc.oneof(fc.nat(), fc.maxSafeNat(), fc.double({ min: 0.5, max: 2 ** 60, noNaN: true }));
  const property = fc.property(
    fc.array(number, { minLength: 9, maxLength: 9 }),
    ([a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0, i = 0]) => {
      const outline = {
        uid: a,
        createdAtMs: b,
        atMs: c,
        jobType: "a b",
        namespace: "n",
        queue: undefined,
        keepsResult: true,
        resultsAfter: d,
        body: e,
        detailsOf: f,
        listHash: a % 2 === 0 ? "hash" : undefined,
      };
      const facts = {
        status: "missed",
        revision: 1,
        lastScheduledAtMs: g,
        endedAtMs: h,
        ordinal: i,
        lastEnding: 1,
        isOnHold: true,
        keepsId: b % 2 === 0,
        place: a,
        keptUntilMs: a > b ? c : undefined,
      };
      const row = { ...facts, outline, removal: "erased", lastRun: undefined, definition: new Uint8Array(0) } as const;
      assert.deepEqual(decodePlaced(encodePlaced(row, row.definition)), row);
    },
  );
  await fc.assert(property);
});

class Counted extends MemoryBodies {
  reads = 0;
  override hasHoles = false;

  override body(place: number): Body | undefined {
    this.reads++;
    return this.hasHoles ? undefined : super.body(place);
  }
}

function counting({ machine: { state } }: BodyPlay): Counted {
  const counted = new Counted((state.bodies as MemoryBodies).bodies);
  state.useBodies(counted);
  return counted;
}

test("H34e: a day expires without a read of any body, leaves nothing behind, and spares a later job with the same id", async () => {
  const play = new BodyPlay();
  for (let job = 0; job < 21; job++) finish(play, `old-${job}`);
  play.cancel("old-3");
  play.machine.clockMs += DAY_MS;
  finish(play, "old-3");
  const bodies = counting(play);
  const commands = await play.dropPastDays();
  assert.equal(
    commands.findLast(({ kind }) => kind === "forget") === commands.at(-1) && commands.some(({ kind }) => kind === "dropBodies"),
    true,
  );
  assert.deepEqual([bodies.reads <= 1, bodies.bodies.size, play.machine.state.endedJobs], [true, 1, 1]);
  assert.deepEqual((await play.job("old-3"))?.spec.payload, { secret: "payload of old-3" });
  assert.deepEqual(
    play.machine.cold.under("").filter((key) => !key.startsWith("cls/")),
    [coldKeys.ended("old-3")],
  );
});

test("H34f: the revision before a set outlives its day, and goes with its job", async () => {
  const play = new BodyPlay();
  finish(play, "key");
  play.machine.clockMs += DAY_MS;
  play.set("key", play.specOf({ payload: { secret: "newer" } }));
  play.run("key");
  const before = await play.revisions("key");
  await play.dropPastDays();
  assert.deepEqual(await play.revisions("key"), before);
  assert.deepEqual(
    before.map(({ spec }) => spec.payload),
    [{ secret: "newer" }, { secret: "payload of key" }],
  );
  play.machine.clockMs += DAY_MS;
  await play.dropPastDays();
  assert.deepEqual(
    play.machine.cold.under("").filter((key) => !key.startsWith("cls/")),
    [],
  );
});

test("H34f: a revision that the leader lacks keeps its own segment, and no other", async () => {
  const play = new BodyPlay();
  for (const jobId of ["key", "other"]) {
    finish(play, jobId);
    play.machine.clockMs += DAY_MS;
  }
  play.set("key", { ...play.specOf({ payload: 2 }), paused: true });
  const [bodies, { state }] = [counting(play), play.machine];
  bodies.hasHoles = true;
  await play.dropPastDays();
  assert.deepEqual([state.segments.list().map(({ number }) => number), state.endedJobs], [[1], 0]);
  bodies.hasHoles = false;
  await play.upkeep();
  assert.deepEqual([state.segments.size, (await play.revisions("key")).length], [0, 2]);
});

test("a search hears of a deleted job whose last attempt ends later", () => {
  const play = new BodyPlay();
  const { machine } = play;
  play.create("late");
  machine.fire("late", 0, 1);
  const slot = machine.only("late");
  play.cancel("late");
  const written: string[] = [];
  machine.state.endedWatcher = { wrote: (jobId) => void written.push(jobId) };
  machine.result(slot, "failed", 0, "broken");
  assert.deepEqual(written, ["late"]);
});

test("H34g: the finished jobs of state version 4 move over, look the same, and expire on their own day", async () => {
  const play = new BodyPlay(4);
  for (let job = 0; job < 30; job++) {
    finish(play, `job-${job}`, `u${job % 3}`);
    if (job % 10 === 9) play.machine.clockMs += DAY_MS;
  }
  play.create("dead", play.specOf({ payload: { secret: "payload of dead" } }));
  play.run("dead", "failed", "broken");
  play.machine.entry([{ kind: "raiseVersion", to: 5 }]);
  play.restart();
  const before = await seen(play);
  assert.equal(play.machine.state.segments.unplaced, 31);
  await play.upkeep();
  assert.deepEqual([play.machine.state.segments.unplaced, textOfState(play).match(/payload of \S+/g)?.length], [0, 1]);
  assert.deepEqual(await seen(play), before);
  play.machine.clockMs -= 2 * DAY_MS;
  await play.dropPastDays();
  assert.equal(play.machine.state.endedJobs, 21);
});

test("one user's jobs take one request, and no other job's body is read; a common label is found by a scan", async () => {
  const play = new BodyPlay();
  for (let job = 0; job < 600; job++)
    finish(play, `job-${(job * 7919) % 1000}`, job % 200 === 5 ? "rare" : job % 10 === 1 ? "common" : "usual");
  const bodies = counting(play);
  const { jobs, pages } = await play.list({ label: { key: "user", value: "rare" } });
  assert.deepEqual([jobs.length, pages, bodies.reads], [3, 1, 6]);
  bodies.reads = 0;
  const common = (await play.list({ label: { key: "user", value: "common" } }, 7)).jobs.map(({ jobId }) => jobId);
  assert.deepEqual([common.length, common, bodies.reads], [60, common.toSorted(), 60]);
});

test("H34b: a missing body is refused and holds back a dependant; one that was given up says so", async () => {
  const play = new BodyPlay();
  const { machine } = play;
  const sequence = finish(play, "first");
  play.create("second", { ...play.specOf(), schedule: { kind: "after", upstreams: [{ jobId: "first", on: "success" }] } });
  machine.fire("second", 0, 1);
  const recordOf = (ordinal: number) => machine.history[ordinal - 1];
  const upstream = (): string =>
    startAbout(machine.state, machine.only("second"), definitionOf(machine.state, machine.job("second")), recordOf);
  assert.match(upstream(), /result of first/);
  counting(play).hasHoles = true;
  assert.equal(awaitsUpstream(machine.state, machine.only("second"), recordOf), true);
  const definition = definitionOf(machine.state, machine.job("second"));
  assert.equal(new StartAbouts(machine.state, recordOf).bytesOf(machine.only("second"), definition), undefined, "H48f");
  for (const read of [() => play.job("first"), () => play.outcome("first"), () => play.execution(sequence), () => play.list({})])
    await assert.rejects(read, { code: "history_incomplete" });
  machine.one({ kind: "giveUpBodies", key: undefined, ranges: machine.state.segments.list().map(rangeOf) });
  assert.equal(awaitsUpstream(machine.state, machine.only("second"), recordOf), false);
  assert.match(upstream(), /"resultOmitted":"it was lost/);
  const { removal, status, spec } = (await play.job("first")) ?? {};
  assert.deepEqual([removal, status, spec?.payload], ["lost", "completed", null]);
  assert.match((await play.outcome("first")).resultOmitted ?? "", /lost/);
  play.set("first", play.specOf({ payload: 2 }));
  assert.deepEqual(
    (await play.revisions("first")).map(({ revision }) => revision),
    [2],
  );
});

test("H34h: a member is needed while fewer than a majority of the rest have its bodies", () => {
  const play = new BodyPlay();
  for (let job = 0; job < 4; job++) finish(play, `job-${job}`);
  const { state } = play.machine;
  const { from, to } = rangeOf(state.segments.list()[0]!);
  const [all, half] = [[{ from, to }], [{ from, to: from + 2 }]];
  const reports = (missing: Record<string, typeof all>) => ({
    members: ["a", "b", "c", "d"],
    voters: ["a", "b", "c", "d"],
    missing: new Map(Object.entries(missing)),
  });
  assert.equal(neededOf(state, reports({ a: [], b: [], c: [], d: all }), "a"), undefined);
  assert.equal(neededOf(state, reports({ a: [], b: [], c: half, d: all }), "a")?.jobs, 2);
  assert.equal(neededOf(state, reports({ a: [], b: [], c: half, d: all }), "d"), undefined, "it has none to take");
  assert.equal(neededOf(state, reports({ b: [], d: all }), "a")?.jobs, 4, "a silent member may have them, but doesn't count as a copy");
  assert.equal(judgeHolders(state, reports({ a: half, b: half, c: half })).lost, undefined);
  const { lost, scarce } = judgeHolders(state, reports({ a: half, b: half, c: all, d: all }));
  assert.deepEqual([lost?.ranges, scarce?.jobs], [half, 2]);
});
