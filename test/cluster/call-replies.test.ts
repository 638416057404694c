// Replies to workers' calls arrive on the main thread as the core gave them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { packReplies, unpackReplies } from "../../src/cluster/workers/call-replies.ts";
import type { CallReply } from "../../src/worker/remote/calls.ts";

function taken(id: number, count: number): CallReply {
  const from = (first: number): number[] => Array.from({ length: count }, (_, at) => first + id + at);
  const starts = {
    count,
    notAfterMs: 1_500.5,
    typeNames: ["mail"],
    sequences: Float64Array.from(from(2 ** 40)),
    tokens: Float64Array.from(from(2 ** 52)),
    attempts: Uint16Array.from(from(1)),
    scheduledAtMs: Float64Array.from(from(1.8e12)),
    timeoutsMs: Float64Array.from(from(60_000)),
    types: new Uint16Array(count),
    details: { idSpace: "abc", ends: Uint32Array.from(from(70_000)), bytes: Uint8Array.from(from(200)) },
  };
  return { id, kind: "taken", starts, cancel: [7], mayLeave: false };
}

test("replies with and without starts survive packing, also once the next ones are packed", () => {
  const turns: CallReply[][] = [[taken(1, 3), { id: 2, kind: "ahead" }, taken(3, 1)], [], [taken(4, 8)]];
  assert.deepEqual(turns.map(packReplies).map(unpackReplies), turns);
});
