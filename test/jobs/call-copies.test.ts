// The copies of a call in the replicated state (H56).

import assert from "node:assert/strict";
import { test } from "node:test";
import { actorOf } from "../../src/api/requester.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { Command } from "../../src/jobs/command.ts";
import type { Change } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, HOUR, Machine, NOON, spec } from "./machine.ts";

const enqueue: Plannable = { kind: "create", jobId: "j", spec: spec(at(NOON + HOUR)) };
const cancel: Plannable = { kind: "cancel", jobId: "j", running: "leave" };

function copyOf<Asked extends Change>(change: Asked, id: string, copy: number, principal = "admin"): Asked {
  return { ...change, by: actorOf({ principal, route: "r", call: { id, copy } }, "n1") };
}

class Cluster extends Machine {
  constructor() {
    super();
    this.entry([{ kind: "raiseVersion", to: 7 }]);
  }

  get hasJob(): boolean {
    return findJob(this.state, "j") !== 0;
  }

  planned(change: Plannable): Command {
    const judged = judge(this.state, change, () => false);
    const { command } = planChange(this.state, new ScheduleBook(this.state), change, undefined, NOON);
    return judged === undefined ? command : { kind: "as", ...judged, command };
  }

  send(change: Plannable, id: string, copy: number): string {
    if (copy > 0) this.one(this.planned(copyOf({ kind: "supersede" }, id, copy)));
    return this.one(this.planned(copyOf(change, id, copy))).kind;
  }
}

test("H56a: enqueue, cancel, and then the enqueue's first copy leaves no job", () => {
  const cluster = new Cluster();
  const first = cluster.planned(copyOf(enqueue, "a", 0));
  assert.deepEqual([cluster.send(enqueue, "a", 1), cluster.send(cancel, "b", 0), cluster.one(first).kind], ["done", "done", "refused"]);
  assert.equal(cluster.hasJob, false);
});

test("H56b: a refused cancel, enqueue, and then the cancel's first copy leaves the job", () => {
  const cluster = new Cluster();
  assert.deepEqual([cluster.send(cancel, "a", 1), cluster.send(enqueue, "b", 0)], ["refused", "done"]);
  assert.throws(() => cluster.send(cancel, "a", 0), { code: "unavailable" });
  assert.equal(cluster.hasJob, true);
});

test("H56c: a copy that arrives late doesn't revive those between it and the newest", () => {
  const cluster = new Cluster();
  cluster.send(cancel, "a", 3);
  assert.throws(() => cluster.send(enqueue, "a", 1), { code: "unavailable" });
  assert.throws(() => cluster.send(enqueue, "a", 2), { code: "unavailable" });
  assert.equal(cluster.state.keysInGeneration, 1);
});

test("a call that is never copied stores nothing, and nobody can stop another's call", () => {
  const cluster = new Cluster();
  cluster.send(enqueue, "a", 0);
  assert.equal(cluster.state.keysInGeneration, 0);
  cluster.one(cluster.planned(copyOf({ kind: "supersede" }, "b", 1, "eve")));
  assert.equal(cluster.send(cancel, "b", 0), "done");
});

test("copies count as keys: a full hour records none, and they expire", () => {
  const cluster = new Cluster();
  cluster.send(cancel, "a", 1);
  cluster.state.keysInGeneration = limits.keysPerGenerationMax;
  assert.equal(cluster.one(cluster.planned(copyOf({ kind: "supersede" }, "b", 1))).kind, "refused");
  cluster.entry([{ kind: "tell" }], limits.keyGenerations * HOUR);
  assert.equal(cluster.send(enqueue, "a", 0), "done");
});
