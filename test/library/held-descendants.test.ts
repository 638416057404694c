// onFailure waits for the descendants that are at work, and those that sleep or wait are held (H41).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob, defineWorkflow, GiveUp, type WorkflowContext } from "../../src/library/index.ts";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { down, now } from "./workflow-play.ts";

type Parcel = (context: WorkflowContext, pawl: TestPawl) => Promise<unknown>;

/** An order whose invoice fails once, beside a parcel that ships after `parcel`. With `isDeep`, the parcel is a grandchild. */
async function failedOrder(parcel: Parcel, isDeep = false) {
  const done: string[] = [];
  let invoices = 0;
  const ship = defineWorkflow("ship", {
    retry: { delay: "1m", jitter: 0 },
    run: (_: void, context): Promise<unknown> => parcel(context, pawl).then(() => context.step("ship", () => done.push("ship"))),
    onCancel: () => done.push("unpack"),
  });
  const middle = defineWorkflow("middle", { run: (_: void, { call }) => call("ship", ship) });
  const invoice = defineJob("invoice", { run: (_payload: void) => (invoices++ === 0 ? Promise.reject(new GiveUp("closed")) : 1) });
  const order = defineWorkflow("order", {
    run: (_: void, { call }) => Promise.all([call("parcel", isDeep ? middle : ship), call("invoice", invoice)]),
    async onFailure(_, { steps }): Promise<void> {
      await pawl.delay("10s");
      done.push("parcel" in steps ? "keep the money" : "refund");
    },
  });
  const pawl: TestPawl = await testPawl({ jobs: [order, middle, ship, invoice], now, patience: "30s" });
  const { id } = await pawl.enqueue(order, undefined, { key: 1 });
  await pawl.advance("1s");
  const held = async (): Promise<string[]> => {
    for await (const letter of pawl.client.deadLetters.list({ job_type: "order" })) return letter.held_descendants ?? [];
    return [];
  };
  return { pawl, id, order, ship, done, held, [Symbol.asyncDispose]: () => pawl.close() };
}

const night: Parcel = ({ sleep }) => sleep("night", "8h");

test("onFailure waits for a descendant that runs or is in a backoff, and gets its result", async () => {
  for (const isDeep of [false, true]) {
    let tries = 0;
    const slow: Parcel = ({ step }, pawl) => step("pack", () => (tries++ === 0 ? down() : pawl.delay("20s")));
    await using shop = await failedOrder(slow, isDeep);
    await shop.pawl.advance("5m");
    assert.deepEqual(shop.done, ["ship", "keep the money"]);
  }
});

test("a sleeping descendant is held and named, and goes on only once a resume's hook has ended", async () => {
  for (const isDeep of [false, true]) {
    await using shop = await failedOrder(night, isDeep);
    const { pawl, id, done } = shop;
    await pawl.advance("2d");
    await pawl.jobs(shop.ship).wake({ status: "sleeping" });
    await pawl.advance("1m");
    const held = await shop.held();
    assert.deepEqual([done, held.length], [["refund"], isDeep ? 2 : 1]);
    assert.match((await pawl.client.jobs.why(held.at(-1) as string)).text, /held, because an ancestor has failed/);
    await pawl.jobs(shop.order).redrive({ id, force: true });
    await pawl.result(id);
    assert.deepEqual(done, ["refund", "ship"]);
  }
});

test("a resume releases nothing while the hook runs", async () => {
  await using shop = await failedOrder(({ sleep }) => sleep("moment", "3s"));
  await shop.pawl.jobs(shop.order).redrive({ force: true });
  await shop.pawl.advance("1m");
  assert.deepEqual(shop.done, ["refund", "ship"]);
});

test("a signal doesn't release a held child, and a wake does", async () => {
  await using shop = await failedOrder(({ waitFor }) => waitFor("go", { timeout: "1d" }));
  const { pawl, done } = shop;
  const [child = ""] = await shop.held();
  await pawl.signal(child, "go");
  await pawl.advance("1h");
  assert.deepEqual(done, ["refund"]);
  assert.equal(await pawl.wake(child), true);
  await pawl.advance("1s");
  assert.deepEqual([done, await shop.held()], [["refund", "ship"], []]);
});

test("held descendants are cancelled when the dead letter goes, even if they are due", async () => {
  for (const way of ["aside", "final", "fresh"]) {
    await using shop = await failedOrder(night, true);
    const { pawl, id, done } = shop;
    await pawl.advance("9h");
    if (way === "aside") await pawl.jobs(shop.order).setAside();
    else if (way === "final") await pawl.cancel(id, { final: true });
    else await pawl.jobs(shop.order).redrive({ steps: "fresh", force: true });
    await pawl.advance("1h");
    assert.deepEqual(done, ["refund", "unpack"], way);
  }
});

test("a hook that still waits starts although its dead letter has gone", async () => {
  await using shop = await failedOrder(({ step }, pawl) => step("pack", () => pawl.delay("20s")));
  await shop.pawl.jobs(shop.order).setAside();
  await shop.pawl.advance("5m");
  assert.deepEqual(shop.done.toSorted(), ["refund", "unpack"]);
});
