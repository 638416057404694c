// The refusal of invalid JSON quotes the sender's text, which must be safe to show.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseBody, parseText } from "../../src/api/json.ts";

test("the refusal shows the mistake, with control and invisible characters escaped", () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['{"a": 1,}', /^the job is not valid JSON: Expected .* at position 8/],
    ['{"a":\nTrue}', /: Unexpected token 'T', "{"a":\\nTrue}"$/],
    ["\u001b[2J\u009b\u202e", /"\\u\{1b\}\[2J\\u\{9b\}\\u\{202e\}"$/],
    ['{"a":\u00a01}', /token '\\u\{a0\}'/],
    ["😀", /token '\\u\{d83d\}', "😀"$/],
  ];
  for (const [text, message] of cases) assert.throws(() => parseText(text, "the job"), { code: "invalid", message });
});

test("the refusal quotes little of a long text, and nothing of a secret", () => {
  const body = Buffer.from(`{"before": "${"b".repeat(999)}", "value": hunter2, "after": "${"a".repeat(999)}"}`);
  assert.throws(() => parseBody(body), { message: /^.{1,100}$/ });
  assert.throws(() => parseBody(body, true), { message: "the body is not valid JSON" });
});
