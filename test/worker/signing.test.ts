// Verifies request signatures with the Standard Webhooks reference library, as a receiver would.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { Webhook } from "standardwebhooks";
import { limits } from "../../src/limits.ts";
import { signatureHeaders } from "../../src/worker/http/signatures.ts";
import { parseRequest } from "../../src/worker/request.ts";

const secretOf = (name: string): string => `whsec_${Buffer.from(name.repeat(32).slice(0, 32)).toString("base64")}`;
const url = "https://example.com/hook";

function signed(payload: object, token = "451"): { headers: Record<string, string>; body: string } {
  const request = parseRequest({ url, ...payload }, secretOf);
  return { headers: { ...signatureHeaders(request, { executionId: "space-1z", token }, Date.now()) }, body: request.body ?? "" };
}

function accepts(name: string, { headers, body }: ReturnType<typeof signed>): boolean {
  try {
    new Webhook(secretOf(name)).verify(body, headers);
    return true;
  } catch {
    return false;
  }
}

test("the reference library accepts only a correctly signed request", () => {
  const request = signed({ body: { order: "ü", amount: 12 }, sign: { $secret: "hook" } });
  assert.ok(accepts("hook", request));
  assert.ok(!accepts("other", request));
  assert.ok(!accepts("hook", { ...request, body: request.body.replace("12", "13") }));
  assert.deepEqual(signed({ body: "x" }).headers, {});
});

test("during a secret rotation, receivers with either secret accept the request", () => {
  const request = signed({ body: [1], sign: [{ $secret: "old" }, { $secret: "fresh" }] });
  assert.deepEqual(
    ["old", "fresh", "other"].map((name) => accepts(name, request)),
    [true, true, false],
  );
});

test("the fencing token's signature can't be used as a request signature", () => {
  const { headers, body } = signed({ body: {}, sign: { $secret: "hook" } });
  const key = Buffer.from(secretOf("hook").slice(6), "base64");
  const text = `fence:451.space-1z.${headers["webhook-timestamp"]}`;
  assert.equal(headers["pawl-fencing-signature"], `v1,${createHmac("sha256", key).update(text).digest("base64")}`);
  const swapped = { ...headers, "webhook-signature": headers["pawl-fencing-signature"] ?? "" };
  assert.deepEqual([accepts("hook", { headers, body }), accepts("hook", { headers: swapped, body })], [true, false]);
});

test("a malformed signing secret is refused without revealing it", () => {
  const request = parseRequest({ url, sign: { $secret: "hook" } }, () => "whsec_c2hvcnQ=");
  assert.throws(
    () => signatureHeaders(request, { executionId: "a-1", token: "1" }, 0),
    (error: Error) => {
      return error.message.includes("whsec_ followed by 24 to 64 bytes in base64") && !error.message.includes("c2hvcnQ");
    },
  );
});

test("sign is validated", () => {
  const many = Array.from({ length: limits.signersMax + 1 }, () => ({ $secret: "a" }));
  for (const sign of ["hook", [], {}, { $secret: "a b" }, { $secret: "a", prefix: "x" }, { $secret: "a", more: 1 }, many]) {
    assert.throws(() => parseRequest({ url, sign }), { code: "unprocessable" }, JSON.stringify(sign));
  }
});
