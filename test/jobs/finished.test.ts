// Tests that a finished one-off job looks the same to callers before and after it is archived. The tests compare against a second replica,
// which archives each job as soon as the job ends. To force that behavior, they give the second replica results that have no job ids.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Queries } from "../../src/cluster/answers/queries.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import { ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import type { Capacity } from "../../src/jobs/state.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import type { JobFilter, JobView } from "../../src/jobs/views.ts";
import { mayHaveEvents } from "../../src/jobs/schedules/events.ts";
import { limits } from "../../src/limits.ts";
import { queriesOf } from "../cluster/answering.ts";
import fc from "../support/fc.ts";
import { at, fieldsOf, Machine, NOON, SECOND, spec } from "./machine.ts";

const once = spec(at(NOON));

function newMachine(capacity?: Capacity, version = 3): Machine {
  const machine = new Machine(capacity);
  machine.entry([{ kind: "raiseVersion", to: version }]);
  machine.up("n");
  return machine;
}

function batchOf(jobIds: readonly string[]): Command {
  const writer = new BulkWriter();
  for (const jobId of jobIds) writer.add(jobId, once);
  const batch = writer.take();
  const bulk = new Bulk(batch);
  for (let i = 0; i < jobIds.length; i++) bulk.setDueMs(i, NOON);
  return { kind: "createMany", key: undefined, batch };
}

/** Runs a job that is due. If `name` is given, it is sent as the job id in the result. */
function run(machine: Machine, jobId: string, name: string | undefined): void {
  machine.fire(jobId, 0, 1);
  const { live } = machine.state;
  const slot = machine.only(jobId);
  const [sequence = 0, token = 0] = [live.sequence[slot], live.token[slot]];
  const results = new ResultWriter();
  machine.clockMs += SECOND;
  if (name === undefined) results.add(sequence, token, resultOutcome.completed, NOON, machine.clockMs, 0, "");
  else results.addNamed(sequence, token, NOON, machine.clockMs, name);
  machine.entry([{ kind: "results", items: results.take() }]);
}

async function listJobs(queries: Queries, filter: JobFilter, limit: number, between?: () => void): Promise<JobView[]> {
  const jobs: JobView[] = [];
  let cursor: string | undefined;
  do {
    const answer = await queries.answer({ kind: "jobs", filter, limit, cursor });
    assert.ok(answer.kind === "jobs" && answer.page.items.length <= limit);
    jobs.push(...answer.page.items);
    cursor = answer.page.cursor;
    between?.();
  } while (cursor !== undefined);
  return jobs.toSorted((one, other) => one.jobId.localeCompare(other.jobId));
}

const idsOf = (count: number, from = 0): string[] => Array.from({ length: count }, (_, i) => `j\u00f6b.${from + i}`);
const IDS = 60;
const kinds = ["create", "batch", "run", "run", "run", "cancel", "follow", "archive", "restart"] as const;
type Step = { readonly kind: (typeof kinds)[number]; readonly from: number; readonly count: number };

/** Applies one step and returns the reply that a caller would see. */
function applyStep(machine: Machine, { kind, from, count }: Step, isNamed: boolean): unknown {
  const [jobId = ""] = idsOf(1, from);
  if (kind === "create") return machine.create(jobId, once, NOON);
  if (kind === "batch") return machine.one(batchOf(idsOf(count, from)));
  if (kind === "archive") return machine.entry([{ kind, most: count }]);
  if (kind === "cancel") return machine.one({ kind, key: undefined, ref: machine.ref(jobId), jobId, cancelRunning: false });
  if (kind === "follow") {
    const after = fieldsOf(spec({ kind: "after", upstreams: [{ jobId, on: "success" }] }));
    return machine.one({ kind: "create", key: undefined, jobId: `after-${from}`, nextDueMs: 0, ...after });
  }
  const due = idsOf(count, from).filter((each) => machine.state.jobs.dueAtMs[machine.job(each)] === NOON);
  for (const each of due) run(machine, each, isNamed ? each : undefined);
  return due;
}

const filters: JobFilter[] = [{}, { status: "completed" }, { status: "cancelled" }, { prefix: "j\u00f6b.1" }, { lastStatus: "completed" }];

async function visibleState(machine: Machine): Promise<unknown> {
  const { state } = machine;
  const queries = queriesOf(machine);
  const executions = await queries.answer({ kind: "executions", filter: {}, limit: 1_000 });
  const events = await queries.answer({ kind: "events", after: { index: 0, at: 0 }, limit: 10_000 });
  return {
    lists: await Promise.all(filters.map((filter) => listJobs(queries, filter, 7))),
    ended: idsOf(2 * IDS).map((jobId) => findEnded(state, jobId)),
    counts: [state.jobs.pool.count, state.groups.space("default").jobs, state.classes.size],
    executions,
    events,
  };
}

test("H2e: callers see the same no matter when finished jobs are archived, even in a full table or after restarts", async () => {
  const step = fc.record({ kind: fc.constantFrom(...kinds), from: fc.nat(IDS), count: fc.integer({ min: 1, max: 40 }) });
  let finished = 0;
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
      const capacity = { jobsMax: 48, liveMax: 10 };
      let [machine, model] = [newMachine(capacity), newMachine(capacity)];
      const steady = newMachine({ ...capacity, jobRoom: 100 });
      for (const each of [{ kind: "batch", from: 0, count: 40 } as const, ...steps]) {
        if (each.kind === "restart") [machine, model] = [restarted(machine), restarted(model)];
        else {
          assert.deepEqual(applyStep(machine, each, true), applyStep(model, each, false));
          applyStep(steady, each, true);
        }
      }
      finished += machine.state.jobs.pool.parkedCount;
      assert.deepEqual(machine.state.hash(), steady.state.hash(), "neither a restart nor more room changes the state");
      assert.deepEqual(await visibleState(machine), await visibleState(model));
      for (const each of [machine, model]) each.entry([{ kind: "archive", most: capacity.jobsMax }]);
      assert.deepEqual(await visibleState(machine), await visibleState(model));
    }),
    { numRuns: 60, examples: [[[{ kind: "run", from: 0, count: 40 }]]] },
  );
  assert.ok(finished > 0);
});

function restarted(machine: Machine): Machine {
  const other = machine.restarted();
  other.history.push(...machine.history);
  return other;
}

test("H16.15: a completed job is listed once, even if it is archived between pages", async () => {
  for (const [limit, most] of [
    [1, 1],
    [2, 5],
    [3, 1],
    [5, 2],
    [20, 20],
    [30, 0],
  ] as const) {
    const machine = newMachine();
    const jobIds = idsOf(20);
    machine.one(batchOf(jobIds));
    for (const [i, jobId] of jobIds.toReversed().entries()) run(machine, jobId, i % 5 === 0 ? undefined : jobId);
    const jobs = await listJobs(queriesOf(machine), {}, limit, () => void machine.entry([{ kind: "archive", most }]));
    assert.deepEqual(jobs.map(({ jobId }) => jobId).toSorted(), jobIds.toSorted(), `pages of ${limit}`);
  }
});

test("a job finishes without a cold row being read or written", (context) => {
  const machine = newMachine();
  machine.one(batchOf(idsOf(3)));
  const [jobId = ""] = idsOf(1);
  machine.fire(jobId, 0, 1);
  const results = new ResultWriter();
  results.addNamed(machine.state.lastSequence, machine.state.tokenCounter, NOON, NOON, jobId);
  const spies = (["get", "put", "add", "del"] as const).map((method) => context.mock.method(machine.cold, method));
  machine.entry([{ kind: "results", items: results.take() }]);
  assert.deepEqual(
    spies.map((spy) => spy.mock.callCount()),
    [0, 0, 0, 0],
  );
  assert.equal(machine.history.at(-1)?.jobId, jobId);
});

test("a job is archived as it ends when the name is another job's, the state is older, or it is 50 days late", () => {
  for (const [name, version, lateMs] of [
    ["other", 3, 0],
    ["job", 2, 0],
    ["job", 3, 2 ** 32],
  ] as const) {
    const machine = newMachine(undefined, version);
    machine.create("job", once, NOON);
    machine.clockMs += lateMs;
    run(machine, "job", name);
    const seen = [machine.state.jobs.pool.parkedCount, machine.history.at(-1)?.jobId, findEnded(machine.state, "job")?.endedAtMs];
    assert.deepEqual(seen, [0, "job", machine.clockMs]);
  }
});

test("H2c: finished jobs make room at the cluster's limit, however much room a node has", () => {
  const machine = newMachine({ jobsMax: 48, liveMax: 10, jobRoom: 100 });
  machine.entry([batchOf(idsOf(40))]);
  for (const jobId of idsOf(40)) run(machine, jobId, jobId);
  machine.entry([batchOf(idsOf(20, 40))]);
  assert.equal(machine.state.jobs.pool.parkedCount, 28);
});

test("a query can still ask about a row whose job has finished meanwhile, although its schedule's column is reused", () => {
  const machine = newMachine();
  machine.create("job", once, NOON);
  const [{ state }, job] = [machine, machine.job("job")];
  machine.clockMs += 250;
  run(machine, "job", "job");
  assert.deepEqual([state.jobs.pool.isParked(job), mayHaveEvents(state, job)], [true, false]);
});

test("H16.11: events name a job that has just ended, however many older ones wait to be archived", async () => {
  const backlog = limits.departedMax + 16;
  const machine = newMachine({ jobsMax: backlog + 1, liveMax: 10 });
  const { jobs } = machine.state;
  machine.create("fresh", once, NOON);
  for (let i = 0; i < backlog; i++) jobs.pool.park(jobs.pool.take());
  run(machine, "fresh", "fresh");
  machine.entry([{ kind: "archive", most: 1 }]);
  const answer = await queriesOf(machine).answer({ kind: "events", after: { index: 0, at: 0 }, limit: 100 });
  assert.equal(answer.kind === "events" && answer.events.at(-1)?.jobId, "fresh");
});

function withLargeFinished(version: number): Machine {
  const machine = newMachine({ jobsMax: 100, liveMax: 10 }, version);
  const large = spec(at(NOON), {}, { payload: "x".repeat(limits.archiveMaxBytes / 64) });
  for (const jobId of idsOf(100)) {
    machine.create(jobId, large, NOON);
    run(machine, jobId, jobId);
  }
  return machine;
}

test("H49g: from state version 6, an entry archives a limited number of bytes", () => {
  const left = [5, 6].map(withLargeFinished).map((machine) => {
    machine.entry([{ kind: "archive", most: 100 }]);
    return machine.state.jobs.pool.parkedCount;
  });
  assert.deepEqual(left, [0, 36]);
});

test("H2c: finished jobs make room for new ones, however large they are", () => {
  const machine = withLargeFinished(6);
  machine.entry([batchOf(idsOf(96, 100))]);
  const { count, parkedCount } = machine.state.jobs.pool;
  assert.deepEqual([count, parkedCount], [96, 4]);
});
