// The formats and version checks behind `large_values` (H47).

import assert from "node:assert/strict";
import { test } from "node:test";
import { VersionCheck } from "../../src/cluster/leading/versioncheck.ts";
import { BulkWriter, withMode } from "../../src/jobs/bulk.ts";
import { withPayloadText } from "../../src/jobs/payload-text.ts";
import { stepSizeProblem } from "../../src/definition/steps.ts";
import { ResultCursor, ResultWriter, resultOutcome, resultsAreWhole, splitResults } from "../../src/jobs/items.ts";
import { valueSizes } from "../../src/jobs/steps.ts";
import { upgradePending } from "../../src/jobs/versions.ts";
import type { Change } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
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
  assert.deepEqual(read, ["result omitted: the limit in bytes is 4096, or 262144 with large_values\n", ...lengths]);
});

test("state version 5 takes nothing of it, and stores the errors that it always has", () => {
  const large = spec(at(NOON), { hasLargeValues: true });
  const step = { kind: "call", name: "c", value: "", durationMs: 0, child: { spec: large } } as const;
  const signal = { kind: "signal", jobId: "a", topic: "t", value: "1" } as const;
  const writer = new BulkWriter();
  writer.add("a", large);
  const batch = writer.take();
  const modes = [{ ifExists: "keep_unfinished" }, { ifExists: "keep", hold: true }, { ifExists: "replace", restart: true }] as const;
  const changes: Change[] = [
    ...modes.map((mode) => ({ kind: "create_many", batch: withMode(batch, mode) }) as const),
    { kind: "create", jobId: "a", spec: large },
    { kind: "store_steps", writes: [{ sequence: 1, token: 1, step }] },
    { kind: "store_steps", writes: [], session: 1, declaresLargeValues: true },
    { ...signal, start: large },
  ];
  for (const change of changes) assert.equal(upgradePending(5, change)?.field, "large_values");
  assert.equal(upgradePending(5, { ...signal, value: "1".repeat(65_537) })?.code, "too_large");
  const sizes = valueSizes(Object.assign(new Machine().state, { version: 5 }), large.class);
  const advice = "store large data elsewhere, and return its id";
  assert.equal(stepSizeProblem("s", 65_537, 0, 0, sizes), `step "s" returned 65537 bytes, but the limit is 65536; ${advice}`);
  assert.equal(stepSizeProblem("s", 1, 0, 2 ** 20, sizes), `step "s" takes the run's values beyond 1048576 bytes; ${advice}`);
});

test("before the upgrade, a large child fails only its own call, and a payload is forwarded as older leaders read it", () => {
  const gate = new VersionCheck({ clusterId: "c", version: 5 }, () => undefined);
  const step = { kind: "call", name: "c", value: "", durationMs: 0, child: { spec: spec(at(NOON), { hasLargeValues: true }) } } as const;
  const steps: Change = { kind: "store_steps", writes: [{ sequence: 1, token: 1, step }] };
  assert.equal(gate.refusal(steps), undefined);
  assert.match(JSON.stringify(gate.fitted(steps)), /"child":\{"problem":"large_values requires/);
  const creation: Change = { kind: "create", jobId: "a", spec: spec(at(NOON), { jobType: "order" }, { payload: { id: 1 } }) };
  assert.notDeepEqual(withPayloadText(creation), creation);
  assert.deepEqual(gate.fitted(withPayloadText(creation)), creation);
});

test("H47f: only from state version 7 does the setting reach an unfinished run, or a failed job", () => {
  for (const version of [6, 7]) {
    const shop = new Shop({ version });
    const { state } = shop.machine;
    shop.change({ kind: "create", jobId: "a", spec: spec(at(NOON + HOUR)) });
    shop.change({ kind: "trigger", jobId: "a" });
    shop.change({ kind: "update", jobId: "a", patch: { class: { hasLargeValues: true } } });
    assert.equal(state.classOfLive(state.live.pool.nextUsed(0)).hasLargeValues, version === 7 || undefined);
    const changes: Change[] = [
      { kind: "redrive", jobId: "a", hasLargeValues: true },
      { kind: "operate", action: "redrive", select: {}, hasLargeValues: true },
    ];
    for (const change of changes) assert.equal(upgradePending(version, change)?.field, version === 7 ? undefined : "large_values");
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
