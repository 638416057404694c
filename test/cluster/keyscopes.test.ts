// Tests that idempotency keys are scoped to the name of the user or token. Keys must also keep working during a rolling upgrade.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { test } from "node:test";
import type { KeyUse } from "../../src/jobs/command.ts";
import { keyForLog } from "../../src/jobs/tables/keys.ts";
import type { ChangeOrigin } from "../../src/jobs/views.ts";
import { keyOf } from "../../src/api/requester.ts";
import { HOUR, Machine, NOON, at, spec } from "../jobs/machine.ts";

const request = { route: "POST /jobs", key: "k", bodyHash: "b" };
const ci: ChangeOrigin = { ...request, principal: "ci", number: 1, via: "token ci" };
const releasedKey: KeyUse = { scope: hash("sha256", JSON.stringify([1, request.route, request.key])), bodyHash: "b" };

function machineAt(to: number): Machine {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to }]);
  return machine;
}

/** Submits a job and returns the id in the response. */
function submit(machine: Machine, jobId: string, key: KeyUse | undefined): string | undefined {
  const reply = machine.create(jobId, spec(at(NOON + HOUR)), NOON + HOUR, keyForLog(key));
  return reply.kind === "done" ? reply.jobId : reply.kind;
}

test("H11: a token renewed under the same name gets the first response again", () => {
  const machine = machineAt(3);
  submit(machine, "first", keyOf(ci));
  assert.equal(submit(machine, "second", keyOf({ ...ci, number: 2 })), "first");
  assert.equal(submit(machine, "second", keyOf({ ...ci, number: 2, bodyHash: "other" })), "refused");
});

test("H11: a user and each of their tokens have keys of their own", () => {
  const machine = machineAt(3);
  for (const [index, via] of ["login", "token anna:laptop", "token anna:server"].entries()) {
    assert.equal(submit(machine, `job-${index}`, keyOf({ ...request, principal: "anna", number: index + 1, via })), `job-${index}`);
  }
});

test("H11: a key that an older version stored is still found", () => {
  const machine = machineAt(2);
  submit(machine, "first", releasedKey);
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  assert.equal(submit(machine, "second", keyOf(ci)), "first");
});
