// Tests which session is chosen for the next run, and how many comparisons the choice takes, with and without the planner.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import type { QueueRow } from "../../src/jobs/tables/groups.ts";
import type { NodeRow } from "../../src/jobs/tables/nodes.ts";
import { Flow, Line, QueueShare } from "../../src/planner/lines/line.ts";
import { Pools } from "../../src/planner/placement/pools.ts";
import { Reserved } from "../../src/planner/placement/reserved.ts";
import { at, NOON, plainClass, SECOND, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";

const flow = new Flow(new QueueShare({} as QueueRow), 0, false, false);

function line(tags: readonly string[], resources?: ClassSpec["resources"]): Line {
  const needs: ClassSpec = { ...plainClass, placement: { tags, mode: "all" }, ...(resources && { resources }) };
  return new Line(0, { spec: needs } as Line["shared"], needs, flow);
}

class Sessions {
  /** The number of times a session was checked against a job's placement requirements. */
  compared = 0;
  readonly reserved = new Reserved();
  readonly pools = new Pools(this.reserved);

  node(session: number, tags: readonly string[], slots: number): NodeRow {
    const compare = (): void => void this.compared++;
    const unused = { running: 0, cpuMilli: 0, memoryMib: 0, rules: { tellTypes: false, nameTags: false } };
    const row = { number: session, id: `n${session}`, incarnation: 1, session, slots, tags, ...unused };
    return Object.defineProperty({ ...row, offer: { cpuMilli: 1_000, memoryMib: 100 } } as NodeRow, "halt", { get: compare });
  }

  take(wanted: Line, count: number): number[] {
    return Array.from({ length: count }, () => this.pools.take(wanted));
  }
}

test("a placement is compared once per kind of session, whatever the number of sessions, runs or plans (O1)", () => {
  const sessions = new Sessions();
  const tagSets = [[], ["gpu"], ["gpu", "eu"]];
  const rows = Array.from({ length: 999 }, (_, i) => sessions.node(i + 1, tagSets[i % 3] as string[], 10));
  const lines = [line([]), line(["gpu"]), line(["absent"]), line(["absent"])];
  for (let plan = 0; plan < 5; plan++) {
    sessions.pools.begin([...rows]);
    for (const wanted of lines) sessions.take(wanted, 100);
  }
  assert.equal(sessions.compared, lines.length * tagSets.length);
  rows[0] = sessions.node(1_000, ["absent"], 10);
  sessions.pools.begin(rows);
  assert.deepEqual(sessions.take(lines[2] as Line, 2), [1_000, 1_000], "another session is another answer");
});

test("a node is matched again when it reports its job types", () => {
  const sessions = new Sessions();
  const node = sessions.node(1, [], 10);
  const special = line([]);
  Object.assign(special.needs, { jobType: "special" });
  const take = (): number => {
    sessions.pools.begin([node]);
    return sessions.pools.take(special);
  };
  assert.equal(take(), 1);
  Object.assign(node.rules, { tellTypes: true });
  assert.equal(take(), 0, "it has told of none");
  node.offer = { cpuMilli: 1_000, memoryMib: 100, types: ["special"] };
  assert.equal(take(), 1);
});

test("light runs of one plan go to a worker in groups, and other runs still take turns (O5)", () => {
  const sessions = new Sessions();
  const worker = { offer: { namespaces: [] } };
  const rows = [1, 2, 3].map((session) => Object.assign(sessions.node(session, [], 12), { worker }));
  const [light, heavy] = [line([]), line([])];
  Object.assign(heavy.needs, { jobType: "heavy" });
  sessions.pools.lightTypesOf = (session) => (session === 1 ? undefined : [light.needs.jobType]);
  sessions.pools.begin(rows);
  assert.equal([...sessions.take(light, 11), 0, ...sessions.take(heavy, 3)].join(""), "333333331220312");
  sessions.pools.begin(rows);
  assert.equal(sessions.take(light, 4).join(""), "3331", "a group ends with its plan, or when its worker is full");
  assert.deepEqual(
    sessions.pools.forNewJobs(1, () => true),
    { sessions: [1, 2, 3], light: new Map([[light.needs.jobType, 0b110]]) },
  );
});

test("new jobs are offered a few sessions of each kind in turn, and none that has become unusable since the last plan (H57c)", () => {
  const sessions = new Sessions();
  const rows = Array.from({ length: 13 }, (_, place) => sessions.node(place + 1, place === 12 ? ["gpu"] : [], 2));
  sessions.pools.begin(rows);
  const offers = [1, 2, 3].map(() => sessions.pools.forNewJobs(1, (session) => session !== 2).sessions);
  for (const offer of offers) assert.deepEqual([offer.length, offer.includes(13)], [5, true]);
  assert.deepEqual(new Set(offers.flat()), new Set(rows.map(({ session }) => session).filter((session) => session !== 2)));
});

test("matching sessions are used round robin until full, even when pools overlap (O2, O3)", () => {
  const sessions = new Sessions();
  const rows = [1, 2, 3, 4].map((session) => sessions.node(session, session > 2 ? ["gpu"] : [], 2));
  const [plain, gpu] = [line([]), line(["gpu"])];
  sessions.pools.begin(rows);
  const first = [...sessions.take(gpu, 1), ...sessions.take(plain, 2), ...sessions.take(gpu, 1)];
  assert.deepEqual([first[0], first[3]].sort(), [3, 4]);
  assert.equal(sessions.pools.free, 4);
  const rest = [...sessions.take(plain, 4), ...sessions.take(gpu, 1), ...sessions.take(plain, 1)];
  assert.deepEqual([...first, ...rest].sort(), [0, 0, 1, 1, 2, 2, 3, 3, 4, 4]);
  assert.equal(sessions.pools.free, 0);
  sessions.reserved.slot(3, -1);
  sessions.pools.begin(rows);
  assert.deepEqual([sessions.pools.free, ...sessions.take(gpu, 2)], [1, 3, 0]);
});

test("the next plan continues the round robin", () => {
  const sessions = new Sessions();
  const rows = [1, 2, 3].map((session) => sessions.node(session, [], 100));
  const plain = line([]);
  const taken = Array.from({ length: 9 }, () => {
    sessions.pools.begin(rows);
    return sessions.take(plain, 1)[0];
  });
  for (const session of [1, 2, 3]) assert.equal(taken.filter((each) => each === session).length, 3);
});

test("a run that doesn't fit a session goes to another, and a smaller run can still use the first", () => {
  const sessions = new Sessions();
  const rows = [sessions.node(1, [], 10), sessions.node(2, [], 10)];
  sessions.pools.begin(rows);
  const [large, small] = [line([], { cpuMilli: 800, memoryMib: 1 }), line([], { cpuMilli: 200, memoryMib: 1 })];
  assert.deepEqual(sessions.take(large, 3).sort(), [0, 1, 2]);
  assert.deepEqual(sessions.take(small, 3).sort(), [0, 1, 2]);
  assert.equal(sessions.take(line([]), 1).includes(0), false);
});

test("workers that leave when idle get only the overflow, fullest first, and are sorted only when needed (O4)", () => {
  const sessions = new Sessions();
  const leaving = (session: number, slots: number, running: number): NodeRow => {
    const row = sessions.node(session, [], slots);
    return Object.assign(row, { running, worker: { offer: { namespaces: [], leavesIdle: true } } });
  };
  const rows = [leaving(1, 4, 0), leaving(2, 10, 5), sessions.node(3, [], 2), leaving(4, 4, 3), leaving(5, 4, 0)];
  const [plain, large] = [line([]), line([], { cpuMilli: 900, memoryMib: 1 })];
  sessions.pools.begin(rows);
  assert.deepEqual(sessions.take(plain, 9), [3, 3, 4, 2, 2, 2, 2, 2, 1]);
  assert.deepEqual([...sessions.take(large, 3), ...sessions.take(plain, 3)], [1, 5, 0, 1, 1, 5], "who is too small is passed over");
  rows[0] = leaving(6, 4, 2);
  sessions.pools.begin(rows);
  assert.equal(sessions.take(plain, 1)[0], 6);

  const others = Array.from({ length: 100 }, (_, at) => sessions.node(at + 10, [], 10));
  let reads = 0;
  const watched = Object.defineProperty(leaving(200, 10, 0), "running", { get: () => (reads++, 0) });
  sessions.pools.begin([...others, watched]);
  const counted = reads;
  assert.ok(!sessions.take(plain, 1_000).includes(200));
  assert.equal(reads, counted, "who does not need them does not look at them");
  assert.deepEqual(sessions.take(plain, 1), [200]);
});

test("jobs without a matching node block no others, and start once one joins", () => {
  const leader = new Leader();
  const { machine } = leader;
  machine.up("plain", { slots: 5 });
  for (let i = 0; i < 5; i++) {
    machine.create(`gpu${i}`, spec(at(NOON), { placement: { tags: ["gpu"], mode: "any" } }), NOON);
    machine.create(`any${i}`, spec(at(NOON + 1)), NOON + 1);
  }
  leader.pass(SECOND);
  leader.settle();
  assert.equal(machine.running("plain"), 5);
  machine.up("gpu", { slots: 5, tags: ["gpu"] });
  leader.settle();
  assert.equal(machine.running("gpu"), 5);
});
