import assert from "node:assert/strict";
import { test } from "node:test";
import { errorPattern, normalizeError } from "../../src/cluster/answers/stats/dead-letter-counts.ts";

test("failures are one kind when only numbers or ids differ, but not when the exit code or status does", () => {
  const alike = [
    ["row 17 of 20 is wrong", "row 3 of 4 is wrong"],
    ["no order 7f3a99b201ce", "no order 001122334455"],
    ["HTTP 500, took 12 ms", "HTTP 500, took 1800 ms"],
  ] as const;
  for (const [one, other] of alike) assert.equal(normalizeError(one), normalizeError(other));
  const apart = [
    ["exit code 1", "exit code 2"],
    ["HTTP 404, expected 200-299", "HTTP 500, expected 200-299"],
  ] as const;
  for (const [one, other] of apart) assert.notEqual(normalizeError(one), normalizeError(other));
});

test("a pattern masks addresses, URLs and ids, and keeps what went wrong", () => {
  const patterns = {
    "CRM rejected contact o'hara+x@mail.example.co.uk: 422": "CRM rejected contact <email>: 422",
    "no mailbox <jörg@bücher.example>.": "no mailbox <<email>>.",
    "POST https://example.com/hooks/x?a=b: HTTP 503": "POST <url>: HTTP 503",
    "connect ECONNREFUSED 10.0.0.7:5432": "connect ECONNREFUSED <address>",
    "connect ETIMEDOUT 2001:db8::7:443": "connect ETIMEDOUT <address>",
    "order 0199c2de-7a3b-7c11-9f00-abcdefabcdef of cus_NffrFeUfNVqq is gone": "order <id> of <id> is gone",
    "no order 404 since 2026-12-30T09:00:00.120Z": "no order <n> since <time>",
    "the CRM responded with 429 after 30000ms": "the CRM responded with 429 after <n>ms",
    "exit code 137": "exit code 137",
    "TypeError:  Cannot read\nproperties of null (reading 'postal_address')":
      "TypeError: Cannot read properties of null (reading 'postal_address')",
  };
  for (const [error, pattern] of Object.entries(patterns)) assert.equal(errorPattern(error), pattern);
});
