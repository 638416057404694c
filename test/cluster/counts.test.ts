// The kept counts of job types and dead letters (H42). The simulator compares them with a scan under faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, MINUTE_MS } from "../../src/base/duration.ts";
import { NODE_LEFT } from "../../src/base/notstarted.ts";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { TableCounts } from "../../src/cluster/answers/stats/table-counts.ts";
import type { ColdPages } from "../../src/cluster/answers/stores.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import type { DeadLetterQuery, FailureSummary } from "../../src/jobs/followups.ts";
import type { PlaceFilter } from "../../src/jobs/places.ts";
import { putDeadLetter, findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import type { JobTypeView } from "../../src/jobs/views/job-types.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { at, daily, fieldsOf, HOUR, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import { coldOf, historyOf } from "./answering.ts";

class Node {
  readonly machine: Machine;
  readonly queries: Queries;
  readonly session: number;
  pages = 0;
  /** Called after a page was read, and before it arrives. */
  meanwhile = (): void => undefined;

  constructor(version: number, machine = new Machine({ jobsMax: 3_000, liveMax: 100 })) {
    this.machine = machine;
    machine.entry([{ kind: "raiseVersion", to: version }]);
    this.session = machine.state.nodes.find("a")?.session ?? machine.up("a");
    const page: ColdPages["page"] = async (range) => {
      this.pages++;
      const rows = await coldOf(machine).page(range);
      this.meanwhile();
      return rows;
    };
    const system = { ...realSystem, monotonicMs: () => 0, wallMs: () => machine.clockMs };
    this.queries = new Queries(machine.state, historyOf(machine), { page }, system);
  }

  restarted(version = this.machine.state.version): Node {
    const machine = this.machine.restarted();
    machine.history.push(...this.machine.history);
    return new Node(version, machine);
  }

  create(jobId: string, inMs = 0, part: Partial<ClassSpec> = {}): void {
    const { namespace = "shop" } = part;
    const atMs = this.machine.clockMs + inMs;
    this.machine.create(jobId, spec(at(atMs), { jobType: "noop", namespace, ...part }, { namespace }), atMs);
  }

  run(jobId: string, how?: "completed" | "failed", error = "", part: Partial<ClassSpec> = {}, retryInMs = 0): void {
    const { machine } = this;
    this.create(jobId, 0, part);
    machine.fire(jobId, 0, this.session);
    if (how !== undefined) machine.result(machine.only(jobId), how, retryInMs && machine.clockMs + retryInMs, error);
  }

  setAside(jobId: string): void {
    assert.equal(this.machine.one({ kind: "aside", key: undefined, jobId, sequence: 0, by: "", reason: "" }).kind, "done");
  }

  async counts(filter: PlaceFilter = {}, reader = 0): Promise<JobTypeView | undefined> {
    const answer = await this.queries.answer({ kind: "job_types", jobType: "noop", ...filter, reader });
    assert.ok(answer.kind === "job_types");
    return answer.types[0];
  }

  async failures(isByType: boolean, filter: DeadLetterQuery = {}, caller?: { hasLeft: boolean }): Promise<FailureSummary> {
    const answer = await this.queries.answer({ kind: "failures", filter, isByType }, caller);
    assert.ok(answer.kind === "failures");
    return { failures: answer.failures, matching: answer.matching, paused: answer.paused };
  }
}

for (const version of [4, 5]) {
  test(`state version ${version}: a type's counts follow its jobs and the clock, and survive a restart and the upgrade`, async () => {
    const node = new Node(version);
    const { machine } = node;
    assert.equal(await node.counts(), undefined);
    node.run("done", "completed");
    node.run("dead", "failed", "bounced");
    node.run("first", "failed", "HTTP 500", {}, HOUR);
    node.create("soon", 10 * SECOND);
    node.create("later", DAY_MS, { queue: "bulk" });
    node.run("theirs", "completed", "", { namespace: "bank" });
    assert.partialDeepStrictEqual(await node.counts(), { scheduled: 2, due: 0, retrying: 1, failed: 1, completed: 2 });
    machine.clockMs += 5 * MINUTE_MS;
    assert.partialDeepStrictEqual(await node.counts(), { scheduled: 1, due: 1, waitingSinceMs: NOON + 10 * SECOND });
    node.run("second", "failed", "HTTP 503", {}, HOUR);
    node.run("busy");
    node.run("done-too", "completed");
    for (const each of [node, node.restarted(), node.restarted(5)]) {
      const counts = { scheduled: 1, due: 1, running: 1, retrying: 2, failed: 1, completed: 2, retryingSinceMs: NOON };
      assert.partialDeepStrictEqual(await each.counts({ namespaces: ["shop"] }), {
        ...counts,
        lastRetry: { jobId: "second", error: "HTTP 503" },
      });
      assert.partialDeepStrictEqual(await each.counts({ queue: "bulk" }), { scheduled: 1, due: 0, failed: 0, completed: 0 });
      each.machine.clockMs = NOON + 59 * MINUTE_MS;
      assert.equal((await each.counts())?.completed, 3);
      each.machine.clockMs = NOON + HOUR;
      assert.equal((await each.counts())?.completed, 1);
      each.run("last", "completed");
      assert.equal((await each.counts())?.completed, 2);
    }
  });

  test(`state version ${version}: runs and a dead letter move to another queue with their job`, async () => {
    const node = new Node(version);
    const { machine } = node;
    const inQueue = (queue: string): ReturnType<typeof spec> => spec(daily, { jobType: "noop", namespace: "default", queue });
    machine.create("digest", inQueue("old"), NOON);
    machine.fire("digest", NOON + SECOND, node.session);
    machine.result(machine.only("digest"), "failed");
    machine.clockMs += SECOND;
    machine.fire("digest", NOON + DAY_MS, node.session);
    assert.partialDeepStrictEqual(await node.counts({ queue: "old" }), { scheduled: 1, running: 1, failed: 1 });
    const change = { key: undefined, ref: machine.ref("digest"), jobId: "digest", nextDueMs: NOON + DAY_MS, ...fieldsOf(inQueue("new")) };
    assert.equal(machine.one({ kind: "update", ...change }).kind, "done");
    assert.equal(await node.counts({ queue: "old" }), undefined);
    assert.partialDeepStrictEqual(await node.counts({ queue: "new" }), { scheduled: 1, running: 1, failed: 1 });
  });
}

test("a type has been retrying since its first failure, whatever waited or was handed back before", async () => {
  const node = new Node(8);
  const { machine } = node;
  const attempt = (jobId: string, outcome: "failed" | "notStarted", error: string): void => {
    machine.clockMs += MINUTE_MS;
    machine.start(machine.only(jobId), node.session);
    machine.result(machine.only(jobId), outcome, machine.clockMs + SECOND, error);
  };
  for (const jobId of ["deployed", "failing"]) {
    node.create(jobId);
    machine.fire(jobId, 0);
  }
  attempt("deployed", "notStarted", "declined by its worker");
  assert.partialDeepStrictEqual(await node.counts(), { retrying: 1, retryingSinceMs: undefined, lastRetry: undefined });
  attempt("failing", "failed", "HTTP 500");
  attempt("failing", "failed", "HTTP 503");
  attempt("failing", "notStarted", "declined by its worker");
  attempt("deployed", "notStarted", "interrupted by its worker");
  attempt("deployed", "notStarted", NODE_LEFT);
  const expected = { retrying: 2, retryingSinceMs: NOON + 2 * MINUTE_MS, lastRetry: { jobId: "failing", error: "HTTP 503" } };
  for (const each of [node, node.restarted()]) assert.partialDeepStrictEqual(await each.counts(), expected);
});

for (const [jobType, outcome, error] of [
  ["noop", "notStarted", "can't read the payload"],
  ["http", "unsent", "HTTP 503"],
] as const) {
  test(`a run whose attempts don't count (${error}) has been retrying since the first of them`, async () => {
    const node = new Node(8);
    const { machine } = node;
    const payload = { url: "https://example.com/hook" };
    machine.create("stuck", spec(at(NOON), { jobType, hasPayload: true }, { payload }), NOON);
    machine.fire("stuck", 0);
    for (let attempts = 0; attempts < 3; attempts++) {
      machine.clockMs += MINUTE_MS;
      machine.start(machine.only("stuck"), node.session);
      machine.result(machine.only("stuck"), outcome, machine.clockMs + SECOND, error);
    }
    const counts = await (jobType === "http" ? node.restarted() : node).counts({ jobType });
    assert.partialDeepStrictEqual(counts, { retrying: 1, retryingSinceMs: NOON + MINUTE_MS, lastRetry: { error } });
  });
}

test("a caller who may not read runs gets the counts, but no error or job id", async () => {
  const node = new Node(5);
  node.run("ann", "failed", "no mailbox for Ann", {}, HOUR);
  for (const [at, grants] of [["cluster:read@*", "executions:read@bank"], ["viewer@shop"]].entries()) {
    node.machine.state.principals.put({ index: 1, kind: "token", name: `t${at}`, madeAtMs: 0, madeBy: "admin", number: at + 1, grants });
  }
  assert.partialDeepStrictEqual(await node.counts({}, 1), { retrying: 1, lastRetry: undefined });
  assert.equal((await node.counts({}, 2))?.lastRetry?.jobId, "ann");
});

test("dead letters are grouped by type and masked error without a scan, and as a scan would", async () => {
  const node = new Node(5);
  const { machine } = node;
  await node.failures(true);
  for (let at = 10; at < 60; at++) {
    machine.clockMs += SECOND;
    const part = { queue: `q${at % 2}`, jobType: at < 55 ? "noop" : "http" };
    node.run(`job-${at}`, "failed", at % 10 === 0 ? `no row ${at}` : `CRM rejected ${"abcdefghij"[at % 10]}@example.com: 422`, part);
  }
  const { failures } = await node.failures(true);
  assert.equal(node.pages, 0);
  const crm = "CRM rejected <email>: 422";
  assert.deepEqual(
    failures.map(({ count, kind }) => `${count} ${kind?.jobType}: ${kind?.pattern}`),
    [`40 noop: ${crm}`, "5 noop: no row <n>", `5 http: ${crm}`],
  );
  assert.equal((await node.failures(false)).failures.length, 10, "without the option, addresses still count");
  for (let at = 10; at < 58; at += 1) {
    if (at % 10 !== 9) node.setAside(`job-${at}`);
    for (const isByType of [true, false]) assert.deepEqual(await node.failures(isByType), await node.failures(isByType, { prefix: "job" }));
  }
  const answer = await node.queries.answer({ kind: "dead_letters", filter: { jobType: "http", errorPattern: crm }, limit: 1 });
  const expiresAtMs = Date.UTC(2026, 11, 22);
  assert.partialDeepStrictEqual(answer, { page: { items: [{ jobId: "job-58", queue: "q0", expiresAtMs }] } });
});

/** Copies one job's dead letter to many ids, which is much faster than failing as many jobs. */
function withLetters(count: number, errorOf: (at: number) => string): Node {
  const node = new Node(5);
  node.run("a", "failed", errorOf(0));
  const letter = findDeadLetter(node.machine.state, "a");
  assert.ok(letter !== undefined);
  for (let at = 1; at < count; at++) putDeadLetter(node.machine.state, `b${100_000 + at}`, { ...letter, error: errorOf(at) }, true);
  return node;
}

test("dead letters that change while they are first counted are counted once, and the count stops with its caller", async () => {
  const node = withLetters(limits.pageMax + 100, () => "down");
  const caller = { hasLeft: false };
  node.meanwhile = () => {
    for (const id of ["0", "b100500x", "b101050x", "c"]) node.run(`${id}${node.pages}`, "failed", "down");
    if (node.pages === 1) node.setAside("a");
    caller.hasLeft = true;
  };
  await assert.rejects(node.failures(true, {}, caller), /the caller has left/);
  assert.equal(node.pages, 1);
  assert.equal((await node.counts())?.failed, limits.pageMax + 100 + 7);
  assert.equal(node.machine.state.deadLetters, limits.pageMax + 100 + 7);
  await assert.rejects(node.failures(true, { error: "down" }, caller), /the caller has left/);
  assert.equal(node.pages, 3);
});

test("the largest group is found even if there are more kinds of errors than are kept", async () => {
  const name = (at: number): string => [...String(at)].map((digit) => "ghijklmnop"[Number(digit)]).join("");
  const node = withLetters(limits.errorKindsMax + 1, (at) => `no user ${name(at)}`);
  await node.counts();
  for (const id of ["a1", "a2"]) node.run(id, "failed", "down");
  assert.partialDeepStrictEqual(await node.failures(true), { matching: limits.errorKindsMax + 3, failures: [{ error: "down", count: 2 }] });
});

test("a large table that hasn't changed takes one pass", async (t) => {
  const jobsMax = 1_100_000;
  const { state } = new Machine({ jobsMax, liveMax: 100 });
  state.jobs.rows.touch(jobsMax);
  const slices = new Slices(realSystem);
  const tables = new TableCounts(state, slices, { wallMs: () => NOON });
  const { mock: passes } = t.mock.method(slices, "run");
  await tables.catchUp();
  assert.equal(passes.callCount(), 2, "rows may have changed during the first count");
  await tables.catchUp();
  assert.equal(passes.callCount(), 3);
});

test("jobs from state version 1 that share a class are counted in their own namespaces", () => {
  const machine = new Machine();
  for (const jobId of ["known", "unknown", "unknown-too"]) machine.create(jobId, spec(at(NOON + HOUR)), NOON + HOUR);
  const { state } = new Node(5, machine).machine;
  state.firstSpaces.upTo = 1;
  const tallies = new TableCounts(state, new Slices(realSystem), { wallMs: () => NOON }).tallies();
  const counts = Object.fromEntries(tallies.map(({ place, jobs }) => [place.namespace, jobs]));
  assert.deepEqual(counts, { default: 1, [state.spaceOf(2).name]: 2 });
});

test("a run whose sleep is over counts as queued, from state version 8", async () => {
  for (const [version, woken] of [
    [7, { sleeping: 1, queued: 0 }],
    [8, { sleeping: 0, queued: 1, waitingSinceMs: NOON + HOUR }],
  ] as const) {
    const node = new Node(version);
    const { machine } = node;
    node.run("order");
    machine.result(machine.only("order"), "snoozed", 0, JSON.stringify({ name: "nap", forMs: HOUR }));
    assert.partialDeepStrictEqual(await node.counts(), { sleeping: 1, queued: 0 });
    machine.clockMs += HOUR;
    assert.partialDeepStrictEqual(await node.counts(), woken);
  }
});
