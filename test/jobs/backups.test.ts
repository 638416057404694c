// The backup job in the state machine: who may change it, who runs it, what its status says, and what a restore does to it (H32).

import assert from "node:assert/strict";
import { test } from "node:test";
import { backupJobSpec } from "../../src/api/backups/routes.ts";
import { executionId } from "../../src/base/token.ts";
import { BACKUP_JOB as jobId, BACKUP_SECRET, BACKUP_TYPE, SYSTEM_NAMESPACE } from "../../src/definition/backup-job.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { backupStatus } from "../../src/planner/backup-status.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { HOUR, NOON, daily, spec } from "./machine.ts";
import { Pool } from "./pool.ts";

const sixHours = backupJobSpec({ kind: "every", everyMs: 6 * HOUR, anchorMs: 0 }, { to: "/backups", keep: 2 });
const create = { kind: "create", jobId, spec: sixHours } as const;
const update = { kind: "update", jobId, patch: { payload: { to: "/other", keep: 9 } } } as const;
const secret = { kind: "secret", namespace: SYSTEM_NAMESPACE, name: BACKUP_SECRET, sealed: "1.key.text" } as const;

class Scheduled extends Pool {
  readonly member = this.up("web1");

  constructor() {
    super();
    this.change(create);
  }

  change(change: Plannable): void {
    assert.equal(this.one(planChange(this.state, new ScheduleBook(this.state), change, undefined, this.clockMs).command).kind, "done");
  }

  begin(session = this.member): number {
    this.change({ kind: "trigger", jobId });
    this.start(this.only(jobId), session);
    return this.only(jobId);
  }

  status(atMs = this.clockMs): string | undefined {
    return backupStatus(this.state, atMs)?.state;
  }

  /** Returns a function that authorizes changes for a new token. */
  as(...grants: string[]): (change: Plannable) => unknown {
    const name = `token-${this.state.principals.last}`;
    this.one({ kind: "principal", key: undefined, number: 0, from: 0, by: "admin", text: JSON.stringify({ kind: "token", name, grants }) });
    const by = { number: this.state.principals.last, principal: name };
    return (change) => judge(this.state, { ...change, by }, () => false);
  }

  restore(reason: "restore" | "forced"): void {
    this.entry([{ kind: "restored", reason, clusterId: "another", atMs: this.clockMs, catchUp: true, tokenFloor: 1_000 }]);
  }
}

test("H32a: every change to the backup job or its credentials needs cluster:admin, and nothing else", () => {
  const m = new Scheduled();
  m.state.idSpace = "abcdefgh";
  const run = executionId(m.state.idSpace, m.state.live.sequence[m.begin()] as number);
  const [operator, admin] = [m.as("operator@*", "access:admin@*", "shell:write@*"), m.as("cluster:admin@*", "viewer@*")];
  const changes: Plannable[] = [
    create,
    update,
    secret,
    { ...create, kind: "replace" },
    { ...secret, sealed: undefined },
    { kind: "cancel", jobId, running: "leave" },
    { kind: "put_aside", jobId, reason: "" },
    { kind: "cancel_execution", executionId: run },
    ...(["pause", "resume", "trigger", "skip", "redrive"] as const).map((kind) => ({ kind, jobId }) as Plannable),
  ];
  for (const change of changes) {
    assert.throws(() => operator(change), /lacks cluster:admin/, change.kind);
    assert.ok(admin(change));
  }
  const follower = spec({ kind: "after", upstreams: [{ jobId, on: "success" }] });
  assert.throws(() => operator({ kind: "create", jobId: "next", spec: follower }), /lacks cluster:admin/);
});

test("H32b: no other job can have the backup type, and no worker runs the backup job", () => {
  const m = new Scheduled();
  const admin = m.as("admin@*");
  m.change({ kind: "create", jobId: "plain", spec: spec(daily) });
  assert.throws(() => admin({ kind: "create", jobId: "mine", spec: spec(daily, { jobType: BACKUP_TYPE }) }), /reserved/);
  assert.throws(() => admin({ kind: "update", jobId: "plain", patch: { class: { jobType: BACKUP_TYPE } } }), /reserved/);
  assert.throws(() => admin({ kind: "update", jobId, patch: { class: { jobType: "http" } } }), /reserved/);
  const slot = m.begin(m.attach("worker", { types: [BACKUP_TYPE] }));
  assert.equal(m.stateOf(slot), "queued");
  m.start(slot, m.member);
  assert.equal(m.stateOf(slot), "running");
});

test("H32c: a failure shows until the next backup, even if it is set aside or a later run is cancelled", () => {
  const m = new Scheduled();
  assert.equal(m.status(), "pending");
  m.result(m.begin(), "completed");
  const slot = m.begin();
  m.result(slot, "failed", NOON, "a hiccup");
  assert.equal(m.status(), "ok", "a schedule that has worked gets its retries");
  m.start(slot, m.member);
  m.result(slot, "failed", 0, "the disk is full");
  m.change({ kind: "put_aside", jobId, reason: "known" });
  m.result(m.begin(), "cancelled");
  const { state, error } = backupStatus(m.restarted().state, NOON) ?? {};
  assert.deepEqual([state, error], ["failed", "the disk is full"]);
  m.result(m.begin(), "completed");
  assert.equal(m.status(), "ok");
  m.change(update);
  assert.equal(m.status(), "pending", "the new address has no backup yet");
  m.result(m.begin(), "failed", NOON + HOUR, "no such folder");
  assert.equal(m.status(), "failed", "a changed schedule fails with its first attempt");
});

test("H32c: a backup is overdue an hour after the first time that it was due, whatever held it up", () => {
  const m = new Scheduled();
  assert.deepEqual([m.status(NOON + 7 * HOUR), m.status(NOON + 7 * HOUR + 1)], ["pending", "overdue"]);
  m.clockMs += 6 * HOUR;
  m.fire(jobId, NOON + 12 * HOUR, m.member);
  m.result(m.only(jobId), "completed");
  assert.deepEqual([m.status(NOON + 13 * HOUR), m.status(NOON + 13 * HOUR + 1)], ["ok", "overdue"]);
  m.change({ kind: "pause", jobId });
  assert.equal(m.status(), "paused");
  m.clockMs += 24 * HOUR;
  m.change({ kind: "resume", jobId });
  assert.equal(m.status(), "overdue");
});

test("H32c: deleting the job deletes its credentials, and its last run doesn't count for the next schedule", () => {
  const m = new Scheduled();
  m.change(secret);
  m.result(m.begin(), "completed");
  const slot = m.begin();
  m.change({ kind: "cancel", jobId, running: "leave" });
  assert.deepEqual([m.status(), m.state.secrets], [undefined, 0]);
  m.change(create);
  m.result(slot, "completed");
  assert.equal(m.status(), "pending");
});

test("H32d: a restore pauses the schedule and ends its run, but a recovery doesn't", () => {
  const [restored, recovered] = [new Scheduled(), new Scheduled()];
  for (const m of [restored, recovered]) {
    m.result(m.begin(), "completed");
    m.begin();
    m.restore(m === restored ? "restore" : "forced");
  }
  const { problem, last } = backupStatus(restored.restarted().state, NOON) ?? {};
  assert.deepEqual([problem?.text, last, restored.liveOf(jobId)], ["scheduled backups have been paused since the restore", undefined, []]);
  assert.deepEqual([recovered.status(), recovered.stateOf(recovered.only(jobId))], ["ok", "queued"]);
});

test("H32d: a change cancels the runs that have the old address and number to keep", () => {
  const m = new Scheduled();
  m.result(m.begin(), "failed", NOON + HOUR, "no such folder");
  const [retrying] = m.liveOf(jobId);
  assert.ok(retrying);
  m.change(update);
  assert.deepEqual(m.liveOf(jobId), []);
  const running = m.begin();
  m.change(update);
  assert.equal(m.stateOf(running), "cancelling");
});
