// The formats and version checks behind the limits for values (H47).

import assert from "node:assert/strict";
import { test } from "node:test";
import { stepSizeProblem } from "../../src/definition/steps.ts";
import { ResultCursor, ResultWriter, resultOutcome, resultsAreWhole, splitResults } from "../../src/jobs/items.ts";
import { valueSizes } from "../../src/jobs/workflows/rules.ts";
import { limits } from "../../src/limits.ts";
import { stepSizesOf } from "../../src/migrations/large-values.ts";
import { Shop } from "../planner/shop.ts";
import { HOUR, Machine, NOON, at, spec } from "./machine.ts";

test("results of any length are cut into whole messages, and one beyond the limit becomes a warning", () => {
  const writer = new ResultWriter();
  const lengths = [0, 65_535, 65_536, 131_073, ...Array.from({ length: 20 }, () => limits.largeValueMaxBytes), 1];
  for (const length of [2 ** 21, ...lengths]) writer.add(1, 1, resultOutcome.completed, 0, 0, 0, "x".repeat(length));
  const read: unknown[] = [];
  for (const piece of splitResults(writer.take())) {
    assert.ok(resultsAreWhole(piece) && piece.length < 2 * limits.resultsMessageBytes);
    for (const item = new ResultCursor(piece); item.next();)
      read.push(item.outcome === resultOutcome.completed ? item.text.length : item.text);
  }
  assert.deepEqual(read, ["result omitted: the limit in bytes is 262144\n", ...lengths]);
});

test("state version 5 stores the errors that it always has", () => {
  const large = spec(at(NOON), { hasLargeValues: true });
  const sizes = stepSizesOf(valueSizes(Object.assign(new Machine().state, { version: 5 }), large.class));
  const advice = "store large data elsewhere, and return its id";
  assert.equal(stepSizeProblem("s", 65_537, 0, 0, sizes), `step "s" returned 65537 bytes, but the limit is 65536; ${advice}`);
  assert.equal(stepSizeProblem("s", 1, 0, 2 ** 20, sizes), `step "s" takes the run's values beyond 1048576 bytes; ${advice}`);
});

test("H47e: the limits depend on the job until state version 8", () => {
  const sizesAt = (version: number): string => valueSizes(Object.assign(new Machine().state, { version }), spec(at(NOON)).class);
  assert.deepEqual([sizesAt(7), sizesAt(8)], ["usual", "one"]);
});

test("H47f: only at state version 7 does the setting reach an unfinished run", () => {
  for (const version of [6, 7, 8]) {
    const shop = new Shop({ version });
    const { state } = shop.machine;
    shop.change({ kind: "create", jobId: "a", spec: spec(at(NOON + HOUR)) });
    shop.change({ kind: "trigger", jobId: "a" });
    shop.change({ kind: "update", jobId: "a", patch: { class: { hasLargeValues: true } } });
    assert.equal(state.classOfLive(state.live.pool.nextUsed(0)).hasLargeValues, version === 7 || undefined);
  }
});

type Worker = { readonly largeValues?: boolean; readonly tag?: string; readonly isDrained?: boolean };

test("H47g: an update doesn't take a run away from workers that all lack support", () => {
  const cases: readonly (readonly [workers: readonly Worker[], newTag: string, isGiven: boolean])[] = [
    [[], "far", true],
    [[{}, { largeValues: true }], "far", true],
    [[{}, {}], "far", false],
    [[{ isDrained: true }], "far", false],
    [[{}, { largeValues: true, isDrained: true }], "far", false],
    [[{}, { largeValues: true, tag: "new" }], "new", false],
  ];
  for (const [workers, newTag, isGiven] of cases) {
    const shop = new Shop({ version: 7 });
    const { state } = shop.machine;
    for (const [number, { largeValues, tag = "far", isDrained }] of workers.entries()) {
      const offer = { types: ["noop"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0, largeValues };
      const fields = { connection: 1, birth: 7, turn: 1, replaces: 0, newest: 0, slots: 0, lostAfterMs: 15_000, held: [] };
      shop.machine.entry([{ kind: "attach", node: `w${number}`, tags: [tag], offer, ...fields }]);
      if (isDrained) Object.assign(state.nodes.find(`w${number}`) ?? {}, { halt: { by: "ann", reason: "", atMs: NOON } });
    }
    shop.change({ kind: "create", jobId: "a", spec: spec(at(NOON + HOUR), { placement: { tags: ["far"], mode: "any" } }) });
    shop.change({ kind: "trigger", jobId: "a" });
    shop.change({ kind: "update", jobId: "a", patch: { class: { hasLargeValues: true, placement: { tags: [newTag], mode: "any" } } } });
    assert.equal(state.classOfLive(state.live.pool.nextUsed(0)).hasLargeValues === true, isGiven, JSON.stringify(workers));
  }
});
