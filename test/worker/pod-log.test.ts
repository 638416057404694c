// Tests that a pod's log arrives exactly once, wherever its connections break.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LogCursor } from "../../src/worker/kubernetes/log.ts";
import fc from "../support/fc.ts";

function read(cursor: LogCursor, log: Buffer, chunkBytes = log.length): Buffer {
  const parts: Buffer[] = [];
  for (let at = 0; at < log.length; at += chunkBytes) parts.push(cursor.take(log.subarray(at, at + chunkBytes)));
  return Buffer.concat(parts);
}

test("a pod's log survives cuts, shared timestamps and lines out of order", async () => {
  const texts = ["é\n", "\n", "same\n", "same\n", "2026-01-01T00:00:00Z its own time\r\n", `${"x".repeat(90)}\n`, "late\n", "no newline"];
  const times = [100, 2_500, 2_500, 2_500, 3_001, 2_999, 6_000, 6_001];
  const lines = times.map((atMs, at) => ({ atMs, line: `${new Date(atMs).toISOString().replace("Z", "000000Z")} ${texts[at]}` }));
  const property = fc.property(fc.array(fc.nat(400)), fc.integer({ min: 1, max: 80 }), (cuts, chunkBytes) => {
    const cursor = new LogCursor();
    const parts = [...cuts, Infinity].map((cut) => {
      const sinceMs = Date.parse(cursor.reconnect() ?? "1970");
      const log = lines.map(({ atMs, line }) => (atMs >= sinceMs ? line : "")).join("");
      return read(cursor, Buffer.from(log).subarray(0, cut), chunkBytes);
    });
    assert.equal(Buffer.concat(parts).toString(), texts.join(""));
  });
  await fc.assert(property);
});

test("a pod's log goes on after rotation, without the kubelet's complaints", () => {
  const cursor = new LogCursor();
  const first = "2026-01-01T01:00:05.000001000+01:00 old\nunable to retrieve container logs for containerd://0123";
  assert.equal(read(cursor, Buffer.from(first)).toString(), "old\n");
  assert.equal(cursor.reconnect(), "2026-01-01T00:00:04Z");
  assert.equal(read(cursor, Buffer.from("2026-01-01T01:00:05.000002000+01:00 new\n")).toString(), "new\n");
});
