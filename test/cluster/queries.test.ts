// Listings page by page while the table changes in between (H16.15): what is there all the time is listed once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Queries } from "../../src/cluster/answers/queries.ts";
import type { JobFilter, JobView, Query } from "../../src/jobs/views.ts";
import { runsOf, type RecentRun } from "../../src/jobs/views/runrows.ts";
import { limits } from "../../src/limits.ts";
import { executionId } from "../../src/base/token.ts";
import { realSystem } from "../../src/system.ts";
import { at, everySecond, HOUR, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { busySystem, coldOf, historyOf, queriesOf } from "./answering.ts";

function cancel(machine: Machine, jobId: string): void {
  machine.one({ kind: "cancel", key: undefined, ref: machine.ref(jobId), jobId, cancelRunning: false });
}

/** The pages of a list, followed to the end. */
async function pagesOf(
  queries: Queries, query: Extract<Query, { kind: "jobs" | "executions" }>, between?: (page: number) => void,
): Promise<string[][]> {
  const pages: string[][] = [];
  let cursor: string | undefined;
  do {
    const answer = await queries.answer({ ...query, cursor });
    assert.ok(answer.kind === "jobs" || answer.kind === "executions");
    pages.push(answer.page.items.map((item) => ("executionId" in item && query.kind === "executions" ? item.executionId : item.jobId)));
    cursor = answer.page.cursor;
    between?.(pages.length - 1);
    assert.ok(pages.length < 1000, "cursors come to an end");
  } while (cursor !== undefined);
  return pages;
}

test("H16.15: a job that is there from the first page to the last is listed once, whatever comes and goes meanwhile", async () => {
  for (const limit of [1, 2, 3, 7]) {
    const machine = new Machine();
    const ids = Array.from({ length: 12 }, (_, i) => `job-${i}`);
    for (const id of ids) machine.create(id, spec(everySecond), NOON + HOUR);
    const queries = queriesOf(machine);
    const listed: string[] = [];
    let cursor: string | undefined;
    for (let page = 0; page === 0 || cursor !== undefined; page++) {
      const answer = await queries.answer({ kind: "jobs", filter: {}, limit, cursor });
      assert.ok(answer.kind === "jobs" && answer.page.items.length <= limit);
      listed.push(...answer.page.items.map((job: JobView) => job.jobId));
      cursor = answer.page.cursor;
      if (page === 0) cancel(machine, "job-0");
      if (page === 1) machine.create("new", spec(everySecond), NOON + HOUR);
    }
    const there = ids.slice(1);
    assert.deepEqual(listed.filter((id) => there.includes(id)), there, `pages of ${limit}`);
    // The one that was cancelled is listed as a job that ended, too.
    assert.equal(new Set(listed).size, listed.length - (limit < 12 ? 1 : 0));
  }
});

test("H16.15: the live executions of all jobs, page by page", async () => {
  const machine = new Machine();
  for (let i = 0; i < 9; i++) {
    machine.create(`job-${i}`, spec(everySecond), NOON);
    machine.fire(`job-${i}`, NOON + HOUR);
  }
  const queries = queriesOf(machine);
  const listed: string[] = [];
  let cursor: string | undefined;
  do {
    const answer = await queries.answer({ kind: "executions", filter: {}, limit: 4, cursor });
    assert.ok(answer.kind === "executions");
    listed.push(...answer.page.items.map(({ jobId }) => jobId));
    cursor = answer.page.cursor;
  } while (cursor !== undefined);
  assert.deepEqual(listed, Array.from({ length: 9 }, (_, i) => `job-${i}`));
});

test("a page ends early when its read has had its share; the cursors lead through everything once", async () => {
  const machine = new Machine();
  const ids = Array.from({ length: 90 }, (_, i) => `job-${String(i).padStart(2, "0")}`);
  for (const id of ids) machine.create(id, spec(id.endsWith("7") ? at(NOON) : everySecond), NOON + HOUR);
  for (const jobId of ids.filter((each) => each.endsWith("7"))) cancel(machine, jobId);
  const pages = await pagesOf(queriesOf(machine, busySystem()), { kind: "jobs", filter: {}, limit: 1000 });
  const ended = ids.filter((id) => id.endsWith("7"));
  assert.deepEqual(pages.flat(), [...ids.filter((id) => !ended.includes(id)), ...ended]);
  for (const page of pages) assert.ok(page.length <= limits.readSpendMs, `${page.length} jobs on a page`);
});

test("all executions of one job are listed page by page, while the oldest and the newest end", async () => {
  for (const system of [realSystem, busySystem()]) {
    const machine = new Machine();
    machine.create("job", spec(everySecond), NOON);
    const session = machine.up("node", { slots: 100 });
    for (let i = 0; i < 60; i++) machine.fire("job", NOON + (i + 1) * SECOND, session);
    const slots = machine.liveOf("job");
    for (const slot of slots.slice(0, 5)) machine.result(slot, "completed");
    const all = machine.liveOf("job").map((slot) => executionId(machine.state.idSpace, machine.state.live.sequence[slot] as number));
    const query = { kind: "executions", filter: { jobId: "job" }, limit: 7 } as const;
    const pages = await pagesOf(queriesOf(machine, system), query, (page) => {
      if (page >= 3) return;
      for (const slot of [machine.liveOf("job").at(-1), machine.liveOf("job")[0]]) machine.result(slot as number, "completed");
    });
    assert.ok(pages.every((page) => page.length <= 7));
    assert.deepEqual(all.filter((id) => !pages.flat().includes(id)), [], "what was live at the first page is on one of them");
    assert.equal(pages.flat().length, new Set(pages.flat()).size + 3, "the newest ended after they were listed: they are records now");
  }
});

test("a job's page has its run once and no other job's, whenever the run ends and its row is taken", async () => {
  for (let moment = 0; moment < 24; moment++) {
    const machine = new Machine();
    const session = machine.up("node");
    const begin = (jobId: string): void => {
      machine.create(jobId, spec(at(machine.clockMs)), machine.clockMs);
      machine.fire(jobId, 0, session);
    };
    begin("own");
    const ownId = executionId(machine.state.idSpace, machine.state.live.sequence[machine.only("own")] as number);
    let left = moment;
    const mayEnd = (): void => {
      if (left-- !== 0) return;
      machine.result(machine.only("own"), "completed");
      begin("other");
    };
    const soon = (work: () => void): void =>
      realSystem.soon(() => {
        mayEnd();
        work();
        mayEnd();
      });
    const query = { kind: "executions", filter: { jobId: "own" }, limit: 10 } as const;
    const queries = queriesOf(machine, { ...busySystem(), soon });
    // With several reads, each step waits for a turn.
    const pages = await Promise.all([pagesOf(queries, query), pagesOf(queries, query), pagesOf(queries, query)]);
    assert.deepEqual(pages, [[[ownId]], [[ownId]], [[ownId]]], `at moment ${moment}`);
  }
});

test("jobs by how their newest run ended are those that go on: what became of the others is their status", async () => {
  const machine = new Machine();
  const session = machine.up("node");
  const retry = { maxAttempts: 1, backoff: "fixed", initialMs: SECOND, maxMs: SECOND, multiplier: 1, jitter: 0 } as const;
  for (const [id, outcome] of [["good", "completed"], ["bad", "failed"], ["once", "failed"]] as const) {
    machine.create(id, spec(id === "once" ? at(NOON) : everySecond, { retry }), NOON);
    machine.fire(id, id === "once" ? 0 : NOON + HOUR, session);
    machine.result(machine.only(id), outcome);
  }
  const listed = (filter: JobFilter): Promise<string[][]> => pagesOf(queriesOf(machine), { kind: "jobs", filter, limit: 10 });
  assert.deepEqual(await listed({ lastStatus: "failed" }), [["bad"]]);
  assert.equal(machine.state.jobs.failing, 1);
  assert.deepEqual((await listed({ status: "failed" })).flat(), ["once"]);
  assert.deepEqual((await listed({ lastStatus: "missed" })).flat(), []);
});

test("jobs by what their ids begin with and by a label, those that ended too, however early pages end", async () => {
  const machine = new Machine();
  for (let i = 0; i < 60; i++) {
    const id = `${["etl-", "etl", "web-"][i % 3]}${i}`;
    const labels: Record<string, string> = i % 2 === 0 ? { team: i % 4 === 0 ? "a" : "b" } : {};
    machine.create(id, spec(everySecond, {}, { labels }), NOON + HOUR);
    if (i >= 30) cancel(machine, id);
  }
  const numbers = Array.from({ length: 60 }, (_, i) => i);
  const cases: readonly [JobFilter, (i: number) => boolean][] = [
    [{ prefix: "etl-" }, (i) => i % 3 === 0],
    [{ prefix: "etl-42" }, (i) => i === 42],
    [{ prefix: "nope" }, () => false],
    [{ label: { key: "team", value: "a" } }, (i) => i % 4 === 0],
    [{ label: { key: "team", value: undefined }, prefix: "web-" }, (i) => i % 2 === 0 && i % 3 === 2],
    [{ label: { key: "toString", value: undefined } }, () => false],
    [{ prefix: "etl-", status: "cancelled" }, (i) => i % 3 === 0 && i >= 30],
  ];
  for (const [filter, fits] of cases) {
    for (const [limit, system] of [[1000, busySystem()], [3, realSystem]] as const) {
      const pages = await pagesOf(queriesOf(machine, system), { kind: "jobs", filter, limit });
      const found = pages.flat().map((id) => Number(/\d+/.exec(id)?.[0]));
      assert.deepEqual(found.sort((a, b) => a - b), numbers.filter(fits), JSON.stringify(filter));
    }
  }
});

test("jobs by their ids, in that order: those that there are and that fit, however early pages end", async () => {
  const machine = new Machine();
  for (let i = 0; i < 40; i++) machine.create(`${i % 2 === 0 ? "etl" : "web"}-${i}`, spec(everySecond), NOON + HOUR);
  for (const id of ["etl-4", "web-7"]) cancel(machine, id);
  const jobIds = ["web-7", "nope", "etl-30", "etl-4", "web-1", "etl-2"];
  const cases: readonly [JobFilter, readonly string[]][] = [
    [{}, ["web-7", "etl-30", "etl-4", "web-1", "etl-2"]],
    [{ prefix: "etl-" }, ["etl-30", "etl-4", "etl-2"]],
    [{ status: "cancelled" }, ["web-7", "etl-4"]],
    [{ status: "scheduled" }, ["etl-30", "web-1", "etl-2"]],
    [{ jobType: "none" }, []],
  ];
  for (const [filter, expected] of cases) {
    for (const [limit, system] of [[100, busySystem()], [2, realSystem]] as const) {
      const pages = await pagesOf(queriesOf(machine, system), { kind: "jobs", filter: { ...filter, jobIds }, limit });
      assert.deepEqual(pages.flat(), expected, JSON.stringify(filter));
      assert.ok(pages.every((page) => page.length <= limit));
    }
  }
});

test("jobs with their newest executions: live ones, then records, none twice, whatever share of a turn there is", async () => {
  const machine = new Machine();
  const session = machine.up("node", { slots: 100 });
  for (const id of ["often", "never", "once"]) machine.create(id, spec(id === "once" ? at(NOON) : everySecond), NOON);
  machine.fire("once", 0, session);
  machine.result(machine.only("once"), "completed");
  for (let i = 1; i <= 30; i++) {
    machine.fire("often", NOON + i * SECOND, session);
    if (i <= 28) machine.result(machine.only("often"), "completed");
  }
  for (const system of [realSystem, busySystem()]) {
    const { jobs, after } = { jobs: new Map<string, readonly RecentRun[]>(), after: { cursor: undefined as string | undefined } };
    do {
      const answer = await queriesOf(machine, system).answer({ kind: "jobs", filter: {}, limit: 2, recent: 5, ...after });
      assert.ok(answer.kind === "jobs");
      for (const { jobId, recent } of answer.page.items) jobs.set(jobId, recent ? runsOf(recent) : []);
      after.cursor = answer.page.cursor;
    } while (after.cursor !== undefined);
    const [often, never, once] = ["often", "never", "once"].map((id) => jobs.get(id) ?? []);
    assert.deepEqual(often?.map(({ status }) => status), ["running", "running", "completed", "completed", "completed"]);
    assert.deepEqual(often?.map(({ scheduledAtMs }) => (scheduledAtMs - NOON) / SECOND), [29, 28, 27, 26, 25]);
    assert.deepEqual([never, once?.map(({ status }) => status)], [[], ["completed"]]);
  }
});

test("newest executions are those of now, and of records that were told before none is read again", async () => {
  const machine = new Machine();
  const session = machine.up("node", { slots: 100 });
  for (const id of ["a", "b"]) machine.create(id, spec(everySecond), NOON);
  let reads = 0;
  const history = historyOf(machine);
  const counted = { ...history, record: (ordinal: number) => (reads++, history.record(ordinal)) };
  const queries = new Queries(machine.state, counted, coldOf(machine), realSystem);
  const recent = async (asked: Queries, count: number): Promise<readonly (readonly RecentRun[] | undefined)[]> => {
    const answer = await asked.answer({ kind: "jobs", filter: {}, limit: 9, recent: count });
    assert.ok(answer.kind === "jobs");
    return answer.page.items.map((job) => job.recent && runsOf(job.recent));
  };
  for (let i = 1; i <= 40; i++) {
    const id = i % 3 === 0 ? "a" : "b";
    machine.fire(id, NOON + i * SECOND, session);
    if (i % 7 !== 0) machine.result(machine.liveOf(id).at(-1) as number, i % 2 === 0 ? "completed" : "failed");
    for (const count of [24, 3]) assert.deepEqual(await recent(queries, count), await recent(queriesOf(machine), count), `${i}`);
  }
  reads = 0;
  await recent(queries, 24);
  assert.equal(reads, 2, "the newest of each, which the job itself shows");
});

test("an execution with its attempts, as far as events are remembered", async () => {
  const machine = new Machine();
  machine.state.idSpace = "c";
  const session = machine.up("node", { slots: 9 });
  machine.create("job", spec(everySecond), NOON);
  machine.fire("job", NOON + HOUR, session);
  const slot = machine.only("job");
  const id = executionId(machine.state.idSpace, machine.state.live.sequence[slot] as number);
  const attempts = async (): Promise<unknown[]> => {
    const answer = await queriesOf(machine, busySystem()).answer({ kind: "execution", executionId: id, withAttempts: true });
    assert.ok(answer.kind === "execution");
    return (answer.execution?.attempts ?? []).map(({ attempt, nodeId, status, error }) => [attempt, nodeId, status, error]);
  };
  assert.deepEqual(await attempts(), [[1, "node", "running", undefined]]);
  machine.result(slot, "failed", machine.clockMs + SECOND, "exit code 3");
  assert.deepEqual(await attempts(), [[1, "node", "retried", "exit code 3"]]);
  machine.clockMs += SECOND;
  machine.start(slot, session);
  machine.create("other", spec(everySecond), NOON);
  machine.result(slot, "completed");
  assert.deepEqual(await attempts(), [[1, "node", "retried", "exit code 3"], [2, "node", "completed", undefined]]);
  const { events } = machine.state;
  for (let i = 1; i <= 2 * limits.attemptErrorsPerGeneration; i++) events.attemptErrors.add(-i, "another run's");
  assert.deepEqual(await attempts(), [[1, "node", "retried", undefined], [2, "node", "completed", undefined]]);
  const { index, at: place } = events.newest();
  const isKept = (): boolean => events.oldest().index < index || events.oldest().at <= place;
  for (let i = 0; i < 300_000 && isKept(); i++) events.add(0, 0, 0, 0, 0, 0, 0, 0);
  assert.deepEqual(await attempts(), []);
});

test("a run whose node went down names that as the cause", async () => {
  const machine = new Machine();
  machine.state.idSpace = "c";
  const session = machine.up("node", { slots: 9 });
  machine.create("job", spec(everySecond), NOON);
  machine.fire("job", NOON + HOUR, session);
  const id = executionId(machine.state.idSpace, machine.state.live.sequence[machine.only("job")] as number);
  const seen = async (): Promise<unknown[]> => {
    const run = await queriesOf(machine, busySystem()).answer({ kind: "execution", executionId: id, withAttempts: true });
    assert.ok(run.kind === "execution");
    return (run.execution?.attempts ?? []).map(({ error }) => error);
  };
  assert.deepEqual(await seen(), [undefined]);
  machine.entry([{ kind: "nodeLost", session }]);
  assert.deepEqual(await seen(), ["its node was lost; it may have done part of its work"]);
});

test("a record is named by who had the number when it was written", async () => {
  const machine = new Machine();
  const session = machine.up("node");
  for (const id of ["first", "second", "third"]) {
    machine.clockMs += SECOND;
    machine.create(id, spec(at(machine.clockMs)), machine.clockMs);
    machine.fire(id, 0, session);
    machine.clockMs += SECOND;
    machine.result(machine.only(id), "completed");
  }
  machine.create("fourth", spec(everySecond), machine.clockMs);
  machine.fire("fourth", machine.clockMs + SECOND, session);
  machine.result(machine.only("fourth"), "completed");
  machine.clockMs += SECOND;
  machine.fire("fourth", machine.clockMs + SECOND, session);
  machine.result(machine.only("fourth"), "completed");
  assert.deepEqual(new Set(machine.history.map(({ job }) => job)), new Set([1]), "all had one number");
  const answer = await queriesOf(machine).answer({ kind: "executions", filter: {}, limit: 10 });
  assert.ok(answer.kind === "executions");
  assert.deepEqual(answer.page.items.map(({ jobId }) => jobId), ["fourth", "fourth", "third", "second", "first"]);
});

test("a made-up cursor shows no job's executions under another one's name, and harms nothing", async () => {
  const machine = new Machine();
  const session = machine.up("node");
  for (const id of ["a", "b"]) {
    machine.create(id, spec(everySecond), NOON);
    machine.fire(id, NOON + HOUR, session);
    machine.result(machine.only(id), "completed");
  }
  const queries = queriesOf(machine);
  const ask = (cursor: string, jobId?: string) => queries.answer({ kind: "executions", filter: { jobId }, limit: 10, cursor });
  await assert.rejects(ask("h:1", "b"), { code: "invalid" });
  await assert.rejects(ask("n:1"), { code: "invalid" });
  await assert.rejects(ask("h:-1"), { code: "invalid" });
  await assert.rejects(queries.answer({ kind: "jobs", filter: {}, limit: 10, cursor: "l:1" }), { code: "invalid" });
  for (const cursor of ["l:9999999999999999", "h:9999999999999999", "h:0"]) await ask(cursor);
  const beyond = ["n:9999999999999999", "e:~", "e:\u{10ffff}\u{10ffff}"];
  for (const cursor of beyond) await queries.answer({ kind: "jobs", filter: {}, limit: 10, cursor });
});

test("events are shown in slices, and named once per job", async () => {
  const machine = new Machine();
  for (let i = 0; i < 90; i++) machine.create(`job-${i}`, spec(everySecond), NOON + HOUR);
  const answer = await queriesOf(machine, busySystem()).answer({ kind: "events", after: { index: 0, at: 0 }, limit: 1000 });
  assert.ok(answer.kind === "events");
  assert.deepEqual(answer.events.map(({ jobId }) => jobId), Array.from({ length: 90 }, (_, i) => `job-${i}`));
});

test("records are listed once each, however early pages end", async () => {
  const machine = new Machine();
  const session = machine.up("node");
  machine.create("job", spec(everySecond), NOON);
  for (let i = 0; i < 90; i++) {
    machine.clockMs += SECOND;
    machine.fire("job", machine.clockMs + SECOND, session);
    machine.result(machine.only("job"), "completed");
  }
  const wanted = machine.history.map(({ sequence }) => executionId(machine.state.idSpace, sequence)).reverse();
  for (const filter of [{}, { jobId: "job" }]) {
    const pages = await pagesOf(queriesOf(machine, busySystem()), { kind: "executions", filter, limit: 70 });
    assert.ok(pages.length > 2 && pages.every((page) => page.length <= limits.readSpendMs));
    assert.deepEqual(pages.flat(), wanted);
  }
});

for (const isUpgraded of [false, true]) test(`who sees one namespace finds its jobs at once${isUpgraded ? ", old too" : ""}`, async () => {
  const machine = new Machine();
  if (!isUpgraded) machine.entry([{ kind: "raiseVersion", to: 2 }]);
  const make = (id: string, namespace: string): void => {
    const named = isUpgraded || namespace === "default" ? {} : { namespace };
    machine.create(id, spec(everySecond, named, { namespace }), NOON + HOUR);
  };
  for (let i = 0; i < 40; i++) make(`other-${i}`, i % 2 === 0 ? "default" : "sales");
  for (const id of ["a", "b"]) make(id, "reports");
  if (isUpgraded) machine.entry([{ kind: "raiseVersion", to: 2 }]);
  const text = JSON.stringify({ kind: "token", name: "ci", grants: ["viewer@reports"] });
  machine.one({ kind: "principal", key: undefined, number: 0, from: 0, by: "admin", text });
  const reader = machine.state.principals.named("ci")?.number ?? assert.fail();
  const queries = queriesOf(machine);
  const ask = (filter: JobFilter, by?: number): Promise<string[][]> => pagesOf(queries, { kind: "jobs", filter, limit: 3, reader: by });
  assert.deepEqual(await ask({}, reader), [["a", "b"]]);
  assert.deepEqual((await ask({ namespaces: ["sales"] }, reader)).flat(), []);
  assert.equal((await ask({ namespaces: ["sales"] })).flat().length, 20);
  assert.deepEqual((await ask({ namespaces: ["reports"], jobIds: ["other-1", "a"] })).flat(), ["a"]);
});
