// Tests that jobs are sorted so that each job is created after its dependencies.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../support/fc.ts";
import { upstreamsFirst } from "../../src/client/dependency-order.ts";

type Item = { readonly id: string; readonly after: readonly string[] };
const ordered = (items: readonly Item[]): string[] =>
  upstreamsFirst(
    items,
    ({ id }) => id,
    ({ after }) => after,
  ).map(({ id }) => id);

test("every job is included, and comes after its dependencies", async () => {
  const graph = fc.array(fc.array(fc.nat(30), { maxLength: 4 }), { maxLength: 30 }).chain((lists) => {
    const items = lists.map((list, at) => ({ id: `${at}`, after: list.filter((other) => other < at).map(String) }));
    return fc.shuffledSubarray(items, { minLength: items.length });
  });
  await fc.assert(
    fc.property(graph, (items) => {
      const positions = new Map(ordered(items).map((id, at) => [id, at]));
      assert.equal(positions.size, items.length);
      for (const { id, after } of items) for (const other of after) assert.ok((positions.get(other) ?? 0) < (positions.get(id) ?? 0));
    }),
  );
});

test("sorted input is unchanged, and long chains and cycles terminate", () => {
  const chain = Array.from({ length: 100_000 }, (_, at) => ({ id: `${at}`, after: [`${at - 1}`] }));
  assert.deepEqual(
    ordered(chain),
    chain.map(({ id }) => id),
  );
  assert.equal(ordered([...chain].reverse())[0], "0");
  assert.deepEqual(
    ordered([
      { id: "a", after: ["b"] },
      { id: "b", after: ["a"] },
    ]).sort(),
    ["a", "b"],
  );
});
