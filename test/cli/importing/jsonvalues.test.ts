// Tests converting JSON to one job per line, no matter how the input is formatted or split into chunks. An unterminated value is reported
// with its line number.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../support/fc.ts";
import { JsonValues, isOnePerLine } from "../../../src/cli/import/documents/json-values.ts";

function linesOf(text: string, size = text.length + 1): { lines: string[]; at: readonly number[] } {
  const values = new JsonValues("f");
  const bytes = Buffer.from(text);
  let out = "";
  const add = (piece: Uint8Array): void => void (out += Buffer.from(piece).toString("latin1"));
  for (let from = 0; from < bytes.length; from += size) add(values.cut(bytes.subarray(from, from + size)));
  add(values.end());
  return { lines: Buffer.from(out, "latin1").toString().split("\n").slice(0, -1), at: values.lines };
}

test("any layout and chunk size yields the same values, one per line", async () => {
  const objects = fc.array(fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 3 }), { maxKeys: 4 }), { minLength: 1, maxLength: 6 });
  const layouts: readonly ((all: readonly object[]) => string)[] = [
    (all) => JSON.stringify(all),
    (all) => JSON.stringify(all, undefined, 2),
    (all) => JSON.stringify(all, undefined, "\t").replaceAll("\n", "\r\n"),
    (all) => all.map((each) => JSON.stringify(each, undefined, 2)).join("\n"),
    (all) => all.map((each) => JSON.stringify(each)).join(""),
    (all) => `[\n${all.map((each) => `  ${JSON.stringify(each)},`).join("\n")}\n]\n`,
  ];
  await fc.assert(
    fc.property(objects, fc.constantFrom(...layouts), fc.integer({ min: 1, max: 40 }), (all, layout, size) => {
      const { lines } = linesOf(layout(all), size);
      assert.deepEqual(
        lines.map((line) => JSON.parse(line)),
        JSON.parse(JSON.stringify(all)),
      );
    }),
    { numRuns: 300 },
  );
});

test("a value keeps its text and its line number", () => {
  const { lines, at } = linesOf('[\n  {"n": 12345678901234567890,\n\n   "m": 1 2},\n  "x", no\n]');
  assert.deepEqual(lines, ['{"n": 12345678901234567890, "m": 1 2}', '"x"', "no"]);
  assert.deepEqual(at, [2, 5, 5]);
});

test("an unterminated value is rejected with its starting line", () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['[\n{"a": 1},\n{"b": 2\n', /^f: line 3: the value that starts here isn't closed/],
    ['[{"a": 1}\n', /^f: line 2: the list isn't closed: a \] is missing/],
    ['{"a": "one\ntwo"}', /^f: line 1: unterminated string/],
    ["{}\n]", /^f: line 2: a \] has no matching \[/],
  ];
  for (const [text, message] of cases) assert.throws(() => linesOf(text), { message, code: "config" });
});

test("NDJSON is detected from the first line", () => {
  const lists = ['{"a":1}\n{"b":2}', ' {"a":{"b":["}"]}} \r\n'];
  const others = ['[{"a":1}]', '{\n"a":1}', '{"a":1},\n{"b":2}', "{}{}", '{"a":"x', "x", ""];
  assert.deepEqual([...lists, ...others].filter(isOnePerLine), lists);
});
