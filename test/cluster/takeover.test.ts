// A new leader builds its planner while callers wait. V8 answers a large allocation of ordinary buffers with a full garbage collection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Planner } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Machine } from "../jobs/machine.ts";

/** Adds up the unshared buffers that can be reached from `value` without passing through anything in `seen`. */
function bufferBytes(value: unknown, seen: Set<unknown>): number {
  if (typeof value !== "object" || value === null || seen.has(value)) return 0;
  seen.add(value);
  if (value instanceof ArrayBuffer) return value.byteLength;
  const parts: unknown[] = ArrayBuffer.isView(value) ? [value.buffer] : Object.values(value);
  return parts.reduce((sum: number, part) => sum + bufferBytes(part, seen), 0);
}

test("a new planner allocates no ordinary buffer with room for every job", () => {
  const { state, wheel } = new Machine({ jobsMax: 3_000_000, liveMax: 100 });
  const seen = new Set<unknown>();
  bufferBytes([state, wheel], seen);
  const bytes = bufferBytes(new Planner(state, wheel, new ScheduleBook(state), 0, Boolean, Number), seen);
  assert.ok(bytes > 0 && bytes < 2 ** 20, `${bytes} bytes`);
});
