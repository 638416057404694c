// A removed file may be back after a power cut.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stateName } from "../../src/storage/state.ts";
import { Alone } from "../support/alone.ts";
import { SimFile } from "../support/simdisk.ts";

test("H35g: a file of values that no row names is gone once the node has started", async () => {
  const alone = await Alone.leading();
  const { files } = alone.node.storage;
  const [name, file] = [`${stateName(alone.core.log.stateNumber)}/values/000000000001`, new SimFile()];
  file.append(Buffer.from("an erased payload"));
  file.synced = file.length;
  files.set(name, file);
  await alone.restart();
  assert.deepEqual([files.has(name), alone.error], [false, undefined]);
});
