// Tests how the leader authorizes changes, and what the audit log records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { StoredAuditRecord } from "../../src/jobs/access/audit-record.ts";
import type { PrincipalFields } from "../../src/jobs/access/principals.ts";
import { hashRecord } from "../../src/jobs/access/audit-log.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { startAbout } from "../../src/jobs/views/abouts.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { limits } from "../../src/limits.ts";
import type { ClassSpec, WhenSpec } from "../../src/definition/spec.ts";
import { at, hourly, Machine, SECOND, spec } from "../jobs/machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

class Cluster {
  readonly machine = new Machine();

  constructor() {
    this.machine.entry([{ kind: "raiseVersion", to: 2 }]);
  }

  /** Submits a change and returns its status or error. `beforeApply` runs between authorization and apply, to simulate a race. */
  ask(number: number, change: Plannable, key?: string, beforeApply: () => void = () => undefined): string {
    const { state, clockMs } = this.machine;
    const name = number === 0 ? "admin" : (state.principals.rows.get(number)?.name ?? "nobody");
    const by = { number, principal: name, from: "127.0.0.1", node: "node-a" };
    const used = key === undefined ? undefined : { scope: `${number} ${key}`, bodyHash: "h" };
    try {
      const isKnown = (): boolean => used !== undefined && state.cold.get(coldKeys.idempotency(used.scope)) !== undefined;
      const judged = judge(state, { ...change, by }, isKnown);
      const { command } = planChange(state, new ScheduleBook(state), { ...change, by }, used, clockMs);
      assert.ok(judged);
      beforeApply();
      const reply = this.machine.one({ kind: "as", ...judged, command });
      return reply.kind === "done" ? reply.status : reply.kind === "refused" ? `${reply.code}: ${wording(reply)}` : "stale";
    } catch (error) {
      if (error instanceof PawlError) return `${error.code}: ${error.message}`;
      throw error;
    }
  }

  grant(name: string, ...grants: string[]): number {
    assert.equal(this.ask(0, { kind: "principal", name, number: 0, from: 0, value: { kind: "token", name, grants } }), "changed");
    return this.machine.state.principals.last;
  }

  revoke(number: number, by = 0): string {
    const row = this.machine.state.principals.rows.get(number);
    return this.ask(by, { kind: "principal", name: row?.name ?? "", number, from: row?.index ?? 0, value: undefined });
  }

  records(book: "access" | "work"): StoredAuditRecord[] {
    const { cold } = this.machine;
    return cold.under(`${coldKeys.audits}${book}`).map((key) => JSON.parse(new TextDecoder().decode(cold.get(key))) as StoredAuditRecord);
  }
}

const create = (jobId: string, namespace: string, part: object = {}): Plannable => {
  return { kind: "create", jobId, spec: spec(hourly, part, { namespace }) };
};

test("grants apply only in their namespace, and jobs in other namespaces are invisible", () => {
  const cluster = new Cluster();
  const [viewer, ours, theirs] = [cluster.grant("v", "viewer@*"), cluster.grant("a", "submitter@a"), cluster.grant("b", "admin@b")];
  assert.match(cluster.ask(viewer, create("x", "a")), /^forbidden: v lacks jobs:write in a/);
  assert.equal(cluster.ask(ours, create("x", "a")), "submitted");
  assert.match(cluster.ask(ours, create("y", "b")), /^forbidden: a lacks jobs:write in b/);
  for (const jobType of ["shell", "container"]) {
    assert.match(cluster.ask(ours, create("y", "a", { jobType })), /^forbidden: a lacks shell:write in a/);
  }
  const pause: Plannable = { kind: "pause", jobId: "x" };
  assert.equal(cluster.ask(theirs, pause), cluster.ask(theirs, { kind: "pause", jobId: "nowhere" }));
  assert.match(cluster.ask(viewer, pause), /^forbidden/);
  assert.match(cluster.ask(ours, { kind: "set", name: "pause", value: {}, what: "cluster" }), /^forbidden/);
  assert.equal(cluster.ask(ours, pause), "paused");
  const after = spec({ kind: "after", upstreams: [{ jobId: "x", on: "success" }] }, { overlap: "queue" }, { namespace: "b" });
  assert.match(cluster.ask(theirs, { kind: "create", jobId: "z", spec: after }), /^unprocessable: depends_on: there is no job x/);
  const refusalFor = (jobId: string): string =>
    cluster.ask(theirs, {
      kind: "create",
      jobId: "z",
      spec: { ...after, schedule: { kind: "after", upstreams: [{ jobId, on: "success" }] } },
    });
  assert.equal(refusalFor("x"), refusalFor("absent").replace("absent", "x"), "a hidden job is refused like a missing one");
});

test("an application changes only its own settings of its own queues, which are logged as its work", () => {
  const cluster = new Cluster();
  cluster.machine.entry([{ kind: "raiseVersion", to: 5 }]);
  const [app, submitter] = [cluster.grant("app", "queues:write@a"), cluster.grant("s", "submitter@a")];
  const pause = (by: number, name: string): string => {
    return cluster.ask(by, { kind: "set", name, value: { reason: "", by: "", atMs: 0 }, what: "queue" });
  };
  assert.equal(pause(submitter, settingNames.ownQueueHalt("a:mail")), "forbidden: s lacks queues:write in a");
  assert.equal(pause(app, settingNames.ownQueueHalt("b:mail")), "forbidden: app lacks queues:write in b");
  assert.equal(pause(app, settingNames.queueHalt("a:mail")), "forbidden: app lacks settings:write for all namespaces");
  assert.equal(pause(app, settingNames.ownQueueHalt("a:mail")), "changed");
  assert.deepEqual(
    cluster.records("work").map(({ namespace, target }) => [namespace, target]),
    [["a", "a:mail"]],
  );
});

test("no change applies after a revocation, but a repeated key gets its reply", () => {
  const cluster = new Cluster();
  const number = cluster.grant("ci", "submitter@*");
  assert.equal(cluster.ask(number, create("x", "a"), "k"), "submitted");
  assert.equal(
    cluster.ask(number, create("y", "a"), undefined, () => cluster.revoke(number)),
    "stale",
  );
  assert.match(cluster.ask(number, create("y", "a")), /^unauthorized/);
  assert.equal(cluster.ask(number, create("x", "a"), "k"), "submitted");
  assert.deepEqual(
    cluster.records("work").map(({ target }) => target),
    ["x"],
  );
  assert.notEqual(cluster.grant("ci", "viewer@a"), number, "a number is never used again");
});

test("a user's own token may do what the user may, or less", () => {
  const cluster = new Cluster();
  const user = cluster.grant("ann", "submitter@a", "viewer@b");
  const value = { kind: "token", name: "ann-ci", grants: ["submitter@*"], owner: user } as const;
  cluster.ask(0, { kind: "principal", name: "ann-ci", number: 0, from: 0, value });
  const token = cluster.machine.state.principals.last;
  assert.equal(cluster.ask(token, create("x", "a")), "submitted");
  assert.match(cluster.ask(token, create("y", "b")), /^forbidden/);
  cluster.revoke(user);
  assert.match(cluster.ask(token, create("z", "a")), /^unauthorized/);
});

test("a namespace's job quota applies to single jobs and batches, and a deletion frees quota", () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  const make = (jobId: string, namespace = "a"): string => cluster.ask(0, create(jobId, namespace, { namespace }));
  const quota = (jobs: number | undefined): string =>
    cluster.ask(0, { kind: "set", name: settingNames.namespace("a"), value: jobs === undefined ? undefined : { jobs }, what: "jobs" });
  make("x");
  quota(2);
  assert.deepEqual([make("y"), make("other", "b")], ["submitted", "submitted"]);
  assert.match(make("z"), /^capacity: the namespace a has reached its limit of 2 jobs/);
  assert.deepEqual(machine.restarted().image(), machine.image());
  cluster.ask(0, { kind: "cancel", jobId: "x", running: "leave" });
  const writer = new BulkWriter();
  for (const jobId of ["z1", "z2"]) writer.add(jobId, spec(hourly, { namespace: "a" }, { namespace: "a" }));
  machine.one({ kind: "createMany", key: undefined, batch: writer.take() });
  assert.deepEqual(
    ["z1", "z2"].map((jobId) => machine.job(jobId) !== 0),
    [true, false],
  );
  quota(undefined);
  assert.equal(make("z2"), "submitted");
});

test("every job in a batch is authorized, and one forbidden job fails the batch", () => {
  const cluster = new Cluster();
  const [ours, programs] = [cluster.grant("a", "submitter@a"), cluster.grant("p", "submitter@a", "shell:write@a")];
  let made = 0;
  const list = (by: number, ...of: readonly (readonly [string, Partial<ClassSpec>?, WhenSpec?])[]): string => {
    const writer = new BulkWriter();
    for (const [namespace, part = {}, when = hourly] of of) {
      writer.add(`of-a-list-${made++}`, spec(when, { ...(namespace !== "default" && { namespace }), ...part }, { namespace }));
    }
    return cluster.ask(by, { kind: "create_many", batch: writer.take() });
  };
  const alert: WhenSpec = { kind: "alert", on: ["failed"], match: {}, everyMs: 0 };
  assert.equal(list(ours, ["a"], ["a"]), "submitted");
  assert.equal(list(ours, ["a"], ["default"]), "forbidden: a lacks jobs:write in default");
  assert.equal(list(ours, ["a", { jobType: "shell" }]), "forbidden: a lacks shell:write in a");
  assert.equal(list(programs, ["a", { jobType: "shell" }], ["a"]), "submitted");
  assert.equal(list(programs, ["a"], ["a", {}, alert]), "forbidden: p lacks settings:write in a");
  const after: WhenSpec = { kind: "after", upstreams: [{ jobId: "unseen", on: "success" }] };
  assert.equal(cluster.ask(0, create("unseen", "b")), "submitted");
  assert.match(list(ours, ["a"], ["a", {}, after]), /^unprocessable: depends_on: there is no job unseen/);
  const [one, two] = cluster.records("work").filter(({ target }) => target === "2 jobs");
  assert.deepEqual([one?.namespace, two?.namespace], ["a", "a"]);
});

test("callers can only grant what they have", () => {
  const cluster = new Cluster();
  const boss = cluster.grant("boss", "admin@a");
  const value = (grant: string) => ({ kind: "user", name: "new", grants: [grant] }) as const;
  const make = (grant: string): string => cluster.ask(boss, { kind: "principal", name: "new", number: 0, from: 0, value: value(grant) });
  for (const grant of ["viewer@b", "admin@*", "shell:write@a", "nonsense@a"]) {
    assert.match(make(grant), /^forbidden: boss can't grant/, grant);
  }
  assert.equal(make("operator@a"), "changed");
  assert.match(cluster.revoke(cluster.grant("other", "viewer@b"), boss), /^forbidden/);
});

test("a run gets the current values of the secrets in its payload, from its own namespace only", () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  const { state } = machine;
  const put = (namespace: string, sealed: string | undefined, by = 0): string =>
    cluster.ask(by, { kind: "secret", namespace, name: "key", sealed });
  const operator = cluster.grant("op", "operator@a");
  assert.equal(put("a", "sealed 1", operator), "changed");
  assert.match(put("b", "x", operator), /^forbidden: op lacks secrets:write in b/);
  put("b", "theirs");
  const payload = { headers: { authorization: { $secret: "key", prefix: "Bearer " }, other: { $secret: "absent" } } };
  machine.up("node-a");
  machine.create("x", spec(at(machine.clockMs), { hasPayload: true }, { payload, namespace: "a" }), machine.clockMs);
  put("a", "sealed 2", operator);
  machine.fire("x", 0, state.nodes.rows[0]?.session);
  const context = startAbout(state, machine.only("x"), definitionOf(state, machine.job("x")), () => undefined);
  assert.deepEqual(JSON.parse(context), { secrets: { key: "sealed 2" } });
  assert.deepEqual(machine.restarted().image(), machine.image());
  assert.ok(!JSON.stringify(cluster.records("access")).includes("sealed"));
  const resealed = { kind: "secret", namespace: "a", name: "key", sealed: "sealed 3" } as const;
  const reseal = (from: string, by = 0): string => cluster.ask(by, { ...resealed, from });
  assert.match(reseal("sealed 1"), /^conflict/, "a value that was set meanwhile stays");
  assert.match(reseal("sealed 2", operator), /^forbidden: op lacks cluster:admin/);
  assert.equal(reseal("sealed 2"), "changed");
  assert.match(
    startAbout(state, machine.only("x"), definitionOf(state, machine.job("x")), () => undefined),
    /sealed 3/,
  );
  cluster.ask(0, { kind: "set", name: "key", value: { fingerprint: "abcdef0123" }, what: "secrets" });
  assert.match(put("a", "1.abcdee.x"), /^unavailable: the cluster key was just replaced/);
  assert.equal(put("a", "1.abcdef.x"), "changed");
  assert.equal(put("a", undefined), "changed");
  assert.match(put("a", undefined), /^not_found/);
});

test("each change is audited, and missing or altered records are detectable", () => {
  const cluster = new Cluster();
  const { machine } = cluster;
  cluster.grant("ci", "submitter@a");
  const soon = spec(at(machine.clockMs + SECOND));
  for (let i = 0; i < limits.auditWholePerMinute + 5; i++) cluster.ask(0, { kind: "create", jobId: `j${i}`, spec: soon });
  assert.equal(cluster.records("work").length, limits.auditWholePerMinute);
  assert.deepEqual(machine.restarted().image(), machine.image());
  machine.clockMs += 60 * SECOND;
  machine.entry([]);
  const work = cluster.records("work");
  assert.deepEqual([work.at(-1)?.count, work.at(-1)?.until], [5, `j${limits.auditWholePerMinute + 4}`]);
  for (const records of [work, cluster.records("access")]) {
    for (const [i, record] of records.entries()) {
      assert.equal(hashRecord(record), record.hash);
      assert.equal(record.previous, records[i - 1]?.hash ?? "");
    }
  }
  const [granted] = cluster.records("access");
  assert.deepEqual([granted?.action, granted?.target, granted?.change], ["token.create", "ci", { grants: [[], ["submitter@a"]] }]);
});

test("a user change is audited with its action and namespace, and without the unchanged fields", () => {
  const cluster = new Cluster();
  const row = () => [...cluster.machine.state.principals.rows.values()][0];
  const put = (value: PrincipalFields | undefined): string => {
    const { number = 0, index: from = 0 } = row() ?? {};
    return cluster.ask(0, { kind: "principal", name: "anna", number, from, value });
  };
  const anna = { kind: "user", name: "anna", grants: ["viewer@a"] } as const;
  const code = { hash: "c", expiresAtMs: 1 };
  const steps: readonly (PrincipalFields | undefined)[] = [
    { ...anna, code },
    { ...anna, password: "p" },
    { ...anna, password: "p", code },
    { ...anna, password: "p", endedLogins: [{ id: "l", untilMs: 1 }] },
    { ...anna, password: "p", grants: ["viewer@a", "viewer@b"] },
    undefined,
  ];
  for (const step of steps) assert.equal(put(step), "changed");
  assert.deepEqual(
    cluster.records("access").map(({ action, namespace, change }) => [action, namespace, change !== undefined]),
    [
      ["user.create", "a", true],
      ["user.password", "a", false],
      ["user.code", "a", false],
      ["user.logout", "a", false],
      ["user.update", undefined, true],
      ["user.delete", undefined, true],
    ],
  );
});

test("an idempotency key that expires in flight doesn't bypass authorization", () => {
  const cluster = new Cluster();
  const ours = cluster.grant("a", "submitter@a");
  assert.equal(cluster.ask(ours, create("x", "a"), "key"), "submitted");
  const expire = (): void => void cluster.machine.entry([], limits.keyGenerations * 3_600 * SECOND);
  assert.equal(cluster.ask(ours, create("y", "b", { jobType: "shell" }), "key", expire), "stale");
});

test("nobody makes, widens, redirects or stops an alert about jobs that they can't see", () => {
  const cluster = new Cluster();
  const ours = cluster.grant("a", "operator@a");
  const about = (match: object): WhenSpec => ({ kind: "alert", on: ["failed"], match, everyMs: 0 });
  const make = (by: number, jobId: string, match: object): string => {
    return cluster.ask(by, { kind: "create", jobId, spec: spec(about(match), {}, { namespace: "a" }) });
  };
  const refusal = "forbidden: a lacks jobs:read for all namespaces";
  assert.deepEqual([make(ours, "x", {}), make(ours, "x", { namespace: "b" })], [refusal, "forbidden: a lacks jobs:read in b"]);
  assert.deepEqual([make(ours, "own", { namespace: "a" }), make(0, "all", {})], ["submitted", "submitted"]);
  assert.equal(cluster.ask(ours, { kind: "update", jobId: "own", patch: { schedule: about({}) } }), refusal);
  assert.equal(cluster.ask(ours, { kind: "update", jobId: "all", patch: { payload: {} } }), refusal);
  assert.equal(cluster.ask(ours, { kind: "update", jobId: "own", patch: { payload: {} } }), "updated");
  const application = cluster.grant("s", "submitter@a");
  for (const change of [
    { kind: "pause" },
    { kind: "cancel", running: "leave" },
    { kind: "update", patch: { schedule: hourly } },
  ] as const) {
    assert.equal(cluster.ask(ours, { ...change, jobId: "all" }), refusal);
    assert.equal(cluster.ask(application, { ...change, jobId: "own" }), "forbidden: s lacks settings:write in a");
  }
});

test("a personal token without grants is logged with its user's grants", () => {
  const cluster = new Cluster();
  const owner = cluster.grant("ann", "viewer@a");
  const made = (name: string): unknown => {
    cluster.ask(0, { kind: "principal", name, number: 0, from: 0, value: { kind: "token", name, grants: ["admin@*"], owner } });
    const { change, namespace } = cluster.records("access").at(-1) ?? assert.fail();
    return [change, namespace];
  };
  cluster.machine.entry([{ kind: "raiseVersion", to: 3 }]);
  assert.deepEqual(made("ann:new"), [{ grants: [[], ["viewer@a"]] }, "a"]);
  cluster.revoke(cluster.machine.state.principals.last);
  assert.deepEqual(cluster.records("access").at(-1)?.change, { grants: [["viewer@a"], []] });
});
