// A result says what caused it, so apply doesn't read the worker's wording. Only a result in the format of 0.8.0 gets its cause from it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NODE_LEFT, resultCauses, UNREADABLE, type ResultCause } from "../../src/base/notstarted.ts";
import { encodeCommand } from "../../src/jobs/command.ts";
import { ResultCursor, resultOutcome, resultsAreWhole, ResultWriter, withCause } from "../../src/jobs/items.ts";
import { checkProposable } from "../../src/jobs/versions.ts";
import { decodeWorkerFrame, encodeWorkerFrame } from "../../src/worker/remote/wire.ts";
import { at, Machine, NOON, SECOND, spec } from "./machine.ts";
import { causeOfText } from "../../src/migrations/old-errors.ts";

type Case = { readonly outcome: keyof typeof resultOutcome; readonly oldText: string; readonly failsFirst?: true };

const cases: Readonly<Record<ResultCause, Case>> = {
  unavailable: { outcome: "unsent", oldText: "HTTP 503, expected 200-299" },
  forbidden: { outcome: "failed", oldText: "HTTP jobs may not reach 10.0.0.1: to allow it, add its range to http.allow_addresses" },
  held_back: { outcome: "notStarted", oldText: "app: not attempted because 5 connections in a row failed; requests are on hold" },
  unreadable: { outcome: "notStarted", oldText: `${UNREADABLE}.to: expected a string` },
  stopping: { outcome: "notStarted", oldText: NODE_LEFT, failsFirst: true },
};

function itemOf(outcome: number, text: string, writesCauses: boolean, [sequence, token] = [1, 1]): Uint8Array {
  const writer = new ResultWriter(() => writesCauses);
  writer.add(sequence, token, outcome, NOON, NOON, NOON + 30 * SECOND, text);
  return writer.take();
}

/** What apply makes of an HTTP run with such a result, apart from the text itself. */
function decided({ outcome, failsFirst }: Case, cause: ResultCause | undefined, text: string, writesCauses = true): unknown {
  const machine = new Machine();
  const { state } = machine;
  machine.entry([{ kind: "raiseVersion", to: 9 }]);
  const session = machine.up("a");
  const settings = { jobType: "http", hasPayload: true, targetWaitMs: 600 * SECOND, concurrencyKey: "k" } as const;
  machine.create("j", spec(at(NOON), settings, { payload: { url: "http://app.example/" } }), NOON);
  machine.fire("j", 0, session);
  const slot = machine.only("j");
  if (failsFirst) {
    machine.result(slot, "failed", NOON, "the first error");
    machine.start(slot, session);
  }
  assert.equal(machine.stateOf(slot), "running");
  const ids: [number, number] = [state.live.sequence[slot] as number, state.live.token[slot] as number];
  machine.entry([{ kind: "results", items: itemOf(withCause(resultOutcome[outcome], cause), text, writesCauses, ids) }]);
  const rows = [...machine.cold.rows].map(([key, value]) => [key, Buffer.from(value).toString("latin1").replace(text, "TEXT")]);
  return { rows, live: state.live.rows.copyRows(Uint32Array.of(slot)), waits: [...state.targetWaits.rows] };
}

for (const cause of resultCauses) {
  const each = cases[cause];

  test(`${cause}: rewording the error changes nothing in apply`, () => {
    const expected = decided(each, cause, each.oldText);
    assert.deepEqual(decided(each, cause, "some other words"), expected);
    assert.notDeepEqual(decided(each, undefined, "some other words"), expected, "the cause matters");
  });

  test(`${cause}: the wording of 0.8.0 counts only in a result of its format`, () => {
    assert.deepEqual(decided(each, undefined, each.oldText), decided(each, undefined, "some other words"));
    assert.deepEqual(decided(each, undefined, each.oldText, false), decided(each, cause, each.oldText));
  });
}

test("a cause is written only for readers that know it, and an ordinary result never has one", () => {
  const caused = withCause(resultOutcome.failed, "unavailable");
  assert.deepEqual(itemOf(caused, "HTTP 503", false), itemOf(resultOutcome.failed, "HTTP 503", false));
  assert.deepEqual(itemOf(resultOutcome.completed, "1", true), itemOf(resultOutcome.completed, "1", false));
  const { versions } = new Machine().state;
  const command = encodeCommand({ kind: "results", items: itemOf(caused, "HTTP 503", true) });
  assert.throws(() => checkProposable({ versions, version: 8 }, command), { code: "conflict" });
  checkProposable({ versions, version: 9 }, command);
});

test("a member of 0.8.0 finds the cause in the text of a node that leaves", () => {
  assert.equal(causeOfText(NODE_LEFT), "stopping");
});

test("a cause survives a copy, an empty text and a long one", () => {
  for (const text of ["", "x".repeat(70_000)]) {
    const item = new ResultCursor(itemOf(withCause(resultOutcome.notStarted, "stopping"), text, true));
    item.next();
    const writer = new ResultWriter(() => true);
    writer.copy(item, 1, 2);
    const copy = new ResultCursor(writer.take());
    assert.deepEqual(
      [copy.next(), copy.outcome, copy.cause, copy.text, copy.next()],
      [true, resultOutcome.notStarted, "stopping", text, false],
    );
  }
});

test("an unknown cause, or one of a success, is refused", () => {
  for (const byte of [resultOutcome.failed | ((resultCauses.length + 1) << 4), withCause(resultOutcome.completed, "stopping")]) {
    const items = itemOf(resultOutcome.failed, "x", true);
    assert.ok(resultsAreWhole(items));
    items[items.length - 2] = byte;
    assert.ok(!resultsAreWhole(items));
  }
});

test("a worker sends causes to a member that takes them, and any other member reads the text", () => {
  const caused = withCause(resultOutcome.failed, "unavailable");
  const one = Float64Array.of(1);
  const received = (text: string, flag: { takesCauses?: true }): unknown => {
    const batch = { count: 1, sequences: one, tokens: one, outcomes: Uint8Array.of(caused), startAtMs: one, endAtMs: one, texts: [text] };
    const frame = decodeWorkerFrame(encodeWorkerFrame({ kind: "results", batch, ...flag }));
    return frame.kind === "results" && frame.batch.outcomes[0];
  };
  assert.deepEqual(
    [received("down", { takesCauses: true }), received("HTTP 502", {}), received("down", {})],
    [caused, caused, resultOutcome.failed],
  );
});
