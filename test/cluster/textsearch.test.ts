// Tests that text search finds the same jobs as a naive scan, even while jobs change. The tests cover listing jobs and bulk operations, for
// callers with different permissions. They also check that few job definitions are read when a search is repeated or its text is extended.

import assert from "node:assert/strict";
import { test } from "node:test";
import { mayContain, TextFilterWriter, textHashes } from "../../src/cluster/answers/search/namefilter.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { Rights } from "../../src/jobs/access.ts";
import { endExecution } from "../../src/jobs/apply/executions.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { endings } from "../../src/jobs/history.ts";
import type { OperationRow } from "../../src/jobs/operations/table.ts";
import type { JobFilter } from "../../src/jobs/views.ts";
import { turnsByMany } from "../../src/jobs/views/manychanges.ts";
import { limits } from "../../src/limits.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { realSystem } from "../../src/system.ts";
import { daily, HOUR, hourly, Machine, NOON, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { SEED } from "../support/seeds.ts";
import { coldOf, queriesOf } from "./answering.ts";

const JOBS = 600;
const seed = SEED;
/** Each principal's grants, indexed by principal number. Principal 0 is the admin. */
const GRANTS = [["admin@*"], ["viewer@*", "jobs:write@*"], ["submitter@a"], ["submitter@a", "viewer@b", "jobs:write@b"]] as const;
const [ADMIN, NO_PAYLOADS, ONLY_A, PAYLOADS_IN_A] = [0, 1, 2, 3];
const rightsOf = (reader: number): Rights => new Rights(GRANTS[reader] ?? []);

/** Each row has a job's fields, then the text that anyone can search, and then the text that requires payload access. */
const kinds: readonly (readonly [fields: Partial<JobSpec>, open: readonly string[], hidden: readonly string[]])[] = [
  [{ description: "Nightly REPORT" }, ["nightly report"], []],
  [{ description: "Repository Überblick" }, ["repository überblick"], []],
  [{ owner: "Reps", labels: { team: "Data" } }, ["reps", "team=data"], []],
  [{ payload: { url: "https://Example.com/report", body: "nightly" } }, [], ["https://example.com/report"]],
  [{ payload: { argv: ["pg_dump", "repo"], env: { TEAM: "data" } } }, [], ["pg_dump repo"]],
  [{ payload: { command: 'echo "a\\b"' } }, [], ['echo "a\\b"']],
  [{ payload: { description: "report", labels: { team: "data" } } }, [], []],
];
const plainKind = [{}, [], []] as const;
// oxfmt-ignore
const TEXTS = [
  "r", "re", "rep", "repo", "REPORT", "ü", "team=d", "data", "nightly", "example.com", "dump rep", '"a\\b', "job-5", "b-25", "9",
  "new", "no", "report night", "rep night", "repo pg_", "reps data", "uberblick", "job rep",
];

/** Filters other than text search. The time ranges distinguish jobs that are due in an hour from jobs that are due in a day. */
const SELECTORS: readonly JobFilter[] = [
  { owner: "Reps" },
  { owner: "reps" },
  { lastStatus: "failed" },
  { lastStatus: "completed" },
  { startFromMs: NOON + 2 * HOUR },
  { startFromMs: NOON + HOUR, startToMs: NOON + 24 * HOUR, lastStatus: "failed" },
  { owner: "Reps", lastStatus: "completed" },
];

type Last = "failed" | "completed";
type ModelJob = { readonly namespace: string; readonly dueMs: number; kind: number; isPaused: boolean; isEnded: boolean; last?: Last };

function fitsSelectors({ kind, dueMs, isPaused, isEnded, last }: ModelJob, filter: JobFilter): boolean {
  const { owner, lastStatus, startFromMs, startToMs = Number.POSITIVE_INFINITY } = filter;
  if (owner !== undefined && owner !== kinds[kind]?.[0].owner) return false;
  if (lastStatus !== undefined && (isEnded || lastStatus !== last)) return false;
  return startFromMs === undefined || (!isEnded && !isPaused && dueMs >= startFromMs && dueMs < startToMs);
}

class Jobs {
  readonly machine = new Machine({ jobsMax: 4 * JOBS, liveMax: 100 });
  readonly model = new Map<string, ModelJob>();
  private nowMs = 0;
  /**
   * This clock advances on every read. Searches and bulk operation steps therefore run out of time partway through a section of the job
   * table.
   */
  private readonly system = { ...realSystem, monotonicMs: () => (this.nowMs += 0.9) };
  readonly queries = queriesOf(this.machine, this.system);

  constructor(kindOf: (at: number) => number) {
    this.machine.entry([{ kind: "raiseVersion", to: 4 }]);
    Object.assign(this.machine.state.principals, { rightsOf, indexOf: () => 1 });
    const writer = new BulkWriter();
    for (let at = 0; at < JOBS; at++) writer.add(`job-${at}`, this.note(`job-${at}`, at % 3 === 0 ? "b" : "a", kindOf(at)));
    this.change({ kind: "create_many", batch: writer.take() });
  }

  note(jobId: string, namespace: string, kind: number): JobSpec {
    const isDaily = this.model.size % 11 === 0;
    this.model.set(jobId, { namespace, dueMs: NOON + (isDaily ? 24 : 1) * HOUR, kind, isPaused: false, isEnded: false });
    return spec(isDaily ? daily : hourly, { namespace }, { namespace, ...kinds[kind]?.[0] });
  }

  run(jobId: string, last: Last): void {
    const { machine } = this;
    this.change({ kind: "trigger", jobId });
    endExecution(machine.state, machine.only(jobId), endings.indexOf(last), machine.clockMs, "");
    (this.model.get(jobId) as ModelJob).last = last;
  }

  change(change: Plannable): string {
    const { state, clockMs } = this.machine;
    const reply = this.machine.one(planChange(state, new ScheduleBook(state), change, undefined, clockMs).command);
    assert.ok(reply.kind !== "refused" && reply.kind !== "stale", JSON.stringify(reply));
    return reply.kind === "done" ? (reply.jobId ?? "") : "";
  }

  async listed(filter: JobFilter, reader = ADMIN): Promise<string[]> {
    const ids: string[] = [];
    let cursor: string | undefined;
    do {
      const answer = await this.queries.answer({ kind: "jobs", filter, limit: 200, cursor, reader });
      assert.ok(answer.kind === "jobs");
      ids.push(...answer.page.items.map(({ jobId }) => jobId));
      cursor = answer.page.cursor;
    } while (cursor !== undefined);
    return ids.sort();
  }

  scanned(filter: JobFilter, reader: number): string[] {
    const { search = "", status, prefix = "" } = filter;
    const rights = rightsOf(reader);
    const plain = (text: string): string => text.toLowerCase().replaceAll("ü", "u");
    const matches = (text: string): boolean =>
      plain(search)
        .split(" ")
        .every((word) => plain(text).includes(word));
    const fitting = [...this.model].filter(([jobId, job]) => {
      const { namespace, kind, isPaused, isEnded } = job;
      const [, open, hidden] = kinds[kind] ?? plainKind;
      const texts = [jobId, ...open, ...(rights.may("jobs:payload", namespace) ? hidden : [])];
      const hasStatus = status === undefined || (!isEnded && isPaused === (status === "paused"));
      const isSeen = rights.may("jobs:read", namespace) && jobId.startsWith(prefix);
      return isSeen && hasStatus && fitsSelectors(job, filter) && texts.some(matches);
    });
    return fitting.map(([jobId]) => jobId).sort();
  }

  /** Runs an operation to its end, with a new leader for every step. */
  operate(action: "pause" | "resume" | "cancel", filter: JobFilter, reader: number, isDry = false, onceBegun?: () => void): OperationRow {
    const { search, owner, lastStatus, startFromMs: fromMs, startToMs: toMs } = filter;
    const select = { search, owner, lastStatus, due: fromMs === undefined ? undefined : { fromMs, toMs } };
    const {
      machine,
      machine: { state },
    } = this;
    const by = { number: reader, principal: `caller-${reader}` } as Plannable["by"];
    const number = Number(this.change({ kind: "operate", action, select, rate: 1_000, isDry, by }));
    onceBegun?.();
    const row = (): OperationRow => state.operations.rows.get(number) as OperationRow;
    for (let steps = 0; steps < 100 && row().endedAtMs === 0; steps++) {
      const runner = new OperationRunner({ state, cold: coldOf(machine) }, new ScheduleBook(state), this.system, assert.ifError);
      for (let turns = 0; turns < 100 && !runner.isReady; turns++) runner.tick((this.nowMs += 40), machine.clockMs);
      machine.entry(runner.take(machine.clockMs, Number.NEGATIVE_INFINITY));
    }
    assert.notEqual(row().endedAtMs, 0);
    return row();
  }
}

const step = fc.record({
  what: fc.constantFrom("make", "edit", "cancel", "pause", "resume", "failed", "completed"),
  which: fc.nat({ max: JOBS - 1 }),
  kind: fc.nat({ max: kinds.length }),
  search: fc.constantFrom(...TEXTS),
  reader: fc.nat({ max: GRANTS.length - 1 }),
  status: fc.constantFrom(undefined, undefined, "paused", "scheduled"),
  prefix: fc.constantFrom(undefined, undefined, "job-3"),
  selector: fc.constantFrom({}, {}, {}, ...SELECTORS),
});
type Step = typeof step extends fc.Arbitrary<infer Made> ? Made : never;

function applyStep(jobs: Jobs, { what, which, kind, search, selector, reader }: Step, at: number): void {
  const jobId = `job-${which}`;
  const job = jobs.model.get(jobId) as ModelJob;
  if (what === "make") return void jobs.change({ kind: "create", jobId: `new-${at}`, spec: jobs.note(`new-${at}`, job.namespace, kind) });
  if (what === "pause" || what === "resume") {
    const filter = which % 2 === 0 && SELECTORS.includes(selector) ? selector : { search, ...selector };
    const expected = jobs.scanned({ ...filter, status: what === "pause" ? "scheduled" : "paused" }, reader);
    assert.deepEqual(
      [true, false].map((isDry) => jobs.operate(what, filter, reader, isDry).done),
      [expected.length, expected.length],
    );
    for (const id of expected) (jobs.model.get(id) as ModelJob).isPaused = what === "pause";
  } else if (job.isEnded) return;
  else if (what === "failed" || what === "completed") jobs.run(jobId, what);
  else if (what === "cancel") {
    jobs.change({ kind: "cancel", jobId, running: "leave" });
    job.isEnded = true;
  } else {
    jobs.change({ kind: "update", jobId, patch: { description: "", owner: "", labels: {}, payload: null, ...kinds[kind]?.[0] } });
    job.kind = kind;
  }
}

test("lists and operations find what a naive scan finds, whoever searched for what before", async () => {
  const gaps = fc.integer({ min: 20, max: 300 });
  const property = fc.property(gaps, fc.array(step, { minLength: 4, maxLength: 8 }), async (gap, steps) => {
    const jobs = new Jobs((at) => (at % gap === 0 ? (at / gap + gap) % kinds.length : kinds.length));
    for (let at = 0; at < JOBS; at += gap) jobs.run(`job-${at}`, (at / gap) % 2 === 0 ? "failed" : "completed");
    for (const [at, each] of steps.entries()) {
      const { search, status, prefix, selector, reader } = each;
      // Fetch only the first page. This leaves a cached search result that stops partway through a section of the job table.
      await jobs.queries.answer({ kind: "jobs", filter: { search: search.slice(0, 2), prefix }, limit: 2, cursor: undefined, reader });
      applyStep(jobs, each, at);
      const selecting = SELECTORS.includes(selector) ? [selector, { search, ...selector }, { search: "rep", ...selector }] : [];
      for (const filter of [{ search, status, prefix }, ...selecting, { search, prefix }, { search: "rep" }, { search: "repo" }]) {
        assert.deepEqual(await jobs.listed(filter, reader), jobs.scanned(filter, reader), JSON.stringify({ filter, reader }));
      }
    }
    assert.deepEqual(await jobs.listed({ status: "paused" }), jobs.scanned({ status: "paused" }, ADMIN));
    for (const selector of SELECTORS) {
      const { length } = jobs.scanned({ ...selector, status: "scheduled" }, ADMIN);
      assert.equal(jobs.operate("pause", selector, ADMIN, true).done, length, JSON.stringify(selector));
    }
  });
  await fc.assert(property, { numRuns: Number(process.env["PAWL_RUNS"] ?? 10), seed });
});

test("URLs and commands are searched only where the caller may see payloads, even after an admin's search", async () => {
  const jobs = new Jobs((at) => (at >= 300 && at <= 303 ? 3 : kinds.length));
  jobs.change({ kind: "cancel", jobId: "job-302", running: "leave" });
  const search = "example.com";
  const expected = [["job-300", "job-301", "job-302", "job-303"], [], ["job-301", "job-302"], ["job-301", "job-302"]];
  const jobIds = expected[ADMIN];
  for (const reader of [NO_PAYLOADS, ADMIN, NO_PAYLOADS, ONLY_A, PAYLOADS_IN_A, ADMIN]) {
    assert.deepEqual(await jobs.listed({ search }, reader), expected[reader]);
    assert.deepEqual(await jobs.listed({ search, jobIds }, reader), expected[reader]);
  }
  assert.deepEqual(
    [NO_PAYLOADS, PAYLOADS_IN_A].map((reader) => jobs.operate("pause", { search }, reader).done),
    [0, 1],
  );
  assert.deepEqual(await jobs.listed({ status: "paused" }), ["job-301"]);
  const turnsOf = async (jobId: string): Promise<number> => {
    const answer = await jobs.queries.answer({ kind: "job", jobId });
    assert.ok(answer.kind === "job" && answer.job !== undefined);
    return turnsByMany(jobs.machine.state, jobs.machine.job(jobId), answer.job).length;
  };
  assert.deepEqual([await turnsOf("job-301"), await turnsOf("job-300"), await turnsOf("job-1")], [1, 0, 0], "for `job why`");
  const shownTo = async (reader: number): Promise<unknown> => {
    const answer = await jobs.queries.answer({ kind: "operations", reader });
    return answer.kind === "operations" && answer.operations.map(({ select }) => select.search);
  };
  assert.deepEqual(
    [await shownTo(ADMIN), await shownTo(NO_PAYLOADS)],
    [
      [search, search],
      ["***", search],
    ],
  );
});

test("a search builds on earlier ones, until a definition is written", async () => {
  const jobs = new Jobs((at) => ({ 40: 0, 70: 1, 300: 2 })[at] ?? kinds.length);
  const { cold } = jobs.machine;
  const get = cold.get.bind(cold);
  let reads = 0;
  cold.get = (key) => {
    reads++;
    return get(key);
  };
  /** Returns how many reads a search makes. This includes loading the matching jobs, unless their blocks are already cached. */
  const readsOf = async (search: string, count: number, reader = ADMIN): Promise<number> => {
    reads = 0;
    assert.equal((await jobs.listed({ search, status: "scheduled" }, reader)).length, count);
    return reads;
  };
  assert.ok((await readsOf("rep", 3)) >= JOBS / 16);
  assert.equal(await readsOf("rep", 3), 0);
  assert.ok((await readsOf("repo", 2)) <= 3, "only what the shorter one found");
  assert.ok((await readsOf("report", 1)) <= 2);
  assert.equal(await readsOf("unheard of", 0), 0, "a new word");
  assert.ok((await readsOf("report", 1, ONLY_A)) >= 16);
  assert.equal(await readsOf("report", 1, ONLY_A), 0, "also for a caller who sees one namespace");
  jobs.change({ kind: "update", jobId: "job-599", patch: { description: "unheard of reports" } });
  assert.ok((await readsOf("unheard of", 1)) < JOBS / 16, "only the part that changed");
  assert.deepEqual(await jobs.listed({ search: "reports" }), ["job-599"]);
});

test("a search ignores case, accents and the order of words, among live and ended jobs", async () => {
  const cases: readonly (readonly [description: string, finds: readonly string[], misses: readonly string[]])[] = [
    ["İzmir", ["izmir", "IZMIR", "İZMİR"], ["\u0301", " "]],
    ["Diyarbakır", ["DİYARBAKIR", "diyarbakir"], []],
    ["Cafe\u0301 menu", ["caf\u00e9", "cafe menu"], []],
    ["R\u00e9sum\u00e9", ["re\u0301sume\u0301", "resume"], []],
    ["Straße", ["STRASSE", "STRAẞE"], []],
    ["Οδός", ["ΟΔΟΣ"], []],
    ["a=b", ["a=b"], ["a≠b"]],
    ["Weekly\u00a0sales report", ["report weekly", " sal  week ", '"sales report" weekly'], ['"report sales"', "report x", "job sales"]],
  ];
  const jobs = new Jobs(() => kinds.length);
  for (const [at, [description]] of cases.entries()) {
    for (const jobId of [`job-${at}`, `job-30${at}`]) jobs.change({ kind: "update", jobId, patch: { description } });
    jobs.change({ kind: "cancel", jobId: `job-30${at}`, running: "leave" });
  }
  for (const [at, [, finds, misses]] of cases.entries()) {
    const both = [`job-${at}`, `job-30${at}`].sort();
    for (const search of [...finds, ...misses, ...finds]) {
      const found = await jobs.listed({ search });
      if (search === " ") assert.deepEqual(found, ["job-2", "job-302", "job-307", "job-7"], "only those with a space");
      else assert.deepEqual(found, finds.includes(search) ? both : [], search);
    }
  }
});

test("a deletion and its dry run match a search as one text", async () => {
  const jobs = new Jobs(() => kinds.length);
  for (const [at, description] of ["Old menu", "menu, not old", "old menú"].entries()) {
    jobs.change({ kind: "update", jobId: `job-${at}`, patch: { description } });
  }
  const filter = { search: "old menu" };
  assert.deepEqual(await jobs.listed(filter), ["job-0", "job-1", "job-2"]);
  for (const isDry of [true, false]) assert.equal(jobs.operate("cancel", filter, ADMIN, isDry).done, 1);
  assert.deepEqual(await jobs.listed({ ...filter, status: "cancelled" }), ["job-0"]);
});

test("a filter never rules out a substring, and stays within its size limit", async () => {
  const text = fc.string({ unit: "binary", minLength: 1, maxLength: 300, size: "max" });
  await fc.assert(
    fc.property(fc.array(text, { minLength: 1, maxLength: 30 }), fc.nat(), fc.nat({ max: 8 }), (texts, from, more) => {
      const writer = new TextFilterWriter();
      for (const each of texts) writer.add(each);
      const filter = writer.finish();
      assert.ok(filter.byteLength <= limits.searchFilterMaxBytes);
      for (const each of texts) assert.ok(mayContain(filter, textHashes(each.slice(from % each.length).slice(0, 1 + more))));
    }),
    { seed, numRuns: 30 },
  );
  const long = new TextFilterWriter();
  long.add(`${"x".repeat(100_000)}report`);
  assert.ok(mayContain(long.finish(), textHashes("report")));
});
