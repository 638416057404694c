// How much room a rewrite may take (H49), with the files of bodies on a disk whose free space follows them.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { Rewriter } from "../../src/cluster/upkeep/rewriter.ts";
import { firstPlaceOf } from "../../src/jobs/finished/bodies.ts";
import { Segments } from "../../src/jobs/finished/segments.ts";
import { limits } from "../../src/limits.ts";
import { BodyStore } from "../../src/storage/bodies.ts";
import { seeded } from "../../src/testing/clock.ts";
import { MemoryRows } from "../../src/testing/cluster.ts";
import { SimStorage } from "../support/simdisk.ts";

const RESERVE = limits.diskReserveBytes;
const FILE_BYTES = 200_000;

/** Returns how the attempt ended. Others write `takenBytes` once the copy has begun. */
async function erasing(freeBytes: number, takenBytes = 0): Promise<string> {
  const { files } = new SimStorage(seeded(1)).disk((_, run) => run());
  const [store, segments] = [new BodyStore(files), new Segments(new MemoryRows())];
  store.attach(segments);
  segments.sink = store;
  for (let job = 0; job < 10; job++) {
    const body = { jobId: `job-${job}`, terms: [], definition: randomBytes(FILE_BYTES / 10), details: new Uint8Array(0) };
    segments.add(0, body, { clockMs: 0, lastSequence: 0 });
  }
  let [nowMs, hasBegun] = [0, false];
  const freeBytesNow = async (): Promise<number> => {
    const copied = files.size("bodies/0000000001.1");
    hasBegun ||= copied > 0;
    return freeBytes - copied - (hasBegun ? takenBytes : 0);
  };
  const after = (_: number, run: () => void): { cancel(): void } => {
    const immediate = setImmediate(run);
    return { cancel: () => clearImmediate(immediate) };
  };
  const rewriter = new Rewriter({
    space: { isLow: freeBytes < RESERVE, scale: 1, freeBytesNow },
    system: { monotonicMs: () => (nowMs += 10), after },
    checkpointer: { hurry: () => () => true },
    wake: () => undefined,
    failed: assert.ifError,
  });
  const isDone = (await rewriter.attempt(store.erase(1, new Map([[firstPlaceOf(1), []]])))) === 0;
  assert.deepEqual([files.list("bodies/").length, store.body(firstPlaceOf(1))?.definition.length], isDone ? [2, 0] : [1, FILE_BYTES / 10]);
  return isDone ? "done" : hasBegun ? "dropped" : "not begun";
}

test("H49c: a rewrite starts only if it fits above the reserve, or above half of it on a disk that is low", async () => {
  for (const floor of [RESERVE, RESERVE / 2])
    assert.deepEqual([await erasing(floor + FILE_BYTES / 2), await erasing(floor + 4 * FILE_BYTES)], ["not begun", "done"]);
});

test("H49c: a rewrite that runs out of room removes its copy", async () => {
  assert.equal(await erasing(RESERVE + 4 * FILE_BYTES, 3 * FILE_BYTES), "dropped");
});
