// Tests which revisions of a job are kept and what limits apply. Also checks that older state versions keep no revisions.

import assert from "node:assert/strict";
import { test } from "node:test";
import { storedRevisions, specOfRevision, revisionHistory } from "../../src/api/revisions/routes.ts";
import { utf8Bytes, utf8Text } from "../../src/base/bytes.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { specBytes } from "../../src/definition/stored.ts";
import type { Command } from "../../src/jobs/command.ts";
import { ownCommit, type SetRow } from "../../src/jobs/managed/types.ts";
import { applyUndo, readChanges, undoOf } from "../../src/jobs/past.ts";
import { findSet } from "../../src/jobs/managed/table.ts";
import type { JobView } from "../../src/jobs/views.ts";
import { showJob } from "../../src/jobs/views/show.ts";
import { limits } from "../../src/limits.ts";
import { BodyPlay } from "./bodyplay.ts";
import { daily, fieldsOf, HOUR, hourly, Machine, NOON, SECOND, spec } from "./machine.ts";

const fullAccess = { seesPayload: true, seesNames: true };

function newMachine(version = 3): Machine {
  const made = new Machine();
  made.entry([{ kind: "raiseVersion", to: version }]);
  made.create("report", spec(hourly), NOON + HOUR);
  return made;
}

function run(on: Machine, principal: string, command: Command): void {
  const event = { book: "work", action: "job.update", target: "report" } as const;
  assert.equal(on.one({ kind: "as", actor: { number: 0, principal, index: 0 }, event, command }).kind, "done");
}

function save(on: Machine, fields: Partial<JobSpec>, schedule = hourly): void {
  const change = { ref: on.ref("report"), nextDueMs: NOON + HOUR, reschedule: true, ...fieldsOf({ ...spec(schedule), ...fields }) };
  run(on, "anna", { kind: "update", key: undefined, ...change });
}

const view = (on: Machine): JobView => showJob(on.state, on.job("report"), undefined);
const numbers = (on: Machine): number[] => storedRevisions(view(on)).map(({ revision }) => revision);

test("an undo restores exactly the older fields", () => {
  const objects = [[1, 1], [1], { a: 1, b: 2 }, { b: 2, a: 1 }, JSON.parse('{"__proto__":1}')];
  const values = [undefined, null, "", "a", "aa", "aba", "😀", "😁", ...objects];
  for (const older of values) {
    for (const newer of values) {
      const [from, to] = [older, newer].map((payload) => utf8Bytes(JSON.stringify({ type: "noop", payload }))) as [Uint8Array, Uint8Array];
      const stored = JSON.parse(utf8Text(utf8Bytes(JSON.stringify(undoOf(from, to) ?? []))));
      assert.equal(utf8Text(applyUndo(to, stored)), utf8Text(from));
    }
  }
});

test("each revision has its author and its changes, after a restart too", () => {
  let on = newMachine();
  assert.equal(view(on).past, undefined, "a job that was never changed stores nothing");
  save(on, { description: "sales" });
  save(on, { description: "sales" });
  save(on, {});
  on = on.restarted();
  const at = new Date(NOON).toISOString();
  const changed = { at, action: "changed", by: "anna" };
  assert.deepEqual(revisionHistory(view(on), fullAccess), [
    { revision: 4, ...changed, changes: [{ field: "description", from: "sales", to: "" }], same_as: 1 },
    { revision: 2, ...changed, changes: [{ field: "description", from: "", to: "sales" }] },
    { revision: 1, at, action: "created", by: null, changes: [] },
  ]);
  assert.equal(specOfRevision(view(on), 3, "to").description, "sales");
  assert.throws(() => specOfRevision(view(on), 5, "to"), /revision 5 doesn't exist: report has revisions 1 to 4/);
});

test("the oldest revisions are dropped, and edits never push out a pause", () => {
  const on = newMachine();
  run(on, "ben", { kind: "pause", key: undefined, ref: on.ref("report"), specJson: specBytes({ ...spec(hourly), paused: true }) });
  for (let edit = 1; edit <= limits.revisionsKeptMax + 5; edit++) save(on, { description: `edit ${edit}` });
  assert.deepEqual([numbers(on).length, numbers(on).at(-1)], [limits.revisionsKeptMax + 1, 7]);
  assert.equal(specOfRevision(view(on), 7, "to").description, "edit 5");
  assert.throws(() => specOfRevision(view(on), 6, "to"), /no longer kept/);
  assert.deepEqual(
    [revisionHistory(view(on), fullAccess).at(-1)?.truncated, revisionHistory(view(on), fullAccess).at(-1)?.by],
    [true, "anna"],
  );
  assert.deepEqual(readChanges(view(on), 0)?.turns[0], { atMs: NOON, did: "pause", by: "ben" });
});

test("a small change of a large payload is small, and of large ones only the last is kept", () => {
  const on = newMachine();
  const script = "echo\n".repeat(10_000);
  for (const line of ["a", "b", "c"]) save(on, { payload: { script: script + line + script } });
  assert.deepEqual(numbers(on), [4, 3, 2, 1]);
  assert.ok((view(on).past?.length ?? 0) < 600);
  for (const letter of ["x", "y"]) save(on, { payload: letter.repeat(limits.revisionsKeptMaxBytes) });
  assert.deepEqual(numbers(on), [6, 5]);
  assert.equal(specOfRevision(view(on), 5, "to").payload, "x".repeat(limits.revisionsKeptMaxBytes));
});

test("state version 2 stores what it always did, and revisions begin with the upgrade", () => {
  const on = newMachine(2);
  save(on, { description: "one" });
  assert.equal(view(on).past, `{"sinceMs":${NOON},"turns":[]}`);
  save(on, {}, daily);
  const turn = `{"atMs":${NOON},"did":"reschedule","by":"anna","schedule":${JSON.stringify(hourly)}}`;
  assert.equal(view(on).past, `{"sinceMs":${NOON},"turns":[${turn}]}`);
  on.entry([{ kind: "raiseVersion", to: 3 }]);
  save(on, { description: "two" }, daily);
  assert.deepEqual(revisionHistory(view(on), fullAccess).at(-1), {
    revision: 3,
    at: null,
    action: "changed",
    by: null,
    changes: [],
    truncated: true,
  });
  assert.deepEqual(numbers(on), [4, 3]);
});

test("without the rights, a reader learns only that the payload changed, and no name", () => {
  const on = newMachine();
  save(on, { payload: { password: "one", user: "two" } });
  const [newest] = revisionHistory(view(on), { seesPayload: false, seesNames: false });
  assert.deepEqual([newest?.by, newest?.changes], [null, [{ field: "payload", hidden: true }]]);
});

test("an apply that names no commit isn't credited to the one before it", () => {
  const on = newMachine();
  const commits = [{ id: "aaaaaaa", atMs: NOON }, undefined, { id: "bbbbbbb", atMs: NOON }].map((commit) => {
    const text = JSON.stringify({ set: "shop", plannedOn: findSet(on.state, "shop")?.version ?? 0, commit });
    run(on, "ci", { kind: "manageBegin", key: undefined, text });
    return ownCommit(findSet(on.state, "shop") as SetRow);
  });
  assert.deepEqual(commits, ["aaaaaaa", undefined, "bbbbbbb"]);
});

/** Sets a reminder once after each gap, each time for a later hour. Returns the hours of its revisions, newest first. */
async function movedAfter(play: BodyPlay, gapsMs: readonly number[]): Promise<number[]> {
  for (const gapMs of gapsMs) {
    const hour = 1 + ((await play.job("reminder"))?.revision ?? 0);
    play.machine.clockMs += gapMs;
    play.set("reminder", { ...play.specOf(), schedule: { kind: "at", atMs: NOON + hour * HOUR } });
  }
  return (await play.revisions("reminder")).map(({ spec: { schedule } }) => (schedule.kind === "at" ? (schedule.atMs - NOON) / HOUR : 0));
}

test("a one-off job keeps its earlier times until it is debounced, and again afterwards", async () => {
  const play = new BodyPlay(8);
  assert.deepEqual(await movedAfter(play, [0, 0, 0]), [3, 2, 1]);
  assert.deepEqual(await movedAfter(play, Array(5).fill(2 * SECOND)), [8, 7, 6, 5, 4, 3, 2, 1]);
  assert.deepEqual(await movedAfter(play, [50, 50]), [10, 9]);
  assert.deepEqual(await movedAfter(play, [5 * SECOND]), [11, 10, 9]);
  assert.deepEqual(await movedAfter(play, [5 * SECOND]), [12, 11]);
  assert.deepEqual(await movedAfter(new BodyPlay(7), [0, SECOND, SECOND]), [3, 2]);
});

test("a one-off job that has run keeps its earlier times, unless its id is used again and again", async () => {
  const play = new BodyPlay(8);
  const runAndMove = (): Promise<number[]> => {
    play.machine.clockMs = play.machine.state.jobs.dueAtMs[play.machine.job("reminder")] as number;
    assert.notEqual(play.run("reminder"), 0);
    return movedAfter(play, [SECOND]);
  };
  await movedAfter(play, [0, 0, 0]);
  assert.deepEqual(await runAndMove(), [4, 3, 2, 1]);
  await movedAfter(play, [SECOND, SECOND]);
  assert.deepEqual(await runAndMove(), [7, 6]);
});
