// A body that is read piece by piece: one that breaks off never looks like one that has ended (A19).

import assert from "node:assert/strict";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { Readable } from "node:stream";
import { test } from "node:test";
import { BodyStream } from "../../src/api/bodystream.ts";
import { TestSystem } from "./harness.ts";

function source(): Readable {
  return new Readable({ read: () => undefined });
}

test("a body that has ended ends, after all of its pieces", async () => {
  const from = source();
  const body = new BodyStream(from, new TestSystem());
  from.push("a");
  assert.equal(String(await body.read()), "a");
  from.push(null);
  assert.equal(await body.read(), undefined);
});

test("a body whose sender has left throws, also where HTTP/2 ends it", async () => {
  const left = source();
  const broken = new BodyStream(left, new TestSystem()).read();
  left.destroy();
  await assert.rejects(broken, { code: "unavailable" });
  const aborted = Object.assign(source(), { aborted: true });
  const ended = new BodyStream(aborted, new TestSystem()).read();
  aborted.push(null);
  await assert.rejects(ended, { code: "unavailable" });
});

test("a piece of an HTTP/1 body is freed by the next read, unless its memory may be shared", async () => {
  const lengthAfter = async (from: Readable, piece: Buffer): Promise<number> => {
    const body = new BodyStream(from, new TestSystem());
    from.push(piece);
    assert.equal((await body.read())?.length, piece.length);
    body.stop();
    await body.read();
    return piece.length;
  };
  assert.equal(await lengthAfter(new IncomingMessage(new Socket()), Buffer.alloc(10_000)), 0);
  assert.equal(await lengthAfter(new IncomingMessage(new Socket()), Buffer.alloc(10_000).subarray(100)), 9_900);
  assert.equal(await lengthAfter(source(), Buffer.alloc(10_000)), 10_000);
});

test("whoever waits for a piece is let go", async () => {
  const body = new BodyStream(source(), new TestSystem());
  const waiting = body.read();
  body.stop();
  assert.equal(await waiting, undefined);
});
