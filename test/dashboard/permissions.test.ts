// How the dashboard describes permissions before the user tries an action.

import assert from "node:assert/strict";
import { test } from "node:test";
import { grantObstacle, grantWords, grantsIn, lacking, rightsOf } from "../../src/dashboard/access/permissions.ts";
import { permissions, roles } from "../../src/jobs/access.ts";

test("a button says which permission it needs, and where", () => {
  const rows = [
    [["submitter@reports"], "jobs:write", "reports", undefined],
    [["viewer@reports"], "jobs:write", "reports", "Needs jobs:write in reports"],
    [["submitter@reports"], "jobs:write", ["reports", "shop", "shop", "web"], "Needs jobs:write in shop and web"],
    [["operator@reports"], "cluster:operate", "*", "Needs cluster:operate in all namespaces"],
    [["operator@*"], "cluster:operate", "*", undefined],
    [["submitter@reports"], "jobs:trigger", undefined, undefined],
    [["viewer@reports"], "jobs:trigger", undefined, "Needs jobs:trigger"],
    [["viewer@a"], "jobs:read", [], undefined],
    [[], "jobs:read", [], "Needs jobs:read"],
  ] as const;
  for (const [grants, permission, spaces, said] of rows) assert.equal(lacking(rightsOf({ grants }), permission, spaces), said);
});

test("a session without a grants field is the admin, and a signed-out user may do nothing", () => {
  for (const permission of permissions) {
    assert.equal(lacking(rightsOf({}), permission, "*"), undefined);
    assert.ok(lacking(rightsOf(undefined), permission));
  }
});

test("roles and permissions have labels", () => {
  for (const what of [...Object.keys(roles), ...permissions]) {
    assert.match(grantWords(`${what}@reports`), /^may .* in reports$/);
    assert.match(grantWords(`${what}@*`), /^may .*(every|all namespaces)/);
  }
  assert.equal(grantWords("jobs:write@reports"), "may edit jobs in reports");
  assert.equal(grantWords("admin@*"), "may do everything");
  assert.equal(grantWords("<b>@"), "<b>@");
});

test("typed grants are parsed, or rejected with a hint", () => {
  assert.deepEqual(grantsIn(" submitter@reports,viewer@*  viewer@* "), ["submitter@reports", "viewer@*"]);
  assert.deepEqual(grantsIn(""), []);
  const rows = [
    ["viewer", /add a namespace, like viewer@reports, or viewer@\* for all/],
    ["viewer@Reports", /a namespace can contain only a-z/],
    ["boss@reports", /roles are viewer, submitter, operator, admin/],
    ["toString@a", /roles are/],
  ] as const;
  for (const [typed, message] of rows) assert.throws(() => grantsIn(typed), { message });
});

test("you can't grant what you lack", () => {
  const rights = rightsOf({ grants: ["admin@reports"] });
  assert.equal(grantObstacle(rights, ["submitter@reports"]), undefined);
  for (const beyond of ["viewer@*", "submitter@shop", "shell:write@reports"]) {
    assert.ok(grantObstacle(rights, ["viewer@reports", beyond])?.startsWith(`You can't grant or revoke ${beyond}:`));
  }
});
