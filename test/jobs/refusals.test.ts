// A refusal is a name with values. One table words it, and only 0.8.0's data and members still deal in sentences.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { decodeFrame, encodeFrame } from "../../src/cluster/frames.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import { refusalTable, type RefusalName } from "../../src/jobs/refusal-table.ts";
import { clause, refusal, RefusalError, worded, wording } from "../../src/jobs/refusals.ts";
import type { ChangeReply } from "../../src/jobs/views.ts";
import { frozenText, refusalFrom } from "../../src/migrations/old-refusals.ts";
import { hourly, HOUR, Machine, NOON, spec } from "./machine.ts";
import { clauseNames, placeholdersOf, refusalNames, releasedNames, sampleRefusal } from "./sample-refusals.ts";

function reword(t: TestContext, name: RefusalName, text: string): void {
  t.mock.property(refusalTable[name] as { text: unknown }, "text", text);
}

test("every refusal has a wording of its own, which shows its values", () => {
  const texts = refusalNames.map((name) => {
    const sample = sampleRefusal(name);
    const text = wording(sample);
    assert.match(text, /^\S+(?: \S+){2,}$/, name);
    assert.doesNotMatch(text, /undefined|[{}]/, name);
    for (const key of placeholdersOf(refusalTable[name].text)) {
      const value = sample.values[key];
      assert.ok(text.includes(typeof value === "object" ? wording(value) : String(value)), `${name} shows ${key}`);
    }
    return text;
  });
  assert.equal(new Set(texts).size, refusalNames.length);
});

test("every row is used", () => {
  const folder = join(import.meta.dirname, "../../src");
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  const source = files.map((name) => readFileSync(join(folder, name), "utf8")).join("\n");
  const used = new Set(Array.from(source.matchAll(/\b(?:refused|refusal|clause)\(\s*"(\w+)"/g), ([, name]) => name));
  assert.deepEqual(
    [...refusalNames, ...clauseNames].filter((name) => !used.has(name)),
    [],
  );
});

test("0.8.0's text of each refusal maps back to its name and values", () => {
  for (const name of releasedNames) {
    const sample = sampleRefusal(name);
    const message = frozenText(sample, 8);
    const found = refusalFrom({ code: sample.code, message });
    assert.deepEqual([found.name, frozenText(found, 8)], [name, message]);
    for (const [key, value] of Object.entries(found.values)) {
      if (typeof sample.values[key] === "string") assert.equal(value, sample.values[key], `${key} of ${name}`);
    }
  }
});

test("any other old text is passed on as it is", () => {
  for (const message of ['there is no queue "job a has run and ended"', "the run is odd", "a is odd"]) {
    const found = refusalFrom({ code: "conflict", message, field: "f" });
    assert.deepEqual([found.name, worded(found)], ["quoted", { code: "conflict", message, field: "f" }]);
  }
  assert.equal(refusalFrom({ code: "conflict", message: "no such job" }).name, "quoted", "the code must match too");
});

test("a log from before state version 8 keeps its own wording", () => {
  const why = refusal("may_be_undone", { jobId: "a", reason: clause("parent_went_on"), ran: "" });
  assert.match(frozenText(why, 7), /^a may have been undone, because its parent has gone on without it\. Check/);
  assert.match(frozenText(why, 8), /^a may have been undone, because its parent no longer waits for it\. Check/);
});

/** Sends a batch that names one job twice, and then repeats it under the same key. */
function refuseInBatch(version: number): { machine: Machine; stored: string; repeated: string[] } {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: version }]);
  const writer = new BulkWriter();
  for (const id of ["a", "a"]) writer.add(id, spec(hourly));
  const batch = writer.take();
  for (const at of [0, 1]) new Bulk(batch).setDueMs(at, NOON + HOUR);
  const command = { kind: "createMany", key: { scope: "k", bodyHash: "h" }, batch } as const;
  machine.one(command);
  const reply = machine.one(command);
  const stored = Buffer.concat([...machine.cold.rows.values()]).toString();
  return { machine, stored, repeated: reply.kind === "done" ? (reply.refused ?? []).map(wording) : [] };
}

for (const version of [8, 9]) {
  test(`at state version ${version}, rewording a refusal changes what callers read and nothing that is stored`, (t) => {
    const before = refuseInBatch(version);
    assert.equal(before.stored.includes("job a exists; update it with PUT or choose another job_id"), version === 8);
    reword(t, "job_exists", "{jobId} is taken");
    const after = refuseInBatch(version);
    assert.deepEqual(after.machine.image(), before.machine.image());
    assert.deepEqual(after.repeated, ["a is taken"]);
  });
}

const id = { birth: 1, number: 2 };

function received(sent: object): ChangeReply | PawlError {
  const frame = decodeFrame(["a", id.birth, id.number, JSON.stringify(sent)]);
  return frame.kind === "answer" ? frame.outcome : assert.fail(frame.kind);
}

function sent(outcome: ChangeReply | PawlError): object {
  return JSON.parse(encodeFrame({ kind: "answer", id, outcome })[3] as string) as object;
}

function shown(outcome: ChangeReply | PawlError): unknown[] {
  const { code, message, reason, field } = outcome instanceof PawlError ? outcome : worded(outcome.refused?.[0] ?? assert.fail());
  return [code, message, reason, field];
}

test("a member words a forwarded refusal itself, whichever release its leader runs", (t) => {
  const why = refusal("is_workflow", { jobId: "a" });
  const old = { code: "conflict", message: "a is a workflow; say whether to resume or to start fresh", field: "steps" };
  const answers = [
    sent(new RefusalError(why)),
    sent({ status: "submitted", index: 1, refused: [{ at: 0, ...why }] }),
    { failed: { ...old, outcome: "rejected" } },
    { reply: { status: "submitted", index: 1, refused: [{ at: 0, ...old }] } },
  ];
  reword(t, "is_workflow", "choose for {jobId}");
  for (const answer of answers) assert.deepEqual(shown(received(answer)), ["conflict", "choose for a", "needs_steps", "steps"]);
});

test("a forwarded error without a known name keeps its message, outcome and reason", () => {
  const newer = { code: "conflict", message: "it is new", outcome: "rejected", name: "of_a_later_release", values: {} };
  assert.deepEqual(shown(received({ failed: newer })), ["conflict", "it is new", undefined, undefined]);
  const unsure = received(sent(new PawlError("timeout", "too slow", { outcome: "unknown", reason: "read_unconfirmed" })));
  assert.ok(unsure instanceof PawlError);
  assert.deepEqual([unsure.message, unsure.outcome, unsure.reason], ["too slow", "unknown", "read_unconfirmed"]);
});
