// A bad value in a worker's call affects only the attempt that it describes, not the rest of the call.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseBody } from "../../src/api/json.ts";
import { validReport } from "../../src/api/workers/reports.ts";
import { validResults } from "../../src/api/workers/websockets.ts";
import { reportFields } from "../../src/api/workers/take-schemas.ts";
import type { TakeBody } from "../../src/api/workers/take-schemas.ts";
import { callFrom } from "../../src/api/workers/take-wire.ts";
import { admin } from "../../src/api/access/authentication.ts";
import { resultOutcome } from "../../src/jobs/items.ts";
import { OpenedSecrets } from "../../src/worker/secrets/attempt-secrets.ts";
import type { ResultBatch } from "../../src/worker/types.ts";

function bodyWith(fields: string, instance = "12345678"): TakeBody {
  const text = `{"instance":"${instance}","types":["t"],"results":[{"token":"64",${fields}},{"token":"128","result":[1e300,7]}]}`;
  return parseBody(Buffer.from(text), false, reportFields) as TakeBody;
}

test("half a surrogate pair in a text is replaced, and a failure stays a failure", () => {
  const body = bodyWith(String.raw`"error":"caf\udce9","warning":"\ud83d","output":"\udc80!"`);
  assert.partialDeepStrictEqual(body.results?.map(validReport)[0], { error: "caf\ufffd", warning: "\ufffd", output: "\ufffd!" });
  assert.deepEqual(
    callFrom("w", body, admin).results.map(({ outcome }) => outcome),
    ["failed", "completed"],
  );
});

test("a result or checkpoint that can't be stored unchanged is left out, and the others are kept", () => {
  const deep = "[".repeat(2_000) + "]".repeat(2_000);
  for (const value of ["1152921504606846977", "1e999", deep]) {
    const [bad, good] = bodyWith(`"warning":"own","result":${value},"checkpoint":${value}`).results?.map(validReport) ?? [];
    assert.deepEqual([bad?.result, bad?.checkpoint], [undefined, undefined]);
    assert.match(bad?.warning ?? "", /^result omitted: Pawl refused it \(.+\); own$/);
    assert.match(bad?.output ?? "", /^warn not saved: .+\n$/);
    assert.deepEqual(good?.result, "[1e+300,7]");
  }
});

test("invalid worker fields are still rejected", () => {
  assert.throws(() => bodyWith('"result":1', String.raw`1234567\udc80`), /instance: has an unpaired/);
});

test("a retry delay beyond the limit is named in the error", () => {
  const errorOf = (after: string): unknown => callFrom("w", bodyWith(`"error":"quota","retry_after":"${after}"`), admin).results[0]?.error;
  assert.deepEqual(["1h", "3456000000ms"].map(errorOf), ["quota", "quota (its retry delay was cut to the limit of 60 minutes)"]);
});

test("a remote worker's results get the same checks", () => {
  const { completed, warned, failed } = resultOutcome;
  const sent: Partial<ResultBatch> = { outcomes: Uint8Array.of(completed, warned, failed), texts: ["{no", "a\tb\n[1]", "x".repeat(600)] };
  assert.deepEqual(validResults(sent as ResultBatch).texts, ['"{no"', "a b\n[1]", "x".repeat(512)]);
});

test("a result is still JSON after a secret number in it is masked", () => {
  const secrets = new OpenedSecrets({ namespace: "a", sealed: { pin: "" } }, { decrypt: () => "123456789" }, { write: () => undefined });
  assert.deepEqual(secrets.masked({ ok: true, result: "[123456789]" }), { ok: true, result: '"[[secret pin]]"' });
});
