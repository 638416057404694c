// Tests that the disk damage injected by the simulator is detectable when a node opens its data. Simulations rely on that.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isLogSegment } from "../../src/storage/log/logsegments.ts";
import { isQuarantine, simBench } from "../storage/bench.ts";
import { Receiver, Sender } from "../storage/copies.ts";
import { hard, logWrite, range, write } from "../storage/entries.ts";
import { lostEnd } from "./faults/damage.ts";

test("H8: a lost log tail reaches back to what the state saw of the log, even if the state came from another node", async () => {
  const receiver = await Receiver.open(1);
  const { crashable } = receiver;
  await receiver.layAll(await (await Sender.open(simBench().disk(), 3, 9)).copy("a", 500));
  await crashable.finish(receiver.install());
  await receiver.crash();
  const { log } = receiver;
  for (let i = 0; i < 60; i++) await crashable.finish(write(log, logWrite(hard(9), range(log.lastIndex + 1, log.lastIndex + 1, 9))));
  const { storage } = crashable;
  const newest = [...storage.stores.keys()].findLast(isLogSegment) as string;
  const damage = lostEnd(undefined, storage.store(newest), { storage });
  assert.ok(damage);
  damage.do();
  await assert.rejects(receiver.crash(), isQuarantine(/acknowledged writes are lost/));
});
