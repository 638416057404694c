// A replica's side of an incremental backup (H32g).

import assert from "node:assert/strict";
import { test } from "node:test";
import { allAtOnce } from "../../src/base/parts.ts";
import { closedSegments } from "../../src/cluster/hosted-backups.ts";
import { Backups } from "../../src/cluster/snapshots/backups.ts";
import { erasing } from "../../src/storage/bodies.ts";
import { simBench } from "../storage/bench.ts";
import { Kept } from "./kept.ts";

test("only closed segments are shared, and a rewrite or a snapshot changes their stamps", async () => {
  const { state, history } = (await Kept.open(simBench().disk())).stored;
  const [{ segments }, { bodies }] = [state, history];
  segments.sink = bodies;
  const place = segments.add(0, { jobId: "a", terms: [], definition: Uint8Array.of(1), details: Uint8Array.of(2) }, state);
  const stamps = (loadedIndex = 1): string[] => closedSegments(segments, bodies, loadedIndex).map(({ stamp }) => stamp);
  assert.deepEqual(stamps(), []);
  segments.closeAll();
  const before = stamps();
  allAtOnce(bodies.rewrite(1, erasing(new Map([[place, []]]))));
  assert.equal(new Set([...before, ...stamps(), ...stamps(), ...stamps(2)]).size, 3);
});

test("the bodies are pinned from the list on, and freeing space aborts the backup", async () => {
  const { store, history } = (await Kept.open(simBench().disk())).stored;
  const { bodies } = history;
  let sent: (error: unknown) => void = () => undefined;
  const reply = (): Promise<unknown> => new Promise((resolve) => (sent = resolve));
  const idle = { checkpointed: async () => undefined, after: () => ({ cancel() {} }), failed: assert.fail };
  const backups = new Backups({ name: "a", store, bodies, ...idle, send: (_id, _bytes, error) => sent(error) });
  backups.begin(1, { isIncremental: true });
  assert.deepEqual([await reply(), bodies.isPinned], [undefined, true]);
  backups.end(1);
  assert.equal(bodies.isPinned, false);
  backups.begin(2, { isIncremental: true });
  await reply();
  bodies.breakPins();
  backups.next(2);
  assert.match(String(await reply()), /aborted to free disk space/);
});
