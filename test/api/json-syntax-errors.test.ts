// The JSON syntax checker rejects exactly the inputs that JSON.parse rejects, and reports a position and a likely fix.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../support/fc.ts";
import { mistakeIn } from "../../src/api/http/json-syntax-errors.ts";

test("the error gives the position and a fix", () => {
  const cases: readonly (readonly [string, string])[] = [
    ['{"a": 1,}', ' at character 9, "}": a trailing comma or a missing value comes before it'],
    ['{"a": 1 "b": 2}', ' at character 9, "\\"b\\": 2}": a comma is missing before it'],
    ["{'a': 1}", ` at character 2, "'a': 1}": strings need double quotes: "..."`],
    ["{a: 1}", ' at character 2, "a: 1}": names and strings need double quotes'],
    ['{"a": NaN}', ' at character 7, "NaN}": JSON has no such number; leave the field out'],
    ['{"a": True}', ' at character 7, "True}": write true, false or null'],
    ['{"a": 007}', ' at character 7, "007}": expected a number like 0.5 or 12'],
    ['{"a" 1}', ' at character 6, "1}": a colon is missing before it'],
    ["{\u201ca\u201d: 1}", ' at character 2, "\u201ca\u201d: 1}": use a straight " instead of a curly quote'],
    ['{"a": "x}', ' at character 7, "\\"x}": this string has no closing quote, or an unescaped line break or backslash'],
    ["// x\n{}", ' at character 1, "// x\\n{}": JSON has no comments'],
    ["{} {}", ' at character 4, "{}": unexpected text after the end'],
    ['{"a": [1', ": it ends early, with an unclosed bracket"],
    ["\n", ": it is empty"],
  ];
  for (const [text, expected] of cases) assert.equal(mistakeIn(text), expected, text);
});

test("an error is reported if and only if JSON.parse rejects the text", () => {
  const parts = ["{", "}", "[", "]", ",", ":", '"a"', "1", "-0.5e3", "true", " ", "\n", '"\\u00e4"', "x", "01"];
  const pieces = fc.array(fc.constantFrom(...parts), { maxLength: 12 }).map((some) => some.join(""));
  fc.assert(
    fc.property(fc.oneof(pieces, fc.json()), (text) => {
      let isJson = true;
      try {
        JSON.parse(text);
      } catch {
        isJson = false;
      }
      assert.equal(mistakeIn(text) === "", isJson, text);
    }),
    { numRuns: 3_000 },
  );
});
