// What JSON loses of a step's value, a checkpoint or a result throws when it is read, and not before.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { StandardSchema } from "../../src/base/json-types.ts";
import { markingLosses, parseMarked } from "../../src/base/lost-values.ts";
import { defineJob, defineWorkflow } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

class Reply {
  readonly parts = ["hi"];
  get text(): string {
    return this.parts.join("");
  }
}

const stored = <Value>(value: Value): Value => parseMarked(JSON.stringify(value, markingLosses()), "it") as Value;

function errorOf(read: () => unknown): string {
  try {
    return `read ${String(read())}`;
  } catch (error) {
    return (error as Error).message;
  }
}

test("only what was lost throws, even after the value is stored again", () => {
  const error = Object.assign(new Error("down"), { code: 503 });
  const once = stored({ replies: [new Reply()], totals: new Map([[1, 2]]), error, ratio: Number.NaN, id: 7 });
  for (const value of [once, stored(once)]) {
    assert.deepEqual([value.id, value.ratio, value.error.code, value.replies], [7, Number.NaN, 503, [{ parts: ["hi"] }]]);
    assert.throws(() => value.replies[0]?.text, /it lost data: JSON can't hold the getter text/);
    for (const read of [() => value.totals.size, () => [...value.totals]]) assert.throws(read, /the type Map/);
    assert.throws(() => value.error.message, /the type Error/);
  }
  assert.equal(stored(Object.assign(stored(new Reply()), { text: "own" })).text, "own");
  const circle = new Reply();
  assert.throws(() => stored(Object.assign(circle, { circle })), /circular/);
});

test("a step's losses throw in every attempt and in a hook, but an unread one harms nothing", async () => {
  const seen: string[] = [];
  const agent = defineWorkflow("agent", {
    async run(_: void, { step, sleep }) {
      await step("post", () => new Response("ok"));
      const reply = (await step("ask", () => new Reply())) as Reply;
      seen.push(errorOf(() => reply.text));
      await sleep("rest", "1h");
    },
    onCancel: (_, { steps }) => void seen.push(errorOf(() => (steps["ask"] as Reply).text)),
  });
  await using pawl = await testPawl({ jobs: [agent] });
  const [kept, cancelled] = [await pawl.enqueue(agent), await pawl.enqueue(agent)];
  await pawl.advance("1m");
  await pawl.cancel(cancelled.id);
  await pawl.advance("2h");
  const run = (await pawl.runs(agent)).find(({ job_id: id }) => id === kept.id);
  assert.deepEqual([run?.status, run?.warning, seen.length], ["completed", undefined, 4]);
  for (const each of seen) assert.match(each, /lost data: JSON can't hold the getter text/);
});

test("a checkpoint's losses throw in the next attempt", async () => {
  const scan = defineJob("scan", {
    run(_: void, { checkpoint, save }) {
      if (checkpoint !== undefined) return errorOf(() => (checkpoint as { done: Set<number> }).done.size);
      save({ done: new Set([1]) });
      throw new Error("down");
    },
  });
  await using pawl = await testPawl({ jobs: [scan] });
  const job = await pawl.enqueue(scan);
  await pawl.advance("1m");
  assert.match(await job.result(), /the checkpoint lost data: JSON can't hold the type Set/);
});

test("a result that would change is omitted, which fails a parent only if it reads it", async () => {
  const ship = defineJob("ship", { run: () => ({ reply: new Response("ok") }) });
  const order = defineWorkflow("order", {
    async run(reads: boolean, { call }) {
      const shipped = await call("ship", ship);
      return reads ? errorOf(() => shipped.reply) : "shipped";
    },
  });
  await using pawl = await testPawl({ jobs: [ship, order] });
  await assert.rejects((await pawl.enqueue(ship)).result(), /omitted: JSON can't hold the type Response/);
  assert.equal(await (await pawl.enqueue(order, false)).result(), "shipped");
  assert.match(await (await pawl.enqueue(order, true)).result(), /the result of call "ship" lost data/);
});

test("a payload that its schema wouldn't read back is refused, and a transform applies once", async () => {
  type Order = { readonly euros: number; readonly at: Date | string; readonly extra?: unknown };
  const validate = (given: unknown): { value: Order } => {
    const { euros, at, extra } = given as Order;
    return { value: { euros: 100 * euros, at: new Date(at), extra } };
  };
  const input: StandardSchema<Order, Order> = { "~standard": { version: 1, vendor: "test", validate } };
  const pay = defineJob("pay", { input, run: ({ euros, at }) => [euros, at instanceof Date] });
  await using pawl = await testPawl({ jobs: [pay] });
  const order = { euros: 3, at: new Date(0) };
  assert.deepEqual(await (await pawl.enqueue(pay, order)).result(), [300, true]);
  await assert.rejects(pawl.enqueue(pay, { ...order, extra: [new Date(0)] }), { code: "invalid", field: "payload.extra.0" });
  await assert.rejects(pawl.enqueue(pay, { ...order, extra: new Reply() }), { code: "invalid", field: "payload.extra.text" });
});
