// Replies to workers' calls arrive on the main thread as the core gave them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { packReplies, unpackReplies } from "../../src/cluster/workers/call-replies.ts";
import type { CallReply } from "../../src/worker/remote/calls.ts";

function taken(id: number, count: number): CallReply {
  const list = Array.from({ length: count }, (_, at) => ({
    token: 2 ** 52 + at,
    sequence: 2 ** 40 + id,
    attempt: 1 + at,
    scheduledAtMs: 1.8e12,
    timeoutMs: 60_000,
    jobType: "mail",
    jobId: `job-${id}-${at}`,
    specJson: Uint8Array.of(id, at),
    about: at === 1 ? '{"inputs":{"city":"Zürich"}}' : "",
  }));
  const starts = count === 0 ? undefined : { notAfterMs: 1_500.5, idSpace: "abc", list };
  const flags = { mayLeave: count === 0, isInterim: count === 1, resultsMayWait: count === 3 };
  const timedOut = count === 0 ? [{ token: 7, error: "too slow" }] : undefined;
  return { id, kind: "taken", starts, cancel: [7], confirmed: [id], timedOut, steps: undefined, ...flags };
}

test("replies with and without starts survive packing, also once the next ones are packed", () => {
  const turns: CallReply[][] = [[taken(1, 3), { id: 2, kind: "ahead" }, taken(3, 1)], [], [taken(4, 8), taken(5, 0)]];
  assert.deepEqual(turns.map(packReplies).map(unpackReplies), turns);
});
