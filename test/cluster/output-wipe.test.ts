// A wipe takes the output of runs that have left the history, in batches, and stops looking where no record can be missing (H35h).

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { executionId } from "../../src/base/token.ts";
import { wipeOutput, type OutputWipeParts } from "../../src/cluster/bodies/wiper.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import { Machine } from "../jobs/machine.ts";

const FIRST_DAY = 100;
/** The order in which the runs wrote their output. Run 13 is one that this member hasn't applied yet. */
const RUNS = [9, 2, 13, 7, 1, 12, 4, 3, 11, 6, 5, 10, 8];
const EXPIRED = [1, 2, 4, 5, 7];
/** These began before the history does, and ended within it. */
const LONG = [3, 6];

for (const limit of [1, 2, 3, 8, 100]) {
  test(`H35h: a wipe takes the output of erased and expired runs, and no other, ${limit} at a time`, async () => {
    const { state } = new Machine();
    Object.assign(state, { idSpace: "k3f9x2", historyFromDay: FIRST_DAY, lastSequence: 12 });
    const outputs = new OutputStore();
    const idOf = (sequence: number): string => executionId(state.idSpace, sequence);
    for (const sequence of RUNS) outputs.open(idOf(sequence), 1).write("stdout", Buffer.from("text"));
    const asked: number[] = [];
    const find: OutputWipeParts["history"]["find"] = (sequence) => {
      asked.push(sequence);
      const atMs = (LONG.includes(sequence) ? FIRST_DAY - 9 : FIRST_DAY + 1) * DAY_MS;
      return EXPIRED.includes(sequence) ? undefined : { row: { scheduledAtMs: atMs, startAtMs: atMs } as HistoryRow };
    };
    const erase: OutputWipeParts["erase"] = async (erasure) => (await outputs.erase(erasure)) ?? assert.fail("the wipe failed");
    await wipeOutput({ state, history: { find }, erase, search: async (parts) => void Array.from(parts) }, [11], limit);
    const left = RUNS.filter((sequence) => outputs.read(idOf(sequence)).length > 0);
    assert.deepEqual(left, [9, 13, 12, 3, 6, 10, 8]);
    assert.deepEqual(asked, [1, 2, 3, 4, 5, 6, 7, 8]);
  });
}
