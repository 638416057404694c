// The shortest sequences on which a release and the model have differed, and the manual's table.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { assertAgreement } from "./compare.ts";
import { copyOf, type Model, type Subject } from "./model.ts";
import { play, type MoveName } from "./moves.ts";
import { pathsOf } from "./sequences.ts";
import { stateOf } from "./views.ts";

const cases: readonly (readonly [string, Subject["kind"], ...MoveName[]])[] = [
  ["a full table makes a one-off job wait", "one-off", "wait at a full table"],
  ["a cancelled job isn't retried", "one-off", "wait", "cancel", "throw"],
  ["a cancelled job isn't repeated elsewhere", "recurring", "wait", "cancel", "lose the worker"],
  ["a debounced job that keeps failing is reported", "one-off", "set", "throw", "set", "throw", "set", "throw", "set"],
  ["a job that is paused in a paused queue doesn't run", "recurring", "pause the queue", "wait", "pause", "resume the queue"],
  ["an application can't end an operator's pause", "one-off", "pause the queue", "pause its own queue", "wait", "resume its own queue"],
  ["an application's pause outlasts an operator's", "recurring", "pause its own queue", "pause the queue", "wait", "resume the queue"],
  ["an update in a paused queue leaves the job due", "chained", "pause the queue", "wait", "update", "pause", "resume the queue"],
  ["a needless resume leaves the job due", "one-off", "pause the queue", "wait", "resume", "pause", "resume the queue"],
  ["a new run waits for a handler that ignores its timeout", "one-off", "wait", "set", "ignore the timeout", "succeed"],
  ["a run that is stopped after its timeout is cancelled", "one-off", "wait", "ignore the timeout", "stop the run", "throw"],
  ["a cancelled run leaves the dead letter", "recurring", "trigger", "throw", "wait", "wait", "throw", "trigger", "stop the run"],
  ["a replaced run leaves the dead letter", "one-off", "wait", "throw", "wait", "throw", "set", "set", "trigger", "throw"],
  ["a schedule waits for a replaced attempt", "recurring", "wait", "cancel", "set", "wait", "succeed"],
  ["a cancelled extra run doesn't free the key", "one-off", "wait", "trigger", "succeed", "stop the run", "enqueue again"],
  ["a summary whose run was stopped wasn't deleted", "summary", "wait", "stop the run"],
  ["a due summary with steps offers no trigger", "summary", "trigger", "step and sleep", "wait", "trigger"],
  ["a paused summary doesn't get its last run by a trigger", "summary", "trigger", "step and sleep", "wait", "pause", "trigger"],
  ["an erased job keeps its id, and can be set", "one-off", "erase", "wait", "succeed", "erase", "enqueue again", "set", "succeed"],
  ["an erased job can't be redriven", "one-off", "wait", "throw", "wait", "throw", "erase", "redrive", "set"],
  ["a cancelled job is erased once its attempt has ended", "one-off", "wait", "cancel", "erase", "succeed", "erase", "enqueue again"],
  ["a job that completes despite a cancellation keeps its id", "one-off", "wait", "cancel", "enqueue again", "succeed", "enqueue again"],
  ["a job that a cancellation keeps from retrying frees its id", "one-off", "wait", "cancel", "throw", "enqueue again"],
  ["a job with steps keeps its id until it is deleted", "one-off", "wait", "step and sleep", "cancel", "enqueue again", "delete and stop"],
  ["stopping the run of a job with steps keeps its id", "one-off", "wait", "step and sleep", "stop the run", "enqueue again"],
  ["a cancellation ends a dead letter", "one-off", "wait", "throw", "wait", "throw", "cancel", "redrive", "enqueue again"],
  ["a group's item can be cancelled", "group item", "cancel"],
];

for (const [name, kind, ...sequence] of cases) test(name, () => assertAgreement({ kind, isAtMostOnce: false }, sequence));

test("a summary that completed despite a cancellation, and then failed, wasn't deleted", () =>
  assertAgreement({ kind: "summary", isAtMostOnce: true }, ["wait", "cancel all", "succeed", "summarize", "wait"]));

test("a job that is set during a cancelled attempt doesn't inherit that cancellation's outcome", async () => {
  const replaced: MoveName[] = ["wait", "cancel", "set", "wait", "wake all", "trigger", "succeed"];
  await assertAgreement({ kind: "one-off", isAtMostOnce: false, hasHooks: true }, [...replaced, "delete and stop"]);
});

test("deleting a cancelled job frees its key, also if that stops its attempt", () =>
  assertAgreement({ kind: "one-off", isAtMostOnce: false, hasHooks: true }, ["wait", "cancel", "delete and stop", "enqueue again"]));

test("no step begins after a cancellation, so the key is free", () =>
  assertAgreement({ kind: "one-off", isAtMostOnce: false }, ["wait", "cancel", "step and sleep", "enqueue again"]));

test("a break ends when the node is back, even if no job is due then", async () => {
  const outage: MoveName[] = ["declare in a set", "lose the worker", "wait", "remove from the set", "declare in a set", "start the worker"];
  await assertAgreement({ kind: "recurring", isAtMostOnce: true }, [...outage, "wait"]);
});

test("once a replaced run is lost, the failures of all runs count", async () => {
  const loss: MoveName[] = ["wait", "set", "trigger", "lose the worker", "start the worker"];
  await assertAgreement({ kind: "one-off", isAtMostOnce: false }, [...loss, "wait", "wake", "set", "throw"]);
});

test("the loss of a replaced run isn't a failure, even if it runs at most once", async () => {
  const failures: MoveName[] = ["wait", "set", "throw", "set", "throw"];
  await assertAgreement({ kind: "one-off", isAtMostOnce: true }, [...failures, "set", "lose the worker", "start the worker"]);
});

test("the redrive of an extra run is extra too, so cancelling it neither frees the key nor removes a dead letter", async () => {
  const subject = { kind: "one-off", isAtMostOnce: true } as const;
  await assertAgreement(subject, ["wait", "trigger", "succeed", "throw", "redrive", "throw", "redrive", "stop the run", "enqueue again"]);
  await assertAgreement(subject, ["trigger", "throw", "wait", "redrive", "throw", "stop the run"]);
});

test("a job that was due before a pause may run again when its upstream job catches up", async () => {
  const sequence: MoveName[] = ["trigger", "wait", "pause the cluster", "stop the run", "wait", "resume the cluster"];
  await assertAgreement({ kind: "chained", isAtMostOnce: false }, sequence);
});

test("a summary that is due gets its run while a hook waits, since only a one-off job waits for hooks", async () => {
  await assertAgreement({ kind: "summary", isAtMostOnce: false, hasHooks: true }, ["trigger", "wait", "lose the worker", "stop the run"]);
});

/** What a move does, in the words of the manual's table. */
function effectOf(before: Model, name: MoveName): string {
  const model = copyOf(before);
  const reply = play(model, name);
  if (reply === "refused") return "–";
  if (reply === "kept") return "kept";
  if (name === "trigger") return "extra run";
  if (name === "pause") return model.runs.length > 0 ? "run goes on" : "held";
  if (model.calls.length > 0) return "runs now";
  if (model.runs[0]?.lastBecause === undefined) return stateOf(model);
  return model.job?.isDue ? "runs afterward" : "last attempt";
}

test("the manual's table for a one-off job is the model's", () => {
  const states = ["scheduled", "held", "running", "retrying", "sleeping", "dead letter", "completed", "cancelled", "expired"];
  const columns: MoveName[] = ["enqueue again", "set", "cancel", "pause", "wake", "trigger", "redrive"];
  const models = pathsOf({ kind: "one-off", isAtMostOnce: false }).map(({ model }) => model);
  const rows = states.map((state) => {
    const model = models.find((each) => stateOf(each) === state) as Model;
    return `| ${[state, ...columns.map((name) => effectOf(model, name))].join(" | ")} |`;
  });
  const page = readFileSync(new URL("../../docs/changing-jobs.md", import.meta.url), "utf8");
  assert.ok(page.includes(rows.join("\n")), rows.join("\n"));
});
