// Texts of files as editors, shells and Windows save them: the same text, or a refusal that says why.

import assert from "node:assert/strict";
import { test } from "node:test";
import { textOfFile, utf8Pieces } from "../../src/base/textfile.ts";

const text = '{"job_id": "größe",\n "n": "€ 𝄞"}\n';

function utf16be(value: string): Buffer {
  return Buffer.from(value, "utf16le").swap16();
}

test("a mark, UTF-16 and the ends of lines make no difference", () => {
  const crlf = text.replaceAll("\n", "\r\n");
  const forms = {
    plain: Buffer.from(text), marked: Buffer.from(`\ufeff${text}`), crlf: Buffer.from(`\ufeff${crlf}`),
    cr: Buffer.from(text.replaceAll("\n", "\r")),
    powershell: Buffer.from(`\ufeff${crlf}`, "utf16le"), "big-endian": utf16be(`\ufeff${text}`),
  };
  for (const [name, bytes] of Object.entries(forms)) assert.equal(textOfFile(bytes, "f"), text, name);
  assert.equal(textOfFile(Buffer.alloc(0), "f"), "");
  assert.equal(textOfFile(Buffer.from("a"), "f"), "a");
});

async function inPieces(bytes: Uint8Array, size: number): Promise<string> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  const parts: Uint8Array[] = [];
  for await (const part of utf8Pieces(pieces(), "f")) parts.push(part);
  return Buffer.concat(parts).toString();
}

test("a long text comes through piece by piece, wherever it is cut", async () => {
  const long = text.repeat(20);
  const forms = [Buffer.from(long), Buffer.from(`\ufeff${long}`), Buffer.from(`\ufeff${long}`, "utf16le"), utf16be(`\ufeff${long}`)];
  for (let size = 1; size < 70; size++) {
    for (const [at, bytes] of forms.entries()) assert.equal(await inPieces(bytes, size), long, `form ${at}, ${size} bytes`);
    const wrong = Buffer.concat([Buffer.from(long), Buffer.from("größe\n", "latin1"), Buffer.from(long)]);
    await assert.rejects(inPieces(wrong, size), /^PawlError: f: can't be decoded as UTF-8/);
    await assert.rejects(inPieces(Buffer.from("€").subarray(0, 2), size), /can't be decoded as UTF-8/);
    await assert.rejects(inPieces(Buffer.from('{"job_id": "a"}', "utf16le"), size), /UTF-16 without a byte-order mark/);
  }
  for (const short of ["", "a"]) assert.equal(await inPieces(Buffer.from(short), 1), short);
});

test("what is no such text is refused with the reason", () => {
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [Buffer.from('one\n{"job_id": "größe"}', "latin1"), /^f: can't be decoded as UTF-8; save it as UTF-8 text$/],
    [Buffer.from("\ufeffgröße", "utf16le").subarray(0, -1), /^f: can't be decoded as UTF-16LE/],
    [Buffer.from("one", "utf16le"), /^f: has a NUL byte, as in binary data or UTF-16 without a byte-order mark; save it as UTF-8 text$/],
    [utf16be("one"), /^f: has a NUL byte/],
    [Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), /^f: has a NUL byte/],
    [Buffer.from([0x1f, 0x8b, 8, 0]), /^f: can't be decoded/],
    [Buffer.from("one\ntw\0o"), /^f: has a NUL byte/],
  ];
  for (const [bytes, message] of cases) {
    assert.throws(() => textOfFile(bytes, "f"), (error: Error) => {
      assert.match(error.message, message);
      return "code" in error && error.code === "config";
    });
  }
});
