// Tests how the state machine handles the commands of `pawl apply` (H25), and who may send them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { specText } from "../../src/definition/stored.ts";
import { itemState } from "../../src/jobs/managed/apply.ts";
import type { ApplyStep } from "../../src/jobs/managed/types.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import { findSet, setCount } from "../../src/jobs/managed/table.ts";
import type { StepChange } from "../../src/jobs/views.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, hourly, Machine, NOON, SECOND, spec } from "./machine.ts";
import { batchOf } from "./upsertplay.ts";

const DAY_MS = 86_400_000;

class Cluster {
  machine = new Machine();

  constructor() {
    this.machine.entry([{ kind: "raiseVersion", to: 3 }]);
  }

  reply(change: Plannable, number = 0): Reply {
    const { state, clockMs } = this.machine;
    const request = { ...change, by: { number, principal: `p${number}` } };
    const judged = judge(state, request, () => false) ?? assert.fail();
    const { command } = planChange(state, new ScheduleBook(state), request, undefined, clockMs);
    return this.machine.one({ kind: "as", ...judged, command });
  }

  /** Submits a change. Returns "done", or the error code if it is refused. */
  ask(change: Plannable, number = 0): string {
    try {
      const reply = this.reply(change, number);
      return reply.kind === "refused" ? reply.code : reply.kind;
    } catch (error) {
      if (error instanceof PawlError) return error.code;
      throw error;
    }
  }

  version(set = "shop"): number {
    return findSet(this.machine.state, set)?.version ?? 0;
  }

  begin(set = "shop"): number {
    assert.equal(this.ask({ kind: "manage_begin", begin: { set, plannedOn: this.version(set) } }), "done");
    return this.machine.state.appliedIndex;
  }

  standing(id: string): ReturnType<typeof itemState> {
    return itemState(this.machine.state, { kind: "job", id });
  }

  step(apply: number, id: string, change: StepChange | undefined, part: Partial<ApplyStep> = {}): Plannable {
    const from = this.standing(id).fingerprint;
    const step = { set: "shop", apply, kind: "job", id, from, namespace: "default", adopts: false, row: "write", text: "{}" } as const;
    return { kind: "manage_step", step: { ...step, source: "", ...part }, change };
  }

  create(apply: number, id: string, of: JobSpec = spec(hourly)): string {
    return this.ask(this.step(apply, id, { kind: "create", jobId: id, spec: of }, { text: specText(of), namespace: of.namespace }));
  }

  token(grant: string): number {
    const name = `t${this.machine.state.principals.last}`;
    assert.equal(this.ask({ kind: "principal", name, number: 0, from: 0, value: { kind: "token", name, grants: [grant] } }), "done");
    return this.machine.state.principals.last;
  }
}

const describe = (jobId: string, description: string): StepChange => ({ kind: "update", jobId, patch: { description } });

test("H25a: an apply begins only on the version that it was planned on, which every step moves", () => {
  const cluster = new Cluster();
  const first = cluster.begin();
  assert.equal(cluster.ask({ kind: "manage_begin", begin: { set: "shop", plannedOn: 0 } }), "superseded");
  const plannedOn = cluster.version();
  assert.equal(cluster.create(first, "a"), "done");
  assert.equal(cluster.ask({ kind: "manage_begin", begin: { set: "shop", plannedOn } }), "superseded");
  assert.ok(cluster.begin() > first);
  assert.equal(setCount(cluster.machine.state), 1);
});

test("H25b: the steps of an apply are refused once a newer one has begun, also after a restart", () => {
  const cluster = new Cluster();
  const [older, newer] = [cluster.begin(), cluster.begin()];
  cluster.machine = cluster.machine.restarted();
  assert.deepEqual([cluster.create(older, "a"), cluster.standing("a").text], ["superseded", undefined]);
  assert.deepEqual([cluster.create(newer, "a"), cluster.standing("a").isManaged], ["done", true]);
});

test("H25c: a step doesn't overwrite a manual change made after its plan, and that change reports who manages the job", () => {
  const cluster = new Cluster();
  const apply = cluster.begin();
  cluster.create(apply, "a");
  const planned = cluster.step(apply, "a", describe("a", "from the file"));
  assert.partialDeepStrictEqual(cluster.reply(describe("a", "by hand")), { status: "updated", managedBy: "shop" });
  assert.equal(cluster.ask(planned), "conflict");
  assert.match(cluster.standing("a").text ?? "", /by hand/);
});

test("H25e: a step touches nothing that others made or manage, and a refused one leaves no row", () => {
  const cluster = new Cluster();
  const [apply, other] = [cluster.begin(), cluster.begin("other")];
  cluster.create(apply, "a");
  assert.equal(cluster.ask(cluster.step(other, "a", describe("a", "x"), { set: "other", adopts: true })), "exists");
  cluster.ask({ kind: "cancel", jobId: "a", running: "leave" });
  cluster.ask({ kind: "create", jobId: "a", spec: spec(hourly) });
  assert.equal("managedBy" in cluster.reply(describe("a", "mine")), false);
  assert.equal(cluster.ask(cluster.step(apply, "a", { kind: "cancel", jobId: "a", running: "leave" }, { row: "drop" })), "exists");
  assert.equal(cluster.ask(cluster.step(apply, "a", undefined, { row: "drop" })), "done");
  assert.equal(cluster.create(apply, "b", spec({ kind: "after", upstreams: [{ jobId: "none", on: "success" }] })), "unprocessable");
  assert.deepEqual([cluster.machine.cold.under("managed/"), cluster.machine.cold.under("in/")], [[], []]);
  assert.deepEqual([findSet(cluster.machine.state, "shop")?.counts, cluster.machine.job("a") > 0], [[], true]);
});

test("H25d: a one-shot that has run still counts after it was deleted or has aged out; one that hasn't run doesn't", () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  const apply = cluster.begin();
  const session = machine.up("node");
  for (const id of ["ran", "tidied"]) cluster.create(apply, id, spec(at(NOON + SECOND)));
  cluster.create(apply, "deleted", spec(at(NOON + DAY_MS)));
  machine.clockMs += SECOND;
  for (const id of ["ran", "tidied"]) {
    machine.fire(id, 0, session);
    machine.result(machine.only(id), "completed");
  }
  for (const jobId of ["tidied", "deleted"]) assert.equal(cluster.ask({ kind: "cancel", jobId, running: "leave" }), "done");
  const ids = ["ran", "tidied", "deleted"];
  const ended = (): unknown[] => ids.map((id) => cluster.standing(id).job?.hasEnded);
  assert.deepEqual(ended(), [true, true, undefined]);
  const beforeDay = Math.floor(NOON / DAY_MS) + 2;
  const keys = ids.map((id) => `ended/${id}`);
  machine.entry([
    { kind: "archive", most: 9 },
    { kind: "dropHistory", beforeDay },
    { kind: "forget", keys },
  ]);
  assert.deepEqual(machine.cold.under("ended/"), []);
  assert.deepEqual(ended(), [true, true, undefined]);
});

test("a name belongs to those who may change all of its jobs, and a step needs the rights of its change", () => {
  const cluster = new Cluster();
  const [ours, theirs, viewer] = [cluster.token("submitter@a"), cluster.token("admin@b"), cluster.token("viewer@*")];
  const begin = (): Plannable => ({ kind: "manage_begin", begin: { set: "shop", plannedOn: cluster.version() } });
  assert.equal(cluster.ask(begin(), viewer), "forbidden");
  const apply = cluster.begin();
  const create = (id: string, namespace: string, jobType = "noop"): Plannable =>
    cluster.step(apply, id, { kind: "create", jobId: id, spec: spec(hourly, { jobType }, { namespace }) }, { namespace });
  assert.deepEqual([cluster.ask(create("x", "a", "shell"), ours), cluster.ask(create("x", "a"), ours)], ["forbidden", "done"]);
  assert.deepEqual([cluster.ask(create("y", "b"), theirs), cluster.ask(begin(), theirs)], ["forbidden", "forbidden"]);
  const adoptQueue = cluster.step(apply, "etl", undefined, { kind: "queue", namespace: "*", adopts: true });
  assert.deepEqual([cluster.ask(adoptQueue, ours), cluster.ask(begin(), ours)], ["forbidden", "done"]);
});

test("H28f: if_exists=replace can't take over a managed job", () => {
  const cluster = new Cluster();
  cluster.machine.entry([{ kind: "raiseVersion", to: 4 }]);
  cluster.create(cluster.begin(), "a");
  const before = cluster.standing("a");
  const reply = cluster.reply(batchOf({ ifExists: "replace" }, ["a", spec(at(NOON + DAY_MS))]));
  assert.match(JSON.stringify(reply), /"code":"exists","name":"managed_by_apply","values":\{"jobId":"a","manager":"shop"\}/);
  assert.deepEqual(cluster.standing("a"), before);
});
