// Runs the workflows in docs/recipes.md and docs/steps.md as they are printed, on the test clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testPawl, type TestPawl } from "../../src/testing/index.ts";
import { loadRecipes, type Recipes } from "./recipes.ts";

const now = "2027-03-01T00:00:00Z";
const order = { id: "7" };

type Play = AsyncDisposable & { readonly pawl: TestPawl; readonly recipes: Recipes; readonly calls: string[] };

/** `calls` has the shop's effects, with the hour of each. A function in `own` runs before the effect, and can prevent it. */
async function play(own: Readonly<Record<string, (id: string) => unknown>> = {}, page = "docs/recipes.md"): Promise<Play> {
  const calls: string[] = [];
  const hasDone = (name: string) => () => calls.some((call) => call.startsWith(name));
  const effect = (name: string) => async (id: string) => {
    await own[name]?.(id);
    calls.push(`${name} ${Math.floor((pawl.now().getTime() - Date.parse(now)) / 3_600_000)}`);
  };
  const questions: typeof own = { isCharged: hasDone("charge"), isShipped: hasDone("ship"), isReleased: hasDone("release"), ...own };
  const shop = new Proxy({}, { get: (_, name: string) => (name.startsWith("is") ? questions[name] : effect(name)) });
  const pawl = await testPawl({ jobs: [], now });
  const recipes = loadRecipes(page, shop, pawl);
  void pawl.work(Object.values(recipes).filter((each) => typeof each === "object"));
  return { pawl, recipes, calls, [Symbol.asyncDispose]: () => pawl.close() };
}

function down(): never {
  throw new Error("503");
}

test("the first workflow ships after three days", async () => {
  await using own = await play({}, "docs/steps.md");
  await own.pawl.enqueue(own.recipes.order, order);
  await own.pawl.advance("4d");
  assert.deepEqual(own.calls, ["charge 0", "ship 72"]);
});

test("the saga refunds only once shipping has used its retries, or the order is cancelled", async () => {
  for (const [failures, isCancelled, last] of [
    [4, false, "ship 0"],
    [5, false, "refund 0"],
    [1, true, "refund 0"],
  ] as const) {
    let left = failures;
    await using own = await play({ ship: () => left-- > 0 && down() });
    const job = await own.pawl.enqueue(own.recipes.order, order);
    await own.pawl.advance();
    if (isCancelled) await own.pawl.cancel(job);
    await own.pawl.advance("1h");
    assert.deepEqual(own.calls, ["charge 0", last]);
  }
});

test("the parallel saga refunds only once a shipment that is under way has failed", async () => {
  for (const [name, last] of [
    ["purchase", "ship 0"],
    ["purchase", "refund 0"],
  ] as const) {
    await using own: Play = await play({ invoice: down, ship: () => own.pawl.delay("10m").then(() => last === "ship 0" || down()) });
    await own.pawl.enqueue(own.recipes[name], order);
    await own.pawl.advance("2h");
    assert.deepEqual(own.calls, ["charge 0", "notify 0", "pack 0", last]);
  }
});

test("an expense is paid only if it is approved in time", async () => {
  await using own = await play();
  const jobs = await Promise.all(["a", "b", "c"].map((id) => own.pawl.enqueue(own.recipes.expense, { id }, { key: id })));
  await own.pawl.advance("71h");
  await own.recipes.approve("a", "ann");
  await own.pawl.signal(own.recipes.expense, "b", "rejected");
  await own.pawl.advance("1h");
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), ["approved", "rejected", "expired"]);
  assert.deepEqual(own.calls.slice(3), ["pay 71"]);
});

test("an early or repeated payment ships once, and a late one is refunded", async () => {
  for (const [delay, effects] of [
    [undefined, ["ship 0"]],
    ["2h", ["releaseStock 1", "refund 2"]],
  ] as const) {
    await using own = await play();
    const pay = (): Promise<void> => own.recipes.onPayment({ id: "event-1", orderId: order.id });
    await own.pawl.enqueue(own.recipes.checkout, order, { key: order.id });
    await (delay === undefined ? pay().then(pay) : own.pawl.advance(delay));
    await own.pawl.advance();
    await pay();
    assert.deepEqual(own.calls, ["invoice 0", ...effects]);
  }
});

test("a payment that is repeated during a cancellation is refunded only once shipping has failed", async () => {
  for (const last of ["ship 0", "refund 0"]) {
    await using own: Play = await play({ ship: () => own.pawl.delay("10s").then(() => last === "ship 0" || down()) });
    const pay = (): Promise<void> => own.recipes.onPayment({ id: "event-1", orderId: order.id });
    const job = await own.pawl.enqueue(own.recipes.checkout, order, { key: order.id });
    await pay();
    await own.pawl.advance("5s");
    await own.pawl.cancel(job);
    assert.equal((await own.pawl.status(job.id)).done, true);
    await assert.rejects(pay(), { code: "conflict" });
    await own.pawl.advance("1m");
    await pay();
    assert.deepEqual(own.calls, ["invoice 0", ...(last === "ship 0" ? [] : ["releaseStock 0"]), last]);
  }
});

test("a paid order that has failed is refunded once it is cancelled permanently", async () => {
  await using own = await play({ ship: down, isCharged: () => true });
  await own.pawl.enqueue(own.recipes.checkout, order, { key: order.id });
  await own.recipes.onPayment({ id: "event-1", orderId: order.id });
  await own.pawl.advance("1h");
  await own.pawl.cancel(own.recipes.checkout, order.id, { final: true });
  await own.pawl.advance();
  assert.deepEqual(own.calls, ["invoice 0", "releaseStock 1", "refund 1"]);
});

test("a payment that is confirmed but never read is refunded", async () => {
  for (const moment of ["the release", "the last step", "a cancellation"]) {
    let isPaid = false;
    const slowly = <T>(value: T): Promise<T> => own.pawl.delay("10s").then(() => value);
    await using own: Play = await play({ invoice: slowly, releaseStock: slowly, isCharged: () => slowly(isPaid) });
    const job = await own.pawl.enqueue(own.recipes.checkout, order, { key: order.id });
    await own.pawl.advance({ "the release": "3615s", "the last step": "3625s" }[moment] ?? "5s");
    isPaid = true;
    await own.recipes.onPayment({ id: "event-1", orderId: order.id });
    if (moment === "a cancellation") await own.pawl.cancel(job);
    await own.pawl.advance("1m");
    assert.match(own.calls.join(), /^invoice 0,releaseStock \d,refund \d$/, moment);
  }
});

test("a transaction that is repeated after its commit credits once", async () => {
  const keys = new Set<string>();
  let [balance, commits] = [0, 0];
  const tx = { insertIfNew: (key: string) => keys.size < keys.add(key).size, addCredit: () => balance++ };
  const transaction = (work: unknown) => (work as (own: typeof tx) => Promise<void>)(tx).then(() => ++commits > 1 || down());
  await using own = await play({ transaction });
  await own.pawl.enqueue(own.recipes.bonus, order);
  await own.pawl.advance("1m");
  assert.deepEqual([commits, balance, own.calls], [2, 1, ["transaction 0", "notify 0"]]);
});

test("polling ends when the report is ready, or at its deadline", async () => {
  const polls: string[] = [];
  await using own = await play({ isReportReady: (id) => polls.push(id) > 4 && id === "quick" });
  const jobs = await Promise.all(["quick", "slow"].map((id) => own.pawl.enqueue(own.recipes.report, { id })));
  await own.pawl.advance("1h");
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())), ["ready", "late"]);
  assert.equal(polls.length, 3 + 12);
});

test("an album names the photos whose children failed", async () => {
  await using own = await play({ resize: (photo) => photo === "b.png" && down() });
  const job = await own.pawl.enqueue(own.recipes.album, ["a.png", "b.png", "my trip/c.png"]);
  await own.pawl.advance("1h");
  assert.deepEqual([await job.result(), own.calls], [{ failed: ["b.png"] }, ["resize 0", "resize 0"]]);
});

test("a chat that restarts itself replies to every message once, in order", async () => {
  const [sent, replies] = [Array.from({ length: 110 }, (_, at) => String(at)), [] as string[]];
  await using own = await play({ reply: (text) => replies.push(text) });
  for (const text of sent) await own.recipes.onMessage(order.id, text);
  await own.pawl.advance("1m");
  assert.deepEqual(replies, sent);
  assert.equal((await Array.fromAsync(own.pawl.jobs().list({ labels: { user: order.id } }))).length, 1);
  await own.pawl.advance("31d");
  await own.recipes.onMessage(order.id, "back again");
  await own.pawl.advance("1m");
  assert.equal(replies.at(-1), "back again");
});

test("the journey undoes a booking that begins after another has failed", async () => {
  const events: string[] = [];
  const book = (part: string): unknown => (part === "hotel" ? down() : own.pawl.delay("10m").then(() => events.push(part)));
  await using own: Play = await play({ book, unbook: (part) => events.push(`undo ${part}`) });
  const job = await own.pawl.enqueue(own.recipes.journey, order);
  await own.pawl.advance("1h");
  assert.deepEqual(events, ["flight", "car", "undo hotel", "undo flight", "undo car"]);
  assert.equal((await own.pawl.status(job)).status, "failed");
});

test("the agent's stop button aborts the model's call", async () => {
  const signals: AbortSignal[] = [];
  const askModel = (_: unknown, signal: AbortSignal): Promise<void> => (signals.push(signal), pawl.delay("10s"));
  const { agent } = loadRecipes("docs/recipes.md", { askModel });
  await using pawl: TestPawl = await testPawl({ jobs: [agent], now });
  const job = await pawl.enqueue(agent, "How is it?");
  await pawl.advance("1s");
  await pawl.cancel(job, { running: true });
  await pawl.advance("1s");
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true],
  );
  await pawl.advance("1m");
});

test("the agent keeps an answer that is a getter", async () => {
  class Reply {
    readonly toolCalls: string[];
    constructor(messages: readonly unknown[]) {
      this.toolCalls = messages.length === 1 ? ["weather"] : [];
    }
    get text(): string {
      return "sunny";
    }
  }
  const shop = { askModel: (messages: readonly unknown[]) => new Reply(messages), useTool: () => "20 degrees" };
  const { agent } = loadRecipes("docs/recipes.md", shop);
  await using pawl = await testPawl({ jobs: [agent], now });
  assert.equal(await (await pawl.enqueue(agent, "How is it?")).result(), "sunny");
});
