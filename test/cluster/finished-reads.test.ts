// Compares the reads that avoid a visit to every finished job with full scans, after random lives of jobs, and counts their work (H54).

import assert from "node:assert/strict";
import { test } from "node:test";
import { OLDEST_SERVED_STATE_VERSION } from "../../src/base/state-versions.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { Queries, type StateQuery } from "../../src/cluster/answers/queries.ts";
import type { HistoryReader } from "../../src/cluster/answers/stores.ts";
import { DEFAULT_QUEUE, type JobSpec } from "../../src/definition/spec.ts";
import { hasExactCounts } from "../../src/migrations/recount.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import { ResultWriter } from "../../src/jobs/items.ts";
import { findDeleted } from "../../src/jobs/tables/job-ids.ts";
import { findEnded, storedEnded } from "../../src/jobs/tables/endedrows.ts";
import type { Answer, ExecutionFilter, ExecutionView, JobFilter, JobView } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { realSystem, type System } from "../../src/system.ts";
import { seeded } from "../../src/testing/clock.ts";
import { BodyPlay } from "../jobs/bodyplay.ts";
import { at, everySecond, HOUR, Machine, SECOND, smallCapacity, spec } from "../jobs/machine.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { busySystem, coldOf, historyOf } from "./answering.ts";

const USERS = ["ann", "bob", "cy", "di"];
const timeless: System = { ...realSystem, monotonicMs: () => 0 };

class Play extends BodyPlay {
  readonly lost = new Set<number>();

  queries(system = timeless): Queries {
    const { state } = this.machine;
    const whole = historyOf(this.machine);
    const isKept = (row?: HistoryRow): boolean => !!row && !this.lost.has(row.ordinal) && row.endAtMs >= state.historyFromDay * DAY_MS;
    const history: HistoryReader = {
      ...whole,
      record: (ordinal) => [whole.record(ordinal)].find(isKept),
      scan: (question) => {
        const { rows, next } = whole.scan(question);
        return { rows: rows.filter((row) => isKept(row) && ((question.endingMask ?? -1) & (1 << row.ending)) !== 0), next };
      },
    };
    return new Queries(state, history, coldOf(this.machine), system);
  }

  /** Follows the cursors, and changes the member after every second request. */
  async ask<Kind extends StateQuery["kind"]>(query: StateQuery & { kind: Kind }, system?: System): Promise<(Answer & { kind: Kind })[]> {
    const answers: Answer[] = [];
    for (let cursor: string | undefined, member = this.queries(system); ;) {
      const answer = await member.answer({ ...query, cursor } as never);
      assert.ok(answers.push(answer) < 1_000, "the cursors never end");
      cursor = "page" in answer ? answer.page.cursor : "cursor" in answer ? answer.cursor : undefined;
      if (cursor === undefined) return answers as never;
      if (answers.length % 2 === 0) member = this.queries(system);
    }
  }

  async count(filter: JobFilter): Promise<number> {
    return (await this.ask({ kind: "job_counts", filter })).reduce((sum, { counts }) => sum + counts.total, 0);
  }

  async runs(filter: ExecutionFilter, limit = 1_000, system?: System): Promise<ExecutionView[]> {
    return (await this.ask({ kind: "executions", filter, limit }, system)).flatMap(({ page }) => page.items);
  }

  async byTime(sort: "time" | "-time", filter: JobFilter, limit: number): Promise<string[]> {
    return (await this.ask({ kind: "jobs", sort, filter, limit })).flatMap(({ page }) => page.items.map(({ jobId }) => jobId));
  }

  /** A leader archives a job long before its record expires. */
  override dropPastDays(): ReturnType<BodyPlay["dropPastDays"]> {
    this.machine.entry([{ kind: "archive", most: 100 }]);
    return super.dropPastDays();
  }

  finish(jobId: string, rest: Partial<JobSpec> = {}): void {
    this.create(jobId, this.specOf(rest));
    this.run(jobId);
  }

  /** Adds enough runs of other jobs that a list turns to the index. */
  bury(count = 70): void {
    for (let left = count; left > 0; left--) this.finish(`other-${this.machine.state.lastOrdinal}`);
  }
}

async function move(play: Play, random: () => number): Promise<void> {
  const { machine } = play;
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random() * choices.length)] as T;
  const [jobId, namespace, user] = [`job-${Math.floor(random() * 14)}`, pick("a", "b"), pick(...USERS)];
  const shared = { namespace, jobType: pick("noop", "send mail"), ...pick({}, { queue: "slow" }) };
  const keep = machine.state.version > 4 ? pick({}, {}, { keep: { completedMs: HOUR, failedMs: HOUR } }) : {};
  const drawn = spec(at(machine.clockMs), shared, { namespace, labels: { user, step: `${machine.clockMs}` }, owner: user, ...keep });
  const { jobs, live } = machine.state;
  const end = (job: number): void => {
    const slot = jobs.liveHead[job] ?? 0;
    if (job === 0 || slot === 0 || !machine.state.occupies(slot)) return;
    if (random() < 0.6) return void machine.result(slot, pick("completed", "failed"));
    // A result that names its job leaves the job finished, but not archived.
    const results = new ResultWriter();
    results.addNamed(live.sequence[slot] ?? 0, live.token[slot] ?? 0, machine.clockMs, machine.clockMs, jobId);
    machine.entry([{ kind: "results", items: results.take() }]);
  };
  const run = (): void => {
    end(findDeleted(machine.state, jobId));
    pick(
      () => play.create(jobId, drawn),
      () => play.set(jobId, drawn),
    )();
    if (jobs.dueAtMs[machine.job(jobId)] !== 0) machine.fire(jobId, 0, 1);
    if (random() < 0.8) end(machine.job(jobId));
  };
  const erase = async (): Promise<void> => {
    const [answer] = machine.state.version > 4 ? await play.ask({ kind: "erasure_plans", jobIds: [jobId] }) : [];
    for (const plan of answer?.plans ?? []) machine.one({ kind: "erase", key: undefined, jobs: plan.jobs, isUrgent: false });
  };
  const other = pick<() => unknown>(
    erase,
    () => play.cancel(jobId),
    () => play.cancel(jobId),
    () => machine.one({ kind: "redrive", key: undefined, jobId, sequence: 0 }),
    () => machine.entry([{ kind: "archive", most: 2 }]),
    () => machine.state.version > 5 && machine.entry([{ kind: "recount" }]),
    () =>
      pick<() => unknown>(
        () => play.restart(),
        () => play.pass(5 * HOUR),
        () => play.pass(HOUR),
        () => play.dropPastDays(),
      )(),
  );
  await pick(run, other)();
  play.machine.clockMs += SECOND;
}

async function assertInOrder(play: Play, filter: JobFilter, seed: number): Promise<void> {
  const timeOf = (job: JobView): number => job.endedAtMs ?? job.createdAtMs;
  const turnOf = (job: JobView): number => findEnded(play.machine.state, job.jobId)?.ordinal ?? job.uid;
  const jobs = (await play.list(filter)).jobs.toSorted((a, b) => timeOf(a) - timeOf(b) || turnOf(a) - turnOf(b));
  const [ids, limit] = [jobs.map(({ jobId }) => jobId), 1 + Math.floor(jobs.length / 4)];
  assert.deepEqual(await play.byTime("time", filter, limit), ids, `seed ${seed}: ${JSON.stringify(filter)}`);
  assert.deepEqual(await play.byTime("-time", filter, limit), ids.reverse(), `seed ${seed}: ${JSON.stringify(filter)}`);
}

async function assertAsScanned(play: Play, seed: number): Promise<void> {
  const [{ jobs }, runs] = [await play.list({}), await play.runs({})];
  const specs = new Map(jobs.map((job) => [job.jobId, job.spec]));
  const others: JobFilter[] = [{}, { status: "completed", jobType: "noop" }, { status: "failed" }, { status: "cancelled" }];
  const labels = USERS.map((value) => ({ label: { key: "user", value } }));
  for (const filter of [...others, ...labels, { namespaces: ["a", "b"], queue: "slow" }]) await assertInOrder(play, filter, seed);
  for (const namespaces of [undefined, ["a"], ["b", "default"]]) {
    for (const other of [...others, { jobType: "send mail", queue: "slow" }, { queue: DEFAULT_QUEUE }]) {
      const filter = { ...other, namespaces };
      assert.equal(await play.count(filter), (await play.list(filter)).jobs.length, `seed ${seed}: ${JSON.stringify(filter)}`);
    }
    const seen = [...specs.values()].filter(({ namespace }) => namespaces?.includes(namespace) !== false);
    const used = {
      owner: seen.flatMap(({ owner }) => owner ?? []),
      label: seen.flatMap(({ labels }) => Object.entries(labels).map((pair) => pair.join("="))),
    };
    for (const field of ["label", "owner"] as const) {
      const answers = await play.ask({ kind: "suggestions", field, filter: { namespaces }, limit: 100 }, busySystem());
      assert.deepEqual(new Set(answers.flatMap(({ values }) => values)), new Set(used[field]), `seed ${seed}`);
    }
  }
  for (const value of USERS) {
    const own = runs.filter(({ jobId }) => specs.get(jobId)?.labels["user"] === value);
    assert.deepEqual(await play.runs({ label: { key: "user", value } }, 1_000), own, `seed ${seed}`);
    assert.deepEqual(await play.runs({ label: { key: "user", value } }, 3, busySystem()), own, `seed ${seed}`);
  }
  const failed = runs.filter(({ jobId, status }) => specs.get(jobId)?.namespace === "a" && status === "failed");
  assert.deepEqual(await play.runs({ namespaces: ["a"], status: "failed" }, 2, busySystem()), failed, `seed ${seed}`);
}

test("H54: counts, runs and completions agree with full scans, through upgrades, deletions, revivals, erasures and expiry", async () => {
  for (const seed of seeds(sized(3, 9))) {
    const [play, random] = [new Play(4 + (seed % 3)), seeded(seed)];
    for (let round = 0; round < 4; round++) {
      for (let step = 0; step < 70; step++) await move(play, random);
      play.bury();
      play.machine.entry([{ kind: "raiseVersion", to: OLDEST_SERVED_STATE_VERSION }]);
      await assertAsScanned(play, seed);
      await play.upkeep();
      assert.ok(hasExactCounts(play.machine.state), `seed ${seed}`);
    }
  }
});

test("H54a: a recount goes on after a restart, while rows change before and behind it", async () => {
  const play = new Play(5);
  play.bury(403);
  play.machine.entry([{ kind: "raiseVersion", to: 6 }]);
  play.bury(1);
  play.machine.entry([{ kind: "recount" }]);
  for (const jobId of ["other-3", "other-390", "new"]) {
    play.set(jobId, play.specOf());
    play.run(jobId, "failed");
  }
  play.restart();
  assert.deepEqual([hasExactCounts(play.machine.state), await play.count({ status: "completed" })], [false, 402]);
  assert.deepEqual(await play.upkeep(), [{ kind: "recount" }]);
  const { endedCounts: counts } = play.machine.state;
  assert.deepEqual([counts.total, counts.of({ status: "completed" }), counts.of({ status: "failed" })], [405, 402, 3]);
});

test("with too many different counts, jobs are scanned until a recount has room", async () => {
  const play = new Play(6);
  const { state } = play.machine;
  play.finish("first");
  const row = storedEnded(state, "first");
  const crowd = (change: 1 | -1): void => {
    assert.ok(row?.outline);
    for (let queue = 1; queue < limits.endedCountsMax; queue++, state.endedJobs += change)
      state.endedCounts.add({ ...row, outline: { ...row.outline, queue: `q${queue}` } }, change);
  };
  crowd(1);
  play.finish("late", { namespace: "a" });
  assert.deepEqual([hasExactCounts(state), await play.count({ namespaces: ["a"] }), await play.upkeep()], [false, 1, []]);
  crowd(-1);
  await play.upkeep();
  assert.deepEqual([hasExactCounts(state), state.endedCounts.of({ namespaces: ["a"] })], [true, 1]);
});

test("H54b: a label's runs include those of many earlier jobs with an id, and those before a lost record", async () => {
  const play = new Play(6);
  const [labels, label] = [{ user: "ann" }, { key: "user", value: "ann" }];
  play.machine.create("tick", spec(everySecond, {}, { labels }), play.machine.clockMs);
  for (let run = 0; run < 3; run++, play.machine.clockMs += SECOND) {
    play.machine.fire("tick", play.machine.clockMs + SECOND, 1);
    play.machine.result(play.machine.only("tick"), "completed");
  }
  for (let life = 0; life < 70; life++) {
    for (const jobId of ["again", "again-2"]) {
      play.create(jobId, play.specOf({ labels }));
      play.machine.fire(jobId, 0, 1);
      const slot = play.machine.only(jobId);
      play.cancel(jobId);
      play.machine.result(slot, "completed");
    }
  }
  play.bury();
  assert.equal((await play.runs({ label })).length, 143);
  play.lost.add(2);
  assert.equal((await play.runs({ label })).length, 142, "0.5.0 gave up history without a record of that");
  play.machine.one({ kind: "giveUpHistory", key: undefined, ranges: [], records: [{ from: 2, to: 3 }] });
  assert.equal((await play.runs({ label })).length, 142);
});

test("ten times the finished jobs cost a count, a label's runs and a completion no more rows, and bodies are read in order", async (t) => {
  const rowsRead = async (others: number): Promise<number> => {
    const play = new Play(6);
    for (const jobId of ["x", "y"]) play.finish(jobId, { namespace: "a", labels: { user: "ann" } });
    play.bury(others);
    const { cold, bodies } = play.machine.state;
    const [gets, scans] = [t.mock.method(cold, "get").mock, t.mock.method(play.machine.cold, "get").mock];
    for (const status of [undefined, "completed"] as const) assert.equal(await play.count({ namespaces: ["default"], status }), others);
    assert.equal(scans.callCount(), 0);
    for (const filter of [{ label: { key: "user", value: "ann" } }, { namespaces: ["a"] }])
      assert.equal((await play.runs(filter)).length, 2);
    const reads = t.mock.method(bodies, "body").mock;
    const answers = await play.ask({ kind: "suggestions", field: "label", filter: {}, limit: 5 }, busySystem());
    const places = reads.calls.map((call) => call.arguments[0]);
    assert.deepEqual([answers.flatMap(({ values }) => values), places], [["user=ann"], places.toSorted((a, b) => a - b)]);
    assert.equal(places.length, others + 3);
    return gets.callCount();
  };
  assert.equal(await rowsRead(2_000), await rowsRead(200));
});

test("the rarest label finds finished jobs, wherever it stands in the filter", async (t) => {
  const play = new Play(6, new Machine({ ...smallCapacity, segmentJobs: 1_024 }));
  for (let user = 0; user < 600; user++) play.finish(`mail-${user}`, { labels: { campaign: "c", user: String(user) } });
  play.bury(10);
  const reads = t.mock.method(play.machine.state.bodies, "body").mock;
  const filter = { label: { key: "campaign", value: "c" }, moreLabels: [{ key: "user", value: "7" }] };
  const [listed] = await play.ask({ kind: "jobs", filter, limit: 20 });
  const [counted] = await play.ask({ kind: "job_counts", filter, byStatus: "all" });
  assert.deepEqual([listed?.page.items.map(({ jobId }) => jobId), counted?.counts.total], [["mail-7"], 1]);
  assert.ok(reads.callCount() < 20, `${reads.callCount()} bodies`);
});

test("H55: jobs that were archived out of order, or ended at once, are paged in the order of their ends", async () => {
  const play = new Play(6);
  const ids = Array.from({ length: 24 }, (_, turn) => `job-${(7 * turn) % 24}`);
  for (const jobId of ids.toSorted()) play.create(jobId);
  for (const [turn, jobId] of ids.entries()) {
    const { machine } = play;
    machine.clockMs += turn % 5 === 0 ? SECOND : 0;
    machine.fire(jobId, 0, 1);
    const [results, slot, { live }] = [new ResultWriter(), machine.only(jobId), machine.state];
    results.addNamed(live.sequence[slot] ?? 0, live.token[slot] ?? 0, machine.clockMs, machine.clockMs, jobId);
    machine.entry([{ kind: "results", items: results.take() }]);
  }
  assert.equal(play.machine.state.jobs.pool.parkedCount, 24);
  const listed: string[] = [];
  let cursor: string | undefined;
  // This member runs out of time within a page, and jobs move to the archive between its requests.
  for (const member = play.queries(busySystem()); listed.length === 0 || cursor !== undefined;) {
    const answer = await member.answer({ kind: "jobs", sort: "-time", filter: {}, limit: 3, cursor });
    assert.equal(answer.kind, "jobs");
    listed.push(...answer.page.items.map(({ jobId }) => jobId));
    ({ cursor } = answer.page);
    play.machine.entry([{ kind: "archive", most: 4 }]);
  }
  assert.deepEqual(listed, ids.toReversed());
  play.cancel("job-0");
  play.restart();
  assert.deepEqual([await play.byTime("time", {}, 2), await play.byTime("time", { status: "cancelled" }, 2)], [ids, ["job-0"]]);
});

test("H55: ten times the finished jobs cost the newest 20 no more reads, also of a rare kind or on a later page", async (t) => {
  const reads = async (others: number): Promise<number[]> => {
    const play = new Play(6, new Machine({ ...smallCapacity, segmentJobs: 1_024 }));
    play.finish("kept", { namespace: "a", labels: { user: "ann" }, keep: { completedMs: DAY_MS } });
    play.finish("gone");
    play.cancel("gone");
    play.bury(others);
    const { cold, bodies } = play.machine.state;
    const mocks = [t.mock.method(cold, "get").mock, t.mock.method(bodies, "body").mock];
    const counts: number[] = [];
    const list = async (sort: "time" | "-time", filter: JobFilter, length: number, cursor?: string): Promise<string | undefined> => {
      const answer = await play.queries().answer({ kind: "jobs", sort, filter, limit: 20, cursor });
      assert.equal(answer.kind, "jobs");
      assert.equal(answer.page.items.length, length, JSON.stringify(filter));
      counts.push(...mocks.map((mock) => mock.callCount()));
      for (const mock of mocks) mock.resetCalls();
      return answer.page.cursor;
    };
    const common: JobFilter = { status: "completed", namespaces: ["default"], jobType: "noop" };
    for (const sort of ["-time", "time"] as const) await list(sort, common, 20, await list(sort, common, 20));
    const rare: JobFilter[] = [{ namespaces: ["a"] }, { label: { key: "user", value: "ann" } }, { status: "cancelled" }];
    for (const filter of rare) await list("-time", filter, 1);
    return counts;
  };
  const few = await reads(512 + 200);
  assert.deepEqual(await reads(7_168 + 200), few);
  assert.ok((few[0] as number) < 400, `${few[0]} rows`);
});
