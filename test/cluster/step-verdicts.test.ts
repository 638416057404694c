// What a worker is told about the steps that it has sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OpenCall } from "../../src/cluster/workers/open-call.ts";
import { quoted } from "../../src/jobs/refusals.ts";

test("H30a: a step that apply has refused isn't reported as stored", () => {
  const refusal = { code: "too_large", message: "the run has too many steps" };
  const call = new OpenCall(1, { newest: 0, running: [], results: [], steps: [{ token: 1 }, { token: 2 }] } as never, 0, false);
  call.stepsReply = { kind: "done", refused: [{ at: 1, ...quoted("too_large", refusal.message) }] } as never;
  assert.deepEqual(call.stepVerdicts(), ["stored", refusal]);
});
