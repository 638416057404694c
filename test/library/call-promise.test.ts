// The promise of a workflow's call must settle exactly like a subclass of Promise, so that no race of a stored run changes its winner.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CallPromise } from "../../src/handler/call-history.ts";

class Subclass extends Promise<unknown> {
  static override readonly [Symbol.species] = Promise;
}

const uses: ((promise: Promise<unknown>) => Promise<unknown>)[] = [
  (promise) => promise,
  (promise) => promise.then((value) => value),
  (promise) => promise.catch(() => 0),
  (promise) => promise.finally(() => 0),
  (promise) => Promise.resolve(promise),
  (promise) => Promise.race([promise, promise]),
  (promise) => Promise.any([promise, promise]),
  (promise) => Promise.all([promise, promise]),
  (promise) => Promise.allSettled([promise]),
  async (promise) => await promise,
  async (promise) => promise,
];

async function ticksOf(promise: Promise<unknown>): Promise<number> {
  let [ticks, settledAt] = [0, -1];
  const settled = (): number => (settledAt = ticks);
  void promise.then(settled, settled);
  for (; ticks < 20; ticks++) await Promise.resolve();
  return settledAt;
}

test("every pair of uses takes as many microtasks as with a plain subclass", async () => {
  for (const fails of [false, true]) {
    for (const [inner, outer] of uses.flatMap((one) => uses.map((other) => [one, other] as const))) {
      const ticks = (Kind: typeof Subclass): Promise<number> => ticksOf(outer(inner(new Kind((...ends) => ends[Number(fails)]?.({})))));
      assert.equal(await ticks(CallPromise), await ticks(Subclass), `${String(inner)}, then ${String(outer)}`);
    }
  }
});
