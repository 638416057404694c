// Tests how members store the steps and sleeps of HTTP workers (H30).

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { introducedIn } from "../../src/base/state-versions.ts";
import { limits } from "../../src/limits.ts";
import type { CallStep, CallVerdict } from "../../src/worker/remote/calls.ts";
import { batchOf } from "../support/call-starts.ts";
import { detailsOf } from "../../src/worker/startdetails.ts";
import { Cluster, offer, tokensIn, worker } from "./callcluster.ts";

const stepper = { ...worker, offer: { ...offer, steps: true } };
const step = (token: number, name = "charge", value = "7"): CallStep => ({ token, step: { name, kind: "step", value, durationMs: 0 } });

function running(version = introducedIn.steps): { cluster: Cluster; token: number } {
  const cluster = new Cluster(version);
  cluster.call();
  const token = cluster.assign("j");
  assert.deepEqual(tokensIn(cluster.call()), [token]);
  return { cluster, token };
}

function codesIn(verdict: CallVerdict | undefined): unknown {
  if (verdict?.kind === "refused") return verdict.code;
  return verdict?.kind === "taken"
    ? verdict.steps?.map((each) => (typeof each === "object" && "code" in each ? each.code : each))
    : verdict;
}

test("H30b: a step is confirmed as soon as the log has it, and a repeat at another member stores nothing new", () => {
  const { cluster, token } = running();
  const call = { worker: stepper, newest: token, steps: [step(token)], waitMs: 30_000 };
  cluster.isLogMoving = false;
  const response = cluster.open(call);
  cluster.pass(1_000);
  assert.equal(response(), undefined);
  assert.equal(cluster.submitted.length, 2, "the declaration and the step are each submitted once");
  cluster.isLogMoving = true;
  cluster.pass(100);
  assert.deepEqual([codesIn(response()), codesIn(cluster.call(call, 1))], [["stored"], ["stored"]]);
  assert.equal(cluster.machine.state.steps.appended, 1);
});

test("H30b: if a store is refused at once or its outcome is unknown, the worker must repeat the call", () => {
  const { cluster, token } = running();
  const call = { worker: stepper, newest: token, steps: [step(token)] };
  cluster.refusal = new PawlError("overloaded", "too many changes");
  assert.equal(codesIn(cluster.open(call)()), "unavailable");
  cluster.refusal = undefined;
  const response = cluster.open(call);
  for (const [, answer] of cluster.submitted.splice(0)) answer(new PawlError("timeout", "no answer", { outcome: "unknown" }));
  assert.deepEqual([codesIn(response()), codesIn(cluster.call(call))], ["unavailable", ["stored"]]);
});

test("H30a: each step gets its own verdict, and a worker can't store steps for another worker's attempt", () => {
  const { cluster, token } = running();
  const second = cluster.assign("k");
  const steps = [step(second, "big", "x".repeat(limits.stepValueMaxBytes + 1)), step(token), step(second)];
  assert.deepEqual(codesIn(cluster.call({ worker: stepper, steps })), ["too_large", "stored", "stale_token"]);
  assert.deepEqual(codesIn(cluster.call({ worker: { ...stepper, node: "other" }, steps: [step(token, "ship")] })), ["stale_token"]);
});

test("H30b: a step isn't confirmed if its session ends first", () => {
  const { cluster, token } = running();
  cluster.isLogMoving = false;
  const response = cluster.open({ worker: stepper, steps: [step(token)] });
  cluster.machine.entry([{ kind: "nodeLost", session: cluster.session }]);
  cluster.pass(100);
  assert.deepEqual(codesIn(response()), ["stale_token"]);
});

test("H30b: a member that doesn't know a step's token yet doesn't refuse the step", () => {
  const { cluster, token } = running();
  const response = cluster.open({ worker: stepper, steps: [step(token + 1)] });
  cluster.pass(100);
  cluster.assign("k");
  cluster.pass(200);
  assert.deepEqual(codesIn(response()), ["stored"]);
});

test("H30c: a sleep waits for the steps in its call, and the next attempt gets both", () => {
  const { cluster, token } = running();
  const results = [{ token, outcome: "snoozed", snooze: { name: "nap", forMs: 0 } }] as const;
  assert.deepEqual(codesIn(cluster.call({ worker: stepper, newest: token, steps: [step(token)], results })), ["stored"]);
  assert.equal(cluster.stateOf("j"), "sleeping");
  cluster.machine.start(cluster.machine.only("j"), cluster.session);
  const next = cluster.call({ worker: stepper, newest: token }, 1);
  assert.ok(next.kind === "taken" && next.starts !== undefined);
  assert.deepEqual(detailsOf(batchOf(next.starts).details, 0, 1)?.steps?.stored, [
    { name: "charge", kind: "step", value: "7" },
    { name: "nap", kind: "sleep", value: "" },
  ]);
});

test("a worker can declare steps in an open session, even if the first try fails", () => {
  const { cluster, token } = running();
  const { session, machine } = cluster;
  cluster.refusal = new PawlError("overloaded", "too many changes");
  cluster.open({ worker: stepper, newest: token, waitMs: 30_000 });
  cluster.refusal = undefined;
  cluster.pass(200);
  assert.equal(machine.restarted().state.nodes.withSession(session)?.worker?.offer.steps, true);
});
