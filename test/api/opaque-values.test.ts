// A handler's values may be any JSON, but the rest of a request may not.

import assert from "node:assert/strict";
import { test } from "node:test";
import { canonicalHash, parseText } from "../../src/api/json.ts";
import { MANY_KEYS, ODD_VALUES } from "../support/odd-json.ts";

test("a handler's payload and checkpoint are read unchanged", () => {
  for (const value of [...ODD_VALUES, MANY_KEYS]) {
    const job = `{"job_type":"t","payload":${value}}`;
    for (const text of [job, `{"items":[{"definition":${job}}]}`, `{"checkpoint":${value}}`]) {
      assert.equal(JSON.stringify(parseText(text, "the body")), text);
    }
  }
});

test("the same values are refused where Pawl reads them", () => {
  for (const value of [...ODD_VALUES, MANY_KEYS]) {
    for (const text of [`{"payload":${value},"job_type":"shell"}`, `{"labels":{"payload":${value}}}`]) {
      assert.throws(() => parseText(text, "the body"), { code: "invalid" });
    }
  }
});

test("a payload that is too deep, or whose number would change, is refused", () => {
  assert.throws(() => parseText(`{"payload":[${ODD_VALUES.at(-1)}]}`, "the body"), /nested deeper than 256/);
  assert.throws(() => parseText('{"payload":{"__proto__":[9007199254740993]}}', "the body"), { field: "payload.__proto__.0" });
});

test("requests that differ only under __proto__ aren't taken for a repeat", () => {
  assert.notEqual(canonicalHash(JSON.parse('{"__proto__":1}')), canonicalHash(JSON.parse('{"__proto__":2}')));
});
