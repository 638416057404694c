// How the dashboard handles API responses, including truncated ones.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { cancelText } from "../../src/descriptions/consequences.ts";
import { Problem, fetchApi, change } from "../../src/dashboard/app/api.ts";

function mockFetch(t: TestContext, response: () => Response): void {
  t.mock.method(globalThis, "fetch", async () => response());
}

test("a truncated response is an error, whatever its status", async (t) => {
  mockFetch(t, () => new Response('[{"job_id": "a"', { status: 200 }));
  await assert.rejects(fetchApi("/jobs"));
});

test("an error status counts even with a bad body", async (t) => {
  mockFetch(t, () => new Response("<html>", { status: 502 }));
  await assert.rejects(fetchApi("/jobs"), (error) => error instanceof Problem && error.status === 502);
});

/** Sends a change to a mock node, using fake timers. The node rejects the first few requests with `code`. `refusals` says how many. */
async function changeAgainst(t: TestContext, code: string, refusals: number): Promise<{ outcome: unknown; requests: number }> {
  let requests = 0;
  mockFetch(t, () => (++requests > refusals ? Response.json("done") : Response.json({ code, outcome: "rejected" }, { status: 503 })));
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const outcomes: unknown[] = [];
  void change("Resuming a", "POST", "/nodes/a/resume")
    .catch((error: Problem) => error.code)
    .then((outcome) => outcomes.push(outcome));
  for (; outcomes.length === 0; await new Promise((resolve) => setImmediate(resolve))) t.mock.timers.runAll();
  return { outcome: outcomes[0], requests };
}

test("a change outlasts an election", async (t) => {
  assert.deepEqual(await changeAgainst(t, "no_quorum", 2), { outcome: "done", requests: 3 });
});

test("a change is refused in the end if no leader is elected", async (t) => {
  assert.deepEqual(await changeAgainst(t, "no_quorum", Infinity), { outcome: "no_quorum", requests: 5 });
});

test("any other error is shown immediately", async (t) => {
  assert.deepEqual(await changeAgainst(t, "overloaded", 1), { outcome: "overloaded", requests: 1 });
});

test("a member that reports no effects may still run a hook", () => {
  assert.match(cancelText(undefined), /unless it has a hook/);
  assert.match(cancelText({}), /^No hook runs/);
});
