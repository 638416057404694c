// A worker of the last release gets no attempt that needs something newer.

import assert from "node:assert/strict";
import { test } from "node:test";
import { specBytes } from "../../src/definition/stored.ts";
import { resultOutcome, withCause } from "../../src/jobs/items.ts";
import { maxStateVersion } from "../../src/jobs/versions.ts";
import { siftForOlder, type SiftedStarts, type WorkerFeature } from "../../src/worker/remote/older-workers.ts";
import { detailsOf, DetailsWriter } from "../../src/worker/startdetails.ts";
import { hourly, spec } from "../jobs/machine.ts";
import { startBatch } from "./fixtures.ts";

const novelty: WorkerFeature = { name: "novelty", isNeededBy: ({ jobId }) => jobId.startsWith("new") };

function sift(stateVersion: number, jobIds: readonly string[]): SiftedStarts {
  const writer = new DetailsWriter(jobIds.length);
  for (const jobId of jobIds) writer.add({ jobId, specJson: specBytes(spec(hourly)) });
  const batch = { ...startBatch(jobIds.map((_, at) => ({ sequence: at + 1, token: at + 11, type: "shell" }))), details: writer.take("x") };
  return siftForOlder(batch, { worker: "w1", stateVersion }, 5_000, [novelty]);
}

test("an older worker gets only the starts that it understands, and the others are handed back", () => {
  const { starts, givenBack } = sift(maxStateVersion - 1, ["new-1", "old-1", "new-2", "old-2"]);
  assert.deepEqual([...starts.tokens], [12, 14]);
  assert.deepEqual(
    [0, 1].map((at) => detailsOf(starts.details, at, 1)?.jobId),
    ["old-1", "old-2"],
  );
  const heldBack = withCause(resultOutcome.notStarted, "held_back");
  assert.deepEqual([givenBack?.tokens, givenBack?.outcomes[0]], [Float64Array.of(11, 13), heldBack]);
  assert.match(givenBack?.texts?.[0] ?? "", /w1 runs an older version of Pawl that doesn't support novelty/);
});

test("a worker of this version gets every start", () => {
  const { starts, givenBack } = sift(maxStateVersion, ["new-1", "old-1"]);
  assert.deepEqual([starts.count, givenBack], [2, undefined]);
});
