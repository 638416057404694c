// The client's preview of a bulk operation, which the server answers in parts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { operationCalls } from "../../src/client/operations.ts";

test("a preview adds up the effects of all parts", async () => {
  const parts = [
    { complete: false, cursor: "1", cancel_effects: { hooks: 2 } },
    { complete: false, cursor: "2", cancel_effects: { hooks: 1, descendants: 4 } },
    { complete: true, cursor: null },
  ];
  const calls = operationCalls(async <T>(): Promise<T> => ({ sample: [], ...parts.shift() }) as T);
  const preview = await calls.preview({ action: "cancel", select: { job_type: "order" } });
  assert.deepEqual(preview.cancel_effects, { hooks: 3, descendants: 4 });
});
