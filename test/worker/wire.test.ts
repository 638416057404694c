// Tests that frames between workers and members round-trip, and that malformed frames are rejected as invalid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import type { ResultBatch, StartBatch } from "../../src/worker/types.ts";
import type { MemberFrame, WorkerFrame } from "../../src/worker/remote/messages.ts";
import { decodeMemberFrame, decodeWorkerFrame, encodeMemberFrame, encodeWorkerFrame } from "../../src/worker/remote/wire.ts";
import fc from "../support/fc.ts";

const sequence = fc.integer({ min: 1, max: 2 ** 48 - 1 });
const token = fc.maxSafeNat();
const timeMs = fc.nat({ max: 2 ** 43 });
const bytes = fc.uint8Array({ maxLength: 50 });
const text = fc.string({ maxLength: 30 });
const held = fc.array(fc.record({ sequence, token }), { maxLength: 5 });

const results: fc.Arbitrary<ResultBatch> = fc
  .array(fc.tuple(sequence, token, fc.nat({ max: resultOutcome.notStarted }), timeMs, timeMs, timeMs, text), { maxLength: 20 })
  .map((rows) => {
    const column = (at: 0 | 1 | 3 | 4 | 5): Float64Array => Float64Array.from(rows, (row) => row[at]);
    const [sequences, tokens, startAtMs, endAtMs, retryAtMs] = [column(0), column(1), column(3), column(4), column(5)];
    const [outcomes, texts] = [Uint8Array.from(rows, (row) => row[2]), rows.map((row) => row[6])];
    return { count: rows.length, sequences, tokens, outcomes, startAtMs, endAtMs, retryAtMs, texts };
  });

type Numbers = [sequence: number, token: number, attempt: number, dueMs: number, past: number, timeoutMs: number];
type Start = readonly [...Numbers, details: Uint8Array];

const starts: fc.Arbitrary<StartBatch> = fc
  .tuple(
    fc.array(fc.tuple(sequence, token, fc.nat({ max: 9 }), timeMs, fc.nat({ max: 1 }), timeMs, bytes), { minLength: 1, maxLength: 20 }),
    timeMs,
  )
  .map(([rows, notAfterMs]) => batchOf(rows, notAfterMs));

function batchOf(rows: readonly Start[], notAfterMs = 5): StartBatch {
  const column = (at: 0 | 1 | 3 | 5): Float64Array => Float64Array.from(rows, (row) => row[at]);
  const [sequences, tokens, scheduledAtMs, timeoutsMs] = [column(0), column(1), column(3), column(5)];
  let end = 0;
  const ends = Uint32Array.from(rows, (row) => (end += row[6].length));
  return {
    count: rows.length,
    notAfterMs,
    typeNames: ["noop", "http"],
    sequences,
    tokens,
    scheduledAtMs,
    timeoutsMs,
    attempts: Uint16Array.from(rows, (row) => row[2]),
    types: Uint16Array.from(rows, (row) => row[2] % 2),
    past: Uint8Array.from(rows, (row) => row[4]),
    details: { idSpace: "space", ends, bytes: new Uint8Array(Buffer.concat(rows.map((row) => row[6]))) },
  };
}

const offer = fc.record({ types: fc.array(text), namespaces: fc.array(text), version: text, cpuMilli: token, memoryMib: token });
// oxfmt-ignore
const hello = fc.record({
  node: text, birth: token, turn: token, newest: token, slots: token, lostAfterMs: token, tags: fc.array(text), offer, held, cluster: text,
});
const reason = fc.constantFrom("void" as const, "cancelled" as const);
const stop = fc.record({ sequences: fc.array(sequence), tokens: fc.array(token), reason });

const workerFrames: fc.Arbitrary<WorkerFrame> = fc.oneof(
  fc.record({ kind: fc.constant("hello" as const), hello }),
  fc.record({ kind: fc.constant("beat" as const), atMs: timeMs, wallMs: timeMs, newest: token, leaving: fc.boolean() }),
  fc.record({ kind: fc.constant("results" as const), batch: results }),
  fc.record({
    kind: fc.constant("output" as const),
    executionId: text,
    attempt: fc.nat({ max: 65_535 }),
    stream: fc.constantFrom("stdout" as const, "stderr" as const, "log" as const),
    data: bytes,
  }),
  fc.record({ kind: fc.constant("save" as const), id: token, executionId: text, token, text }),
  fc.constant({ kind: "bye" } as const),
);
const memberFrames: fc.Arbitrary<MemberFrame> = fc.oneof(
  fc.record({ kind: fc.constant("welcome" as const), clusterId: text, servers: fc.array(text) }),
  fc.record({ kind: fc.constant("lease" as const), atMs: timeMs }),
  fc.record({ kind: fc.constant("start" as const), batch: starts }),
  fc.record({ kind: fc.constant("stop" as const), batch: stop }),
  fc.record({ kind: fc.constant("forget" as const), tokens: fc.array(token) }),
  fc.record({ kind: fc.constant("heard" as const), executionId: text, token }),
);

test("frames round-trip in both directions", async () => {
  await fc.assert(
    fc.property(workerFrames, (frame) => assert.deepEqual(decodeWorkerFrame(encodeWorkerFrame(frame)), structuredClone(frame))),
  );
  await fc.assert(
    fc.property(memberFrames, (frame) => assert.deepEqual(encodeMemberFrame(frame).map(decodeMemberFrame), [structuredClone(frame)])),
  );
});

test("many starts are cut into frames, in their order", () => {
  const rows = Array.from({ length: 9 }, (_, i): Start => [i + 1, i + 10, 1, 2, 0, 3, new Uint8Array(90_000).fill(i)]);
  const batch = batchOf(rows);
  const read = encodeMemberFrame({ kind: "start", batch }).map((data) => decodeMemberFrame(data));
  const batches = read.map((frame) => (frame as Extract<MemberFrame, { kind: "start" }>).batch);
  assert.ok(batches.length > 1 && batches.every(({ count }) => count > 0));
  assert.deepEqual(
    batches.flatMap(({ tokens }) => [...tokens]),
    [...batch.tokens],
  );
  assert.deepEqual(Buffer.concat(batches.map(({ details }) => details.bytes)), Buffer.from(batch.details.bytes));
});

test("malformed frames throw only invalid errors", async () => {
  const isRefused = (read: () => unknown): void => {
    try {
      read();
    } catch (error) {
      assert.ok(error instanceof PawlError && error.code === "invalid", String(error));
    }
  };
  const cut = (data: Uint8Array, at: number): Uint8Array => data.subarray(0, at % (data.length + 1));
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (data) => {
      for (const read of [decodeWorkerFrame, decodeMemberFrame]) isRefused(() => read(data));
    }),
  );
  await fc.assert(
    fc.property(workerFrames, fc.nat(), (frame, at) => isRefused(() => decodeWorkerFrame(cut(encodeWorkerFrame(frame), at)))),
  );
  await fc.assert(
    fc.property(memberFrames, fc.nat(), (frame, at) => {
      isRefused(() => decodeMemberFrame(cut(encodeMemberFrame(frame)[0] as Uint8Array, at)));
    }),
  );
  const one = Float64Array.of(1);
  const failed = { count: 1, sequences: one, tokens: one, outcomes: Uint8Array.of(1), startAtMs: one, endAtMs: one, texts: ["it failed"] };
  assert.throws(() => decodeWorkerFrame(encodeWorkerFrame({ kind: "results", batch: failed }).slice(0, -1)), { code: "invalid" });
  for (const read of [decodeWorkerFrame, decodeMemberFrame]) {
    for (const data of [[], [0], [99], [1], [20, 0]]) assert.throws(() => read(Uint8Array.from(data)), { code: "invalid" });
  }
});
