// Tests the handling of HTTP responses beyond the status: Retry-After, redirects and charsets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { BodyText, parseRetryAfter, statusError } from "../../src/worker/http/exchange.ts";
import { parseRequest } from "../../src/worker/request.ts";
import { contextOf } from "./fixtures.ts";

const NOON = Date.UTC(2026, 10, 21, 12);

test("Retry-After: seconds, or any of the three date formats, relative to the Date header if present", () => {
  const cases: [headers: Record<string, string>, waitMs: number][] = [
    [{ "retry-after": "120" }, 120_000],
    [{ "retry-after": " 7 " }, 7_000],
    [{ "retry-after": "0" }, 0],
    [{}, 0],
    [{ "retry-after": "-5" }, 0],
    [{ "retry-after": "soon" }, 0],
    [{ "retry-after": "1.5" }, 0],
    [{ "retry-after": "9".repeat(400) }, Number.MAX_SAFE_INTEGER],
    [{ "retry-after": "Sat, 21 Nov 2026 12:02:00 GMT" }, 120_000],
    [{ "retry-after": "Saturday, 21-Nov-26 12:02:00 GMT" }, 120_000],
    [{ "retry-after": "Sat Nov 21 12:02:00 2026" }, 120_000],
    [{ "retry-after": "Sat, 21 Nov 2026 11:59:00 GMT" }, 0],
    [{ "retry-after": "Sat, 21 Nov 2026 15:00:30 GMT", date: "Sat, 21 Nov 2026 15:00:00 GMT" }, 30_000],
  ];
  for (const [headers, waitMs] of cases) assert.equal(parseRetryAfter(headers, NOON), waitMs, JSON.stringify(headers));
});

test("an unexpected status is explained, and URL parts that may be tokens are masked", () => {
  const request = parseRequest({ url: "https://a.example/hook/s3cret?key=s3cret" });
  const cases: [status: number, location: string | undefined, text: string][] = [
    [302, "https://b.example:8443/s3cret?s3cret#s3cret", ": redirects are not followed (to https://b.example:8443/***)"],
    [308, "/s3cret", ": redirects are not followed (to https://a.example/***)"],
    [301, "/report/", ": redirects are not followed (to https://a.example/report/)"],
    [302, "/v2/daily-report/9f86d081884c/Login.aspx", ": redirects are not followed (to https://a.example/v2/daily-report/***/Login.aspx)"],
    [301, "http://a.example/hook/s3cret", ": redirects are not followed (to http://a.example)"],
    [302, "/a".repeat(60), `: redirects are not followed (to https://a.example${"/a".repeat(50)}...)`],
    [307, "//u:s3cret@c.example/", ": redirects are not followed (to https://c.example/)"],
    [301, "app://s3cret/", ": redirects are not followed"],
    [303, undefined, ": redirects are not followed"],
    [301, "http://[s3cret", ": redirects are not followed"],
    [304, undefined, ": not modified, according to the conditions in payload.headers"],
    [300, "/s3cret", ""],
    [500, "/s3cret", ""],
  ];
  for (const [status, location, text] of cases) {
    assert.equal(statusError(request, status, location === undefined ? {} : { location }, 0), `HTTP ${status}, expected 200-299${text}`);
  }
  assert.equal(statusError(request, 429, {}, 1_500), "HTTP 429, expected 200-299: the target asked to wait 2 s");
  assert.match(statusError(request, 302, {}, 1_500) ?? "", /: redirects are not followed; the target asked to wait 2 s$/);
  assert.equal(statusError(request, 204, {}, 0), undefined);
});

test("a body is converted from its charset to UTF-8, across any chunk boundaries", () => {
  const decode = (type: string | undefined, bytes: readonly number[], more: Record<string, string> = {}): string => {
    const { context, text } = contextOf(null);
    const body = new BodyText({ ...(type === undefined ? {} : { "content-type": type }), ...more }, context.output);
    for (const byte of bytes) body.write(Uint8Array.of(byte));
    return text("response");
  };
  assert.equal(decode("text/plain; charset=iso-8859-1", [0x67, 0x72, 0xfc, 0xdf, 0x65]), "grüße");
  assert.equal(decode('text/html;Charset="windows-1252"; x=y', [0x80]), "€");
  assert.equal(decode("text/plain; charset=Shift_JIS", [0x93, 0xfa]), "日");
  assert.equal(decode("text/plain; charset=utf-16le", [0x41, 0, 0xe4, 0]), "Aä");
  const plain = [...Buffer.from("abc")];
  const asItIs = [undefined, "text/plain", "text/plain; charset=utf-8", "text/plain; charset=klingon"];
  assert.deepEqual(
    asItIs.map((type) => decode(type, plain)),
    asItIs.map(() => "abc"),
  );
  assert.equal(decode("text/plain; charset=utf-16le", plain, { "content-encoding": "br" }), "abc", "it is packed: no text yet");
});

test("a body is cut at limits.responseMaxBytes", () => {
  const { context, text } = contextOf(null);
  const body = new BodyText({}, context.output);
  for (let n = 0; n < 3; n++) body.write(Buffer.alloc(limits.responseMaxBytes - 1, "x"));
  assert.equal(text("response").length, limits.responseMaxBytes);
});
