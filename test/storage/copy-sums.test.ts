// Whoever makes, receives or verifies a copy compares its rows with its checkpoint (H10g).

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { BackupRows, type RowVerdict } from "../../src/storage/copies/backup-rows.ts";
import { StateCopy } from "../../src/storage/copies/statecopy.ts";
import { written } from "../../src/storage/copies/statestage.ts";
import type { KvOp } from "../../src/storage/disk.ts";
import { sealed } from "../../src/storage/quarantine.ts";
import type { Chunk } from "../../src/storage/state/copychunk.ts";
import { isQuarantine, simBench } from "./bench.ts";
import { Receiver, Sender } from "./copies.ts";

const differ = /a row is missing, extra or stale/;
const row = (put: string): KvOp => ({ put, value: sealed(put, Uint8Array.of(9)) });
const faults: readonly KvOp[] = [{ del: "x/kept" }, row("x/kept"), row("x/extra"), { del: "p/jobs/00000000" }, row("d/0/0")];

async function senderOf(seed: number): Promise<Sender> {
  const sender = await Sender.open(simBench().disk(), seed, 6);
  sender.replica.store.cold.put("kept", Uint8Array.of(1));
  await sender.checkpoint();
  return sender;
}

function verdictOn(chunks: readonly Chunk[], rows = new BackupRows(1)): RowVerdict {
  for (const { ops } of chunks) rows.note(ops);
  const verdict = rows.verdict();
  rows.close();
  return verdict;
}

async function restOf(copy: StateCopy): Promise<Chunk[]> {
  const chunks: Chunk[] = [];
  for (let chunk = await copy.next(); chunk !== undefined; chunk = await copy.next()) chunks.push(chunk);
  return chunks;
}

test("a sender whose rows differ makes no last chunk", async () => {
  for (const fault of faults) {
    const sender = await senderOf(1);
    await written(sender.replica.store.kv, [fault]);
    await assert.rejects(sender.copy("a", 500), isQuarantine(differ));
  }
});

test("nor does one that loses a row which it must read again", async () => {
  const sender = await senderOf(1);
  const { store } = sender.replica;
  const copy = new StateCopy(store, "a");
  while (!(await copy.next(1))?.ops.some((op) => "put" in op && op.put === "x/kept"));
  store.cold.put("kept", Uint8Array.of(2));
  await sender.checkpoint();
  await written(store.kv, [{ del: "x/kept" }]);
  await assert.rejects(restOf(copy), isQuarantine(differ));
});

test("a row that comes and goes ahead of a crowded copy isn't in it", async () => {
  const sender = await senderOf(1);
  const { store } = sender.replica;
  const [copy, page] = [new StateCopy(store, "a"), store.kv.page.bind(store.kv)];
  store.cold.put("brief", Uint8Array.of(1));
  store.kv.page = (range) => sender.checkpoint().then(() => page(range));
  const first = (await copy.next(1)) as Chunk;
  store.kv.page = page;
  copy.wrote(Array.from({ length: limits.copyDirtyKeysMax / 2 + 10_000 }, (_, at) => ({ del: `a/${at}` })));
  const second = (await copy.next(50_000)) as Chunk;
  store.cold.del("brief");
  await sender.checkpoint();
  assert.deepEqual(verdictOn([first, second, ...(await restOf(copy))]), {});
});

test("a receiver and a verifier accept repeated rows, and find each fault among them", async () => {
  for (const [seed, fault] of faults.entries()) {
    const chunks = await (await senderOf(seed + 1)).copy("a", 2000, 0.9);
    assert.deepEqual(verdictOn(chunks), {});
    const faulty = chunks.map((chunk) => (chunk.end === undefined ? chunk : { ...chunk, ops: [...chunk.ops, fault] }));
    assert.deepEqual(verdictOn(faulty), { rowsDiffer: true });
    const receiver = await Receiver.open(1);
    await receiver.layAll(faulty);
    await assert.rejects(receiver.verified(), { code: "invalid" });
  }
});

test("without scratch space, a verifier says that it didn't check", () => {
  const chunk = { copy: "a", number: 0, ops: [row("x/a"), row("x/a")], end: undefined };
  assert.match(verdictOn([chunk], new BackupRows(1, "/nonexistent")).unchecked ?? "", /can't use \/nonexistent/);
});
