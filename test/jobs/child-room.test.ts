// Workflows that have filled a table must still get their children, at every depth, or none of them could ever finish (H41e).

import assert from "node:assert/strict";
import { test } from "node:test";
import { executionId } from "../../src/base/token.ts";
import { hasRunRoomIn } from "../../src/jobs/run-room.ts";
import { amounts } from "./copyplay.ts";
import { at, Machine, NOON, spec } from "./machine.ts";

const LIVE_MAX = 32;
const workflow = spec(at(NOON), { jobType: "order" });

class Workflows extends Machine {
  readonly parents: number[] = [];
  private readonly session: number;

  constructor(jobsMax: number, count: number, version: number) {
    super({ jobsMax, liveMax: LIVE_MAX });
    this.state.version = version;
    const offer = { types: ["order", "order~workflow"], namespaces: [], version: "test", steps: true, ...amounts };
    const who = { node: "w", connection: 1, birth: 1, replaces: 0, turn: 1, newest: 0 };
    this.entry([{ kind: "attach", ...who, slots: 1_000, lostAfterMs: 15_000, tags: [], offer, held: [] }]);
    this.session = this.state.nodes.find("w")?.session ?? assert.fail();
    for (let number = 0; number < count; number++) {
      this.create(`order-${number}`, workflow, NOON);
      this.fire(`order-${number}`, 0, this.session);
      const slot = this.only(`order-${number}`);
      this.write(slot, {});
      if (this.stateOf(slot) === "running") this.parents.push(slot);
    }
  }

  /** Has each run call a child, and starts and returns those that found room. */
  call(slots: readonly number[], name = "child"): number[] {
    const { live, idSpace } = this.state;
    return slots.flatMap((slot) => {
      const before = live.pool.count;
      this.write(slot, { seen: 0, step: { kind: "call", name, value: "", durationMs: 0, child: { spec: workflow } } });
      if (live.pool.count === before) return [];
      const child = this.only(`${executionId(idSpace, live.sequence[slot] as number)}:${name}`);
      this.start(child, this.session);
      return child;
    });
  }

  private write(slot: number, write: object): void {
    const { sequence, token } = this.state.live;
    const writes = [{ sequence: sequence[slot] as number, token: token[slot] as number, ...write }];
    this.one({ kind: "storeSteps", key: undefined, session: 0, writes });
  }
}

const cases = [
  { table: "runs", jobsMax: 1_000, count: 3 * LIVE_MAX, released: [0, 0, 0] },
  { table: "jobs", jobsMax: LIVE_MAX, count: LIVE_MAX, released: [LIVE_MAX, 0, 0] },
];

for (const { table, jobsMax, count, released } of cases) {
  test(`H41e: workflows that fill the table of ${table} get descendants at each level, from state version 7 on`, () => {
    const levels = (version: number): number[] => {
      const play = new Workflows(jobsMax, count, version);
      let slots = play.parents;
      return released.map(() => (slots = play.call(slots)).length);
    };
    assert.deepEqual(levels(6), released);
    assert.deepEqual(levels(7), [LIVE_MAX - 2, 1, 1]);
  });
}

test("only a first child takes from the reserve of runs, and children leave some of it to other namespaces", () => {
  const play = new Workflows(1_000, 3 * LIVE_MAX, 7);
  const first = play.parents.slice(0, 1);
  assert.deepEqual([play.call(first).length, play.call(first, "second").length], [1, 0]);
  play.call(play.parents.slice(1));
  assert.ok(hasRunRoomIn(play.state, undefined));
});
