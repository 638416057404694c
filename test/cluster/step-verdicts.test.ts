// What a worker is told about the steps that it has sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stepVerdicts } from "../../src/cluster/workers/assignments.ts";
import { quoted } from "../../src/jobs/refusals.ts";

test("H30a: a step that apply has refused isn't reported as stored", () => {
  const refusal = { code: "too_large", message: "the run has too many steps" };
  const call = {
    steps: [{ token: 1 }, { token: 2 }],
    stepsReply: { kind: "done", refused: [{ at: 1, ...quoted("too_large", refusal.message) }] },
  };
  assert.deepEqual(stepVerdicts(call as never), { steps: ["stored", refusal] });
});
