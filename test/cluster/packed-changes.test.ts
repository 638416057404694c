// Changes arrive in the core as the main thread gave them, and only an outcome that says nothing else is shortened.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allNewAt, ChangeWriter, isAllNew, unpackChanges } from "../../src/cluster/packed-changes.ts";
import type { Actor } from "../../src/jobs/command.ts";

const ann: Actor = { number: 1, index: 8, principal: "ann", via: "token", from: "10.0.0.1", node: "a" };

test("each batch keeps its own caller and key, however little they differ", () => {
  const call = { id: "c", copy: 2 };
  const bob: Required<Actor> = { number: 2, index: 9, principal: "bob", via: "login", from: "10.0.0.2", node: "b", call };
  const actors = Object.entries(bob).flatMap(([field, value]) => [ann, { ...ann, [field]: value }]);
  const writer = new ChangeWriter();
  const sent = actors.map((by, id) => {
    const [key, batch] = [id % 3 === 0 ? { scope: `k${id}`, bodyHash: "h" } : undefined, Uint8Array.of(id, 1)];
    writer.batch(id, by, key, batch);
    return { id, change: { kind: "create_many", by, batch }, key, bytes: 2 };
  });
  assert.deepEqual(unpackChanges(writer.take(), undefined), { changes: sent, calls: [] });
});

test("other changes, workers' calls and a large batch travel in the same message", () => {
  const [writer, large] = [new ChangeWriter(), new Uint8Array(70_000)];
  writer.change(1, { kind: "pause", jobId: "ü" }, undefined);
  writer.call({ kind: "hang_up", id: 3 });
  writer.batch(2, ann, undefined, undefined);
  const { changes, calls } = unpackChanges(writer.take(), large);
  const expected = [
    { kind: "pause", jobId: "ü" },
    { kind: "create_many", by: ann, batch: large },
  ];
  assert.deepEqual([changes.map(({ change }) => change), calls], [expected, ['{"kind":"hang_up","id":3}']]);
});

test("an outcome with anything more to say travels whole", () => {
  assert.ok(isAllNew(allNewAt(5)));
  const more = { jobId: "a", executionId: "b", warning: "c", managedBy: "d", news: [], repeats: {}, refused: [{}], existing: [{}] };
  for (const [field, value] of Object.entries(more)) assert.ok(!isAllNew({ ...allNewAt(5), [field]: value }), field);
});
