// Tests the stream of a run's live output. No output may be duplicated or missed between polls, and the stream must start and end
// correctly.

import assert from "node:assert/strict";
import { test } from "node:test";
import { outputSince } from "../../src/api/routes/follow-output.ts";
import type { ExecutionView } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import fc from "../support/fc.ts";
import { ask, face, NOW_MS, TOKEN, type Face } from "./harness.ts";

// oxfmt-ignore
const execution: ExecutionView = {
  executionId: "c-1", jobId: "a", jobType: "shell", kind: "scheduled", scheduledAtMs: NOW_MS, status: "running", attempt: 1, nodeId: "n2",
};

test("successive polls return exactly what was written, except for dropped output", async () => {
  const written = (...chars: string[]) => fc.array(fc.string({ maxLength: 60, unit: fc.constantFrom(...chars) }), { maxLength: 12 });
  const whole = fc.record({ texts: written("a", "\n", "é", "€", "😀"), keptBytes: fc.constant(100_000) });
  const cut = fc.record({ texts: written("a", "b", "c", "\n"), keptBytes: fc.constantFrom(16, 64, 200) });
  await fc.assert(
    fc.property(fc.oneof(whole, cut), ({ texts, keptBytes }) => {
      const store = new OutputStore(1_000_000, keptBytes);
      const sink = store.open("c-1", 1);
      const all = Buffer.from(texts.join(""));
      let [received, receivedBytes, at] = ["", 0, 0];
      const poll = (isWhole: boolean): void => {
        const [part] = store.read("c-1");
        if (part === undefined) return;
        const delta = outputSince({ text: part.text, truncated: part.omittedBytes > 0 }, receivedBytes, isWhole);
        received += delta.text;
        receivedBytes = delta.writtenBytes;
      };
      for (const text of texts) {
        // Split the write in two, possibly in the middle of a character.
        const bytes = Buffer.from(text);
        for (const piece of [bytes.subarray(0, 31), bytes.subarray(31)]) {
          sink.write("stdout", piece);
          at += piece.length;
          poll(at === all.length);
        }
      }
      let offset = 0;
      for (const [i, text] of received.split(/\n\[\.\.\. (\d+) bytes left out \.\.\.\]\n/).entries()) {
        const bytes = i % 2 === 0 ? Buffer.byteLength(text) : Number(text);
        if (i % 2 === 0) assert.equal(text, all.subarray(offset, offset + bytes).toString());
        offset += bytes;
      }
      assert.equal(offset, all.length);
    }),
    { numRuns: 300 },
  );
});

test("a gap between two polls is marked", () => {
  const text = "head\n[... 90 bytes left out ...]\ntail";
  assert.deepEqual(outputSince({ text, truncated: true }, 0, false), { text, writtenBytes: 98 });
  assert.deepEqual(outputSince({ text, truncated: true }, 50, false), { text: "\n[... 44 bytes left out ...]\ntail", writtenBytes: 98 });
  assert.deepEqual(outputSince({ text, truncated: true }, 96, false), { text: "il", writtenBytes: 98 });
  assert.deepEqual(outputSince({ text, truncated: false }, 4, false).text, text.slice(4), "a text that only looks so");
});

async function follow({ api, system }: Face): Promise<{ next: () => Promise<string>; end: () => void }> {
  const ended = new AbortController();
  const url = `${await api.listen()}/api/v1/executions/c-1/logs?follow=true`;
  const { body, headers } = await fetch(url, { headers: { authorization: `Bearer ${TOKEN}` }, signal: ended.signal });
  assert.equal(headers.get("content-type"), "text/event-stream");
  assert.ok(body);
  const reader = body.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
  const next = async (): Promise<string> => {
    const text = reader.next();
    // Keep advancing the clock, since each poll is scheduled only after the previous one finishes.
    let isSettled = false;
    void text.then(
      () => (isSettled = true),
      () => (isSettled = true),
    );
    while (!isSettled) {
      await new Promise((resolve) => setImmediate(resolve));
      system.advance(limits.followStepMs);
    }
    return String((await text).value);
  };
  return { next, end: () => ended.abort() };
}

test("output comes as it is written, and the stream ends with the execution", async (t) => {
  const on = await face();
  t.after(() => on.api.close());
  on.backend.executions.set("c-1", execution);
  const { next } = await follow(on);
  assert.equal(await next(), ": following\n\n");
  const part = { attempt: 1, stream: "stdout", text: "one\n", truncated: false } as const;
  on.backend.outputs.set("c-1", [part]);
  assert.equal(await next(), 'event: output\ndata: {"attempt":1,"stream":"stdout","text":"one\\n"}\n\n');
  on.backend.outputs.set("c-1", [{ ...part, text: "one\ntwo" }]);
  on.backend.executions.set("c-1", { ...execution, status: "failed" });
  assert.equal(await next(), 'event: output\ndata: {"attempt":1,"stream":"stdout","text":"two"}\n\n');
  assert.equal(await next(), 'event: end\ndata: {"status":"failed"}\n\n');
  assert.equal(await next(), "undefined");
});

test("a stream that a worker wrote to several members is followed on each", async (t) => {
  const on = await face();
  t.after(() => on.api.close());
  const part = (keptBy: string, text: string) => ({ attempt: 1, stream: "log", text, truncated: false, keptBy }) as const;
  on.backend.executions.set("c-1", execution);
  const { next } = await follow(on);
  await next();
  on.backend.outputs.set("c-1", [part("n2", "one")]);
  let received = await next();
  on.backend.outputs.set("c-1", [part("n1", "two"), part("n2", "one"), part("n2", "six")]);
  on.backend.executions.set("c-1", { ...execution, status: "failed" });
  while (!received.includes("event: end")) received += await next();
  assert.deepEqual(received.match(/one|two|six/g), ["one", "two", "six"]);
});

test("a pod's log that a new worker replays is followed without repeats, even if it was rotated", async (t) => {
  const on = await face();
  t.after(() => on.api.close());
  on.backend.executions.set("c-1", execution);
  const { next } = await follow(on);
  await next();
  const received: string[] = [];
  for (const [replay, text] of ["one", "one two", "one two six", "ten"].entries()) {
    on.backend.outputs.set("c-1", [{ attempt: 1, stream: "stdout", text, truncated: false, keptBy: `n${replay % 2}`, replay }]);
    received.push(await next());
  }
  assert.deepEqual(received.join("").match(/one|two|six|ten/g), ["one", "two", "six", "ten"]);
});

test("polling stops when the reader disconnects, and never starts for a HEAD request", async (t) => {
  const on = await face();
  t.after(() => on.api.close());
  on.backend.executions.set("c-1", execution);
  const { next, end } = await follow(on);
  await next();
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  while (on.system.timersLeft === 0) await turn();
  end();
  while (on.system.timersLeft > 0) await turn();
  const headers = { authorization: `Bearer ${TOKEN}` };
  const head = await on.api.inject({ method: "HEAD", url: "/api/v1/executions/c-1/logs?follow=true", headers });
  assert.deepEqual([head.statusCode, head.body, on.system.timersLeft], [200, "", 0]);
  assert.equal((await ask(on.api, "GET", "/api/v1/executions/c-2/logs?follow=true")).statusCode, 404);
});
