// How the dashboard describes permissions before the user tries an action.

import assert from "node:assert/strict";
import { test } from "node:test";
import { whyCannotGrant, describeGrant, parseGrants, missingPermission, rightsOf } from "../../src/dashboard/access/permissions.ts";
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
  for (const [grants, permission, spaces, expected] of rows)
    assert.equal(missingPermission(rightsOf({ grants }), permission, spaces), expected);
});

test("the admin may do everything, and a signed-out user may do nothing", () => {
  for (const permission of permissions) {
    assert.equal(missingPermission(rightsOf({ grants: ["admin@*"] }), permission, "*"), undefined);
    assert.ok(missingPermission(rightsOf(undefined), permission));
  }
});

test("roles and permissions have labels", () => {
  for (const what of [...Object.keys(roles), ...permissions]) {
    assert.match(describeGrant(`${what}@reports`), /^may .* in reports$/);
    assert.match(describeGrant(`${what}@*`), /^may .*(every|all namespaces)/);
  }
  assert.equal(describeGrant("jobs:write@reports"), "may edit jobs in reports");
  assert.equal(describeGrant("admin@*"), "may do everything");
  assert.equal(describeGrant("<b>@"), "<b>@");
});

test("typed grants are parsed, or rejected with a hint", () => {
  assert.deepEqual(parseGrants(" submitter@reports,viewer@*  viewer@* "), ["submitter@reports", "viewer@*"]);
  assert.deepEqual(parseGrants(""), []);
  const rows = [
    ["viewer", /add a namespace, like viewer@reports, or viewer@\* for all/],
    ["viewer@Reports", /a namespace can contain only a-z/],
    ["boss@reports", /roles are viewer, submitter, operator, admin/],
    ["toString@a", /roles are/],
  ] as const;
  for (const [typed, message] of rows) assert.throws(() => parseGrants(typed), { message });
});

test("you can't grant what you lack", () => {
  const rights = rightsOf({ grants: ["admin@reports"] });
  assert.equal(whyCannotGrant(rights, ["submitter@reports"]), undefined);
  for (const beyond of ["viewer@*", "submitter@shop", "shell:write@reports"]) {
    assert.ok(whyCannotGrant(rights, ["viewer@reports", beyond])?.startsWith(`You can't grant or revoke ${beyond}:`));
  }
});
