// Tests what happens when a handler throws a value, and when a worker receives a run that its settings don't allow.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { handlerExecutor } from "../../src/worker/plugin.ts";
import { handingBack } from "../../src/worker/remote/hand-back.ts";
import { GiveUp, Retry } from "../../src/handler/errors.ts";
import { TestSystem, contextOf } from "./fixtures.ts";
import { causeOfText } from "../../src/migrations/old-errors.ts";

async function throwing(value: unknown) {
  const { context, text } = contextOf(null);
  const outcome = await handlerExecutor("mine", () => {
    throw value;
  }).run(context);
  assert.ok(!outcome.ok);
  return { outcome, log: text("log") };
}

test("Retry delays the next attempt, and GiveUp ends the run", async () => {
  for (const after of [20_000, "20s", "PT20S", "20"]) {
    assert.deepEqual((await throwing(new Retry("busy", { after }))).outcome, { ok: false, error: "busy", waitMs: 20_000 });
  }
  for (const after of [null, new Date(0), "Wed, 21 Oct 2015 07:28:00 GMT"]) assert.equal(new Retry({ after }).afterMs, 0);
  assert.deepEqual((await throwing(new GiveUp("no such user"))).outcome, { ok: false, error: "no such user", isFinal: true });
});

test("an error keeps its stack and its causes", async () => {
  const { outcome, log } = await throwing(new Error("fetch failed", { cause: new Error("ECONNREFUSED") }));
  assert.equal(outcome.error, "fetch failed: ECONNREFUSED");
  assert.match(log, /^error Error: fetch failed\n +at .*handler-errors\.test\.ts[^]*\[cause\]: Error: ECONNREFUSED/);
});

test("any thrown value fails its attempt with well-formed text", async () => {
  const hostile = Object.defineProperty(new Error("x"), "message", {
    get() {
      throw hostile;
    },
  });
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const circular = new Error("again");
  circular.cause = circular;
  const cases: [unknown, RegExp][] = [
    [{ code: 42 }, /^\{ code: 42 \}$/],
    [null, /^null$/],
    [Object.create(null), /null prototype/],
    [hostile, /can't be read/],
    [proxy, /can't be read/],
    [circular, /^again$/],
    [Object.assign(new Error("x"), { message: 7 }), /^7$/],
    [new Error("caf\udce9"), /^caf\ufffd$/],
    ["x".repeat(2_000_000), /^x{1048576}$/],
  ];
  for (const [value, expected] of cases) assert.match((await throwing(value)).outcome.error, expected);
});

test("a worker hands back a request that it may not send, but not for ever", async (t) => {
  const system = new TestSystem();
  const executor = handingBack(httpExecutor({ system, allowAddresses: [] }), "w1", system);
  const target = createServer((_, response) => response.end());
  await once(target.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    executor.close?.();
    target.close();
  });
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}/`;
  const run = (attempt: number) => executor.run(contextOf({ url }, { attempt }).context);
  const first = await run(1);
  assert.ok(!first.ok && first.isGivenBack);
  assert.match(first.error, /^on the worker w1: HTTP jobs may not reach 127\.0\.0\.1: .* httpAllowAddresses/);
  assert.deepEqual(await run(limits.unfitGivenBackMax + 1), { ok: false, error: first.error, cause: "forbidden" });
  assert.deepEqual([first.cause, causeOfText(first.error)], ["forbidden", "forbidden"], "a member of 0.8.0 finds the cause in the text");
});

test("Retry reads a fractional Retry-After header, and ignores an unreadable one", () => {
  const waits = ["30.5", " 2 ", "", "soon", "-1", "noon GMT"].map((after) => new Retry({ after }).afterMs);
  assert.deepEqual(waits, [30_500, 2_000, 0, 0, 0, 0]);
});
