// Tests that OIDC users have exactly the grants of their groups. A change to a group mapping must take effect in the same log entry that
// makes the change (H19f).

import assert from "node:assert/strict";
import { test } from "node:test";
import { rowNameOfGroup } from "../../src/jobs/access/company-groups.ts";
import type { PrincipalFields } from "../../src/jobs/access/principals.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { judge } from "../../src/planner/access/authorization.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Machine } from "../jobs/machine.ts";

const group = (name: string, ...grants: string[]): PrincipalFields => ({ kind: "group", name: rowNameOfGroup(name), grants });
const anna: PrincipalFields = { kind: "user", name: "anna", grants: [], company: { subject: "1", groups: ["data", "ops"] } };

class Leader {
  readonly machine = new Machine();

  constructor() {
    this.machine.entry([{ kind: "raiseVersion", to: 3 }]);
  }

  /** Authorizes a change now, and returns a function that applies it later. */
  judged(name: string, change: Plannable): () => string {
    const { state, clockMs } = this.machine;
    const request = { ...change, by: { number: state.principals.named(name)?.number ?? 0, principal: name } };
    const judged = judge(state, request, () => false);
    assert.ok(judged);
    const { command } = planChange(state, new ScheduleBook(state), request, undefined, clockMs);
    return () => this.machine.one({ kind: "as", ...judged, command }).kind;
  }

  put(name: string, value: PrincipalFields | undefined, by = "admin"): void {
    const row = this.machine.state.principals.named(name);
    assert.equal(this.judged(by, { kind: "principal", name, number: row?.number ?? 0, from: row?.index ?? 0, value })(), "done");
  }

  map(name: string, ...grants: string[]): void {
    this.put(rowNameOfGroup(name), grants.length === 0 ? undefined : group(name, ...grants));
  }

  grantsOf(name: string): readonly string[] | undefined {
    return this.machine.state.principals.named(name)?.grants;
  }
}

test("a user's grants follow the mappings, whatever the node that logged them in believed", () => {
  const leader = new Leader();
  leader.put("ben", { kind: "user", name: "ben", grants: ["viewer@shop"] });
  leader.map("ops", "viewer@*");
  leader.put("anna", { ...anna, grants: ["admin@*"] });
  assert.deepEqual(leader.grantsOf("anna"), ["viewer@*"]);
  leader.map("data", "viewer@*", "admin@reports");
  assert.deepEqual(leader.grantsOf("anna"), ["admin@reports", "viewer@*"]);
  assert.throws(() => leader.put(rowNameOfGroup("data"), group("data", "admin@*"), "anna"), { code: "forbidden" });
  leader.map("data");
  assert.deepEqual(leader.grantsOf("anna"), ["viewer@*"]);
  leader.map("ops");
  assert.deepEqual([leader.grantsOf("anna"), leader.grantsOf("ben")], [[], ["viewer@shop"]]);
});

test("a change authorized before its mapping was removed has no effect", () => {
  const leader = new Leader();
  const change = { kind: "record", action: "cluster.backup", permission: "cluster:admin" } as const;
  leader.map("ops", "admin@*");
  leader.put("anna", anna);
  const [early, late] = [leader.judged("anna", change), leader.judged("anna", change)];
  assert.equal(early(), "done");
  leader.map("ops");
  assert.equal(late(), "stale");
  assert.throws(() => leader.judged("anna", change), { code: "forbidden" });
});
