// Who is cut when slow peers tie up too much memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBudget } from "../../src/base/memory-budget.ts";
import { TestSystem } from "../api/harness.ts";

/** A buffer's name is its owner and a number. */
class Buffers {
  readonly system = new TestSystem();
  readonly sizes = new Map<string, number>();
  readonly cuts: string[] = [];
  readonly budget: MemoryBudget;

  constructor(stalledBytes = 0) {
    this.budget = new MemoryBudget(this.system, 800, stalledBytes);
  }

  add(sizes: Readonly<Record<string, number>>): void {
    for (const [name, bytes] of Object.entries(sizes)) {
      this.sizes.set(name, bytes);
      const cut = (): void => void (this.cuts.push(name), this.sizes.delete(name));
      this.budget.note({ owner: name.replace(/\d+$/, ""), bytes: () => this.sizes.get(name) ?? 0, cut });
    }
  }

  pass(seconds: number): void {
    for (let left = seconds; left > 0; left--) this.system.advance(1_000);
  }
}

test("the owner who has the most loses its largest buffer, even if another owner's is larger", () => {
  const buffers = new Buffers();
  buffers.add({ ann1: 300, bob1: 150, bob2: 200, bob3: 150 });
  assert.deepEqual(buffers.cuts, []);
  buffers.add({ bob4: 1 });
  assert.deepEqual([buffers.cuts, buffers.budget.usedBytes, buffers.budget.cutCount], [["bob2"], 601, 1]);
});

test("of equal buffers the newest is cut, so that the others can finish, unless one has stalled", () => {
  const buffers = new Buffers();
  buffers.add({ ann1: 300, ann2: 301, ann3: 301 });
  for (let second = 0; second < 5; second++) {
    buffers.sizes.set("ann2", 300 - second);
    buffers.pass(1);
  }
  buffers.add({ ann4: 400 });
  assert.deepEqual(buffers.cuts, ["ann3", "ann1"]);
});

test("what has drained counts no more, and an empty budget sets no timer", () => {
  const buffers = new Buffers();
  buffers.add({ ann1: 700 });
  buffers.sizes.clear();
  buffers.add({ ann2: 700 });
  buffers.sizes.clear();
  buffers.pass(1);
  assert.deepEqual([buffers.cuts, buffers.budget.usedBytes, buffers.system.timersLeft], [[], 0, 0]);
});

test("a buffer that grows unnoticed is cut at the next look, and so are many small ones that have stalled", () => {
  const buffers = new Buffers(99);
  buffers.add(Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`ann${at}`, 1])));
  buffers.add({ bob1: 1 });
  buffers.sizes.set("bob1", 900);
  buffers.pass(4);
  assert.deepEqual(buffers.cuts, ["bob1"]);
  buffers.pass(1);
  assert.equal(buffers.sizes.size, 7);
});
