// Tests `keep_output`. Output is deleted when it expires. It may be deleted sooner only if the node reaches its overall limit on output
// size.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";
import { OutputFiles } from "../../src/worker/output/files.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import { expiryOf } from "../../src/worker/output/segments.ts";
import { OutputUploader } from "../../src/worker/remote/output-upload.ts";
import { decodeWorkerFrame, encodeWorkerFrame } from "../../src/worker/remote/wire.ts";
import fc from "../support/fc.ts";
import { temporaryFolder } from "../support/processes.ts";
import { TestSystem, silent } from "./fixtures.ts";

const HOUR = 3_600_000;
const MAX_BYTES = 10_000;

class DiskSystem extends TestSystem {
  override soon(run: () => void): void {
    setImmediate(run);
  }
}

function nodeIn(t: TestContext, folder = temporaryFolder(t), system = new DiskSystem()) {
  const freeSpace = () => Promise.resolve({ bytes: 1e12, inodes: 1e6 });
  const files = new OutputFiles({ folder, maxBytes: MAX_BYTES, system, logger: silent, freeSpace });
  const store = new OutputStore(undefined, undefined, files, system);
  files.start();
  return {
    files,
    store,
    system,
    write(id: string, text: string, keepMs?: number): Promise<void> {
      store.open(id, 1, keepMs).write("stdout", text);
      return files.settle();
    },
    pass(ms: number): Promise<void> {
      system.advance(ms);
      return files.settle();
    },
    text: async (id: string): Promise<string> => (await store.readAll(id)).map(({ text }) => text).join(""),
    onDisk: (): string =>
      fs
        .readdirSync(folder)
        .map((name) => fs.readFileSync(`${folder}/${name}`, "latin1"))
        .join(""),
    restarted: async () => {
      await files.stop();
      return nodeIn(t, folder, system);
    },
  };
}

test("output expires no sooner than asked, and at most an eighth or a second later", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1.7e12, max: 2e12 }), fc.integer({ min: 1_000, max: 3e11 }), (nowMs, keepMs) => {
      const lateMs = expiryOf(nowMs, keepMs) - nowMs - keepMs;
      return lateMs >= 0 && lateMs <= Math.max(1_000, keepMs / 8);
    }),
  );
});

test("expired output is removed from memory and disk, even without further writes", async (t) => {
  const node = nodeIn(t);
  await node.write("x-1", "private", HOUR);
  await node.write("x-2", "usual");
  await node.pass(HOUR - 1);
  assert.equal(await node.text("x-1"), "private");
  await node.pass(HOUR / 8 + 1);
  assert.deepEqual([await node.text("x-1"), await node.store.readAttempt("x-1", 1), await node.text("x-2")], ["", [], "usual"]);
  assert.doesNotMatch(node.onDisk(), /private/);
  assert.deepEqual([node.files.droppedBytes, node.system.timersCount], [0, 0]);
});

test("order and expiry survive a restart, even for output read back into memory", async (t) => {
  const first = nodeIn(t);
  // Write x-0 first, so that x-1's second write goes to a lower-numbered file than its first write.
  await first.write("x-0", "other", 1.5 * HOUR);
  await first.write("x-1", "early ", HOUR);
  await first.pass(HOUR / 2);
  await first.write("x-1", "late", HOUR);
  const second = await first.restarted();
  assert.equal(await second.text("x-1"), "early late");
  await second.pass(2 * HOUR);
  assert.deepEqual([await second.text("x-1"), second.onDisk()], ["", ""]);
});

test("what expired while the node was down is deleted when it starts", async (t) => {
  const first = nodeIn(t);
  await first.write("x-1", "private", HOUR);
  await first.files.stop();
  await first.pass(2 * HOUR);
  const second = await first.restarted();
  assert.equal(await second.text("x-1"), "");
  await second.pass(0);
  assert.equal(second.onDisk(), "");
});

test("a flood of other output doesn't push it out", async (t) => {
  const node = nodeIn(t);
  await node.write("x-1", "for the auditor", 1_000 * HOUR);
  for (let n = 0; n < 80; n++) await node.write(`y-${n}`, "y".repeat(500), n < 40 ? undefined : HOUR);
  assert.ok(node.onDisk().length <= MAX_BYTES && node.files.droppedBytes > 0);
  const again = await node.restarted();
  assert.deepEqual([await again.text("x-1"), await again.text("y-40"), (await again.text("y-79")).length], ["for the auditor", "", 500]);
});

test("it leaves room for other output", async (t) => {
  const node = nodeIn(t);
  for (let n = 0; n < 30; n++) await node.write(`x-${n}`, "x".repeat(500), HOUR);
  for (let n = 0; n < 8; n++) await node.write(`y-${n}`, "y".repeat(500));
  assert.equal((await (await node.restarted()).text("y-0")).length, 500);
});

test("a worker sends the retention time with such output, and other frames are unchanged", () => {
  const system = new TestSystem();
  const sent: Uint8Array[] = [];
  const outgoing = new OutputUploader(system, (frames) => sent.push(...frames.map(encodeWorkerFrame)));
  outgoing.open("x-1", 1, HOUR).write("stdout", "a");
  outgoing.open("x-2", 1).write("stdout", "b");
  system.turn();
  const frame = { kind: "output", attempt: 1, stream: "stdout" };
  const expected = [
    { ...frame, executionId: "x-1", data: Uint8Array.of(97), keepMs: HOUR },
    { ...frame, executionId: "x-2", data: Uint8Array.of(98) },
  ];
  assert.deepEqual([sent.map(decodeWorkerFrame), sent[1]?.[0]], [expected, 4]);
});
