// Searching by name, label or last status gives the same results as a full scan, even as jobs change. The job table is searched in several
// parts, and parts that were already searched aren't read again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { specBytes } from "../../src/definition/stored.ts";
import type { JobFilter, JobView } from "../../src/jobs/views.ts";
import { endings } from "../../src/jobs/history.ts";
import { JobScan } from "../../src/jobs/views/jobscan.ts";
import { realSystem, type System } from "../../src/system.ts";
import { everySecond, fieldsOf, HOUR, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";

const JOBS = 700;
const TEAMS = ["a", "b", "ü"] as const;
const once = { retry: { maxAttempts: 1, backoff: "fixed", initialMs: SECOND, maxMs: SECOND, multiplier: 1, jitter: 0 } } as const;
const labelled = (team: string | undefined) => spec(everySecond, once, { labels: team === undefined ? {} : { team } });

/** Returns a state machine filled with jobs. Only the jobs near the end of the job table have labels or ids that start with "web-". */
function filled(): Machine {
  const machine = new Machine({ jobsMax: 2 * JOBS, liveMax: 100 });
  for (let i = 0; i < JOBS; i++) machine.create(`${i < 600 ? "etl" : "web"}-${i}`, labelled(i < 650 ? undefined : "a"), NOON + HOUR);
  return machine;
}

/**
 * Returns a clock that advances on every read. A search therefore runs out of time, and ends its page partway through a section of the job
 * table.
 */
function busySystem(): System {
  let nowMs = 0;
  return { ...realSystem, monotonicMs: () => (nowMs += 0.3) };
}

function queriesOf(machine: Machine, system: System = busySystem()): Queries {
  const none = { find: () => undefined, scan: () => ({ rows: [], next: undefined }) };
  const history = { record: (ordinal: number) => machine.history[ordinal - 1], ...none };
  return new Queries(machine.state, history, { page: async () => [] }, system);
}

async function search(queries: Queries, filter: JobFilter, limit = 50): Promise<readonly JobView[]> {
  const jobs: JobView[] = [];
  let cursor: string | undefined;
  do {
    const answer = await queries.answer({ kind: "jobs", filter, limit, cursor });
    assert.ok(answer.kind === "jobs" && answer.page.items.length <= limit);
    jobs.push(...answer.page.items);
    cursor = answer.page.cursor;
  } while (cursor !== undefined);
  return jobs;
}

type Change = {
  readonly what: "make" | "label" | "cancel" | "run";
  readonly which: number;
  readonly team: string | undefined;
  readonly ending: "completed" | "failed";
};

function apply(machine: Machine, session: number, { what, which, team, ending }: Change, made: number): void {
  const ids = [...Array.from({ length: JOBS }, (_, i) => `${i < 600 ? "etl" : "web"}-${i}`)];
  const jobId = ids[which] as string;
  if (what === "make") return void machine.create(`new-${made}`, labelled(team), NOON + HOUR);
  if (machine.job(jobId) === 0) return;
  if (what === "cancel") return void machine.one({ kind: "cancel", key: undefined, ref: machine.ref(jobId), jobId, cancelRunning: false });
  if (what === "run") {
    machine.fire(jobId, NOON + 2 * HOUR, session);
    return machine.result(machine.only(jobId), ending);
  }
  const fields = { ...fieldsOf(labelled(team)), specJson: specBytes(labelled(team)) };
  machine.one({ kind: "update", key: undefined, ref: machine.ref(jobId), nextDueMs: 0, reschedule: false, ...fields });
}

const change: fc.Arbitrary<Change> = fc.record({
  what: fc.constantFrom("make", "label", "cancel", "run"),
  which: fc.integer({ min: 0, max: JOBS - 1 }),
  team: fc.constantFrom(undefined, ...TEAMS),
  ending: fc.constantFrom("completed", "failed"),
});
const filter: fc.Arbitrary<JobFilter> = fc.record({
  prefix: fc.constantFrom(undefined, "", "e", "etl-1", "etl-599", "f", "new-", "web-", "zz"),
  label: fc.constantFrom(undefined, { key: "other", value: undefined }, ...[undefined, ...TEAMS].map((value) => ({ key: "team", value }))),
  lastStatus: fc.constantFrom(undefined, undefined, "completed", "failed", "missed"),
});

/** Filters to check after every change, since any change may affect them. */
const always: readonly JobFilter[] = [
  { lastStatus: "failed" },
  { lastStatus: "completed" },
  { prefix: "new-" },
  ...TEAMS.map((value) => ({ label: { key: "team", value } })),
];

function fits(machine: Machine, { jobId, spec: { labels } }: JobView, { prefix = "", label, lastStatus }: JobFilter): boolean {
  if (!jobId.startsWith(prefix)) return false;
  if (lastStatus !== undefined && endings[machine.state.jobs.lastEnding(machine.job(jobId))] !== lastStatus) return false;
  return label === undefined || (label.key in labels && (label.value === undefined || labels[label.key] === label.value));
}

function idsOf(views: readonly JobView[]): string[] {
  return views.map(({ jobId }) => jobId);
}

test("a search matches a full scan, whatever changed since the last one", async () => {
  const property = fc.property(fc.array(fc.tuple(change, filter), { maxLength: 12 }), fc.boolean(), async (steps, isRestarted) => {
    const first = filled();
    const machine = isRestarted ? first.restarted() : first;
    const session = machine.up("node", { slots: 100 });
    const queries = queriesOf(machine);
    for (const [at, [changed, wanted]] of steps.entries()) {
      // Fetch only the first page. This leaves a cached search result that stops partway through a section of the job table.
      await queries.answer({ kind: "jobs", filter: wanted, limit: 7, cursor: undefined });
      apply(machine, session, changed, at);
      const all = await search(queriesOf(machine), {}, 1000);
      for (const each of [...always, wanted]) {
        const fitting = all.filter((job) => fits(machine, job, each));
        assert.deepEqual(idsOf(await search(queries, each)), idsOf(fitting), JSON.stringify(each));
      }
    }
  });
  await fc.assert(property, { numRuns: 10 });
});

test("every label rules out parts of the table, in any order", async (t) => {
  const machine = new Machine({ jobsMax: 4_096, liveMax: 100 });
  const labelsOf = (user: number) => ({ labels: { campaign: "c", user: String(user) } });
  for (let user = 0; user < 4_000; user++) machine.create(`mail-${user}`, spec(everySecond, {}, labelsOf(user)), NOON + HOUR);
  const [queries, campaign] = [queriesOf(machine, realSystem), { key: "campaign", value: "c" }];
  await search(queries, { label: { key: "user", value: "0" } });
  const reads = t.mock.method(machine.cold, "get").mock;
  for (const [label, ...moreLabels] of [
    [{ key: "user", value: "7" }, campaign],
    [campaign, { key: "user", value: "8" }],
  ]) {
    reads.resetCalls();
    assert.equal((await search(queries, { label, moreLabels })).length, 1);
    assert.ok(reads.callCount() < 1_000, `${reads.callCount()} reads`);
  }
});

test("a search among many queues finds its queue's jobs while classes come and go", async () => {
  const machine = new Machine({ jobsMax: 2_000, liveMax: 100 });
  const add = (jobId: string, queue: string): unknown => machine.create(jobId, spec(everySecond, { queue }), NOON + HOUR);
  for (let number = 0; number < 1_500; number++) add(`job-${number}`, `queue-${number % 700}`);
  const scan = new JobScan(machine.state, { queue: "queue-5" });
  const found = (): number[] => Array.from({ length: 1_500 }, (_, at) => at + 1).filter((job) => scan.next(job, job + 1) === job);
  assert.deepEqual(found(), [6, 706, 1_406]);
  for (const jobId of ["job-5", "job-705", "job-1405"]) {
    machine.one({ kind: "cancel", key: undefined, ref: machine.ref(jobId), cancelRunning: false, jobId });
  }
  add("heir", "another");
  assert.deepEqual(found(), []);
});

test("a search doesn't reread a part's definitions until one of them is written", async () => {
  const machine = filled();
  const queries = queriesOf(machine);
  const { cold } = machine;
  let reads = 0;
  const get = cold.get.bind(cold);
  cold.get = (key) => {
    reads += Number(key.startsWith("def/"));
    return get(key);
  };
  const readsOf = async (wanted: JobFilter, jobs = 0): Promise<number> => {
    reads = 0;
    assert.equal((await search(queries, wanted)).length, jobs);
    return reads;
  };
  assert.equal(await readsOf({ prefix: "nobody" }), JOBS);
  assert.equal(await readsOf({ prefix: "nobody" }), 0);
  assert.equal(await readsOf({ prefix: "other" }), 0);
  assert.equal(await readsOf({ label: { key: "place", value: "x" } }), 0);
  const specJson = specBytes({ ...labelled(undefined), paused: true });
  machine.one({ kind: "pause", key: undefined, ref: machine.ref("etl-300"), specJson });
  assert.equal(await readsOf({ prefix: "nobody" }), 256, "the part in which a job changed, and no other");
  const wanted = { prefix: "web-69" };
  assert.ok((await readsOf(wanted, 10)) > 100, "the part in which they are");
  assert.equal(await readsOf(wanted, 10), 10, "from then on what is shown, and nothing else");
  assert.equal(await readsOf({ ...wanted, lastStatus: "failed" }), 0);
  machine.create("web-69-too", labelled(undefined), NOON + HOUR);
  assert.ok((await readsOf(wanted, 11)) > 100, "until a job is made there");
});

test("a search by owner finds that owner's jobs, even after an earlier search cached the names", async () => {
  const machine = filled();
  const owned = {
    a: { owner: "data" },
    b: { owner: "data", labels: { team: "b" } },
    c: { owner: "web" },
    d: { payload: { owner: "data" } },
  };
  for (const [jobId, fields] of Object.entries(owned)) machine.create(jobId, spec(everySecond, once, fields), NOON + HOUR);
  const queries = queriesOf(machine);
  const idsBy = async (filter: JobFilter): Promise<string> => (await search(queries, filter)).map(({ jobId }) => jobId).join();
  assert.equal(await idsBy({ prefix: "none" }), "");
  assert.deepEqual([await idsBy({ owner: "data" }), await idsBy({ owner: "web" }), await idsBy({ owner: "dat" })], ["a,b", "c", ""]);
  assert.equal(await idsBy({ owner: "data", label: { key: "team", value: undefined } }), "b");
  assert.equal(await idsBy({ owner: "data", jobIds: ["a", "c"] }), "a");
});
