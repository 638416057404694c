// Tests on a real node that an invalid step or sleep fails only its own run, with an error that names the step or sleep. Everything else in
// the worker's request is accepted.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TakeAnswer } from "../../src/client/index.ts";
import { TOKEN, layOut, until } from "../support/processes.ts";

/**
 * A test case. The attempt sends a valid step, then `step`, and then its result. `ends` must match the run's resulting status and error.
 */
type Row = { readonly step?: object; readonly snooze?: object; readonly code?: string; readonly ends: RegExp };

const BAD_NAMES = ["", "a\nb", "a\ud800", "\ufeffa", "é".repeat(65), `a${"😀".repeat(20_000)}`];
const BAD_DELAYS = ["", "soon", "-5s", "NaNms", "P1Y", "1\udc00s", "9".repeat(50_000), `${"9".repeat(30)}w`, "367d"];
const BAD_TIMES = ["Invalid Date", "2030-01-01T00:00", "+275760-09-13T00:00:00.000Z", "9999-12-31T23:59:59Z", `a${"😀".repeat(99)}`];

const rows: readonly Row[] = [
  ...BAD_NAMES.map((name) => ({ step: { name }, code: "invalid", ends: /^failed step ".*": a step's name must be/ })),
  ...BAD_NAMES.map((sleep) => ({ snooze: { sleep }, ends: /^failed sleep ".*": a step's name must be/ })),
  ...BAD_DELAYS.map((after) => ({ snooze: { sleep: "nap", retry_after: after }, ends: /^failed sleep "nap"/ })),
  ...BAD_TIMES.map((time) => ({ snooze: { sleep: "nap", until: time }, ends: /^failed sleep "nap"/ })),
  ...[-1, 0.5, 1e300, "INFINITE"].map((ms) => ({ step: { name: "timed", duration_ms: ms }, ends: /^completed/ })),
  { step: { name: "big", value: "é".repeat(131_073) }, code: "too_large", ends: /^failed step "big" returned 262146 bytes/ },
  { step: { name: "half", value: '"\udc80"' }, code: "invalid", ends: /^failed step "half": .* surrogate/ },
  { step: { name: "é".repeat(64), value: "é".repeat(131_072) }, ends: /^completed/ },
  { step: { name: "__proto__", value: "{not JSON", failed: true }, ends: /^completed/ },
  { snooze: { retry_after: "367d" }, ends: /^failed a snooze must end within a year/ },
  { snooze: { retry_after: "2d", error: "\u0001".repeat(9_000) }, ends: /^retrying/ },
  { snooze: { sleep: "nap", retry_after: "365d", duration_ms: "INFINITE" }, ends: /^sleeping/ },
  { snooze: { sleep: "nap", until: "0000-01-01T00:00:00Z" }, ends: /^(sleeping|running)/ },
];

test("bad steps and sleeps fail only their own runs", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const take = async (fields: object): Promise<TakeAnswer> => {
    const body = JSON.stringify({ instance: "12345678", types: ["t"], slots: rows.length, features: ["steps"], ...fields });
    const response = await fetch(`${nodes[0]?.api}/api/v1/workers/w/take`, {
      method: "POST",
      headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
      body: body.replaceAll('"INFINITE"', "1e999"),
    });
    assert.equal(response.status, 200, await response.clone().text());
    return (await response.json()) as TakeAnswer;
  };
  await until("steps are offered", 20_000, async () => (await take({})).features?.includes("steps"));
  await Promise.all(rows.map((_, at) => client.jobs.submit({ job_type: "t", payload: { at }, schedule_time: new Date().toISOString() })));
  await until("every run has started", 20_000, async () => (await take({})).attempts.length === rows.length);
  const runs = (await take({})).attempts.map((attempt) => ({ ...attempt, ...(rows[(attempt.payload as { at: number }).at] as Row) }));

  const steps = runs.flatMap(({ token, step = { name: "second" } }) => [{ name: "first" }, step].map((each) => ({ token, ...each })));
  const results = runs.map(({ token, snooze }) => ({ token, ...(snooze && { outcome: "snoozed", ...snooze }) }));
  const answer = await take({ steps, results, limit: 0 });
  assert.deepEqual(
    [answer.confirmed, answer.steps?.map(({ stored, code }) => stored || code)],
    [runs.map(({ token }) => token), runs.flatMap(({ code }) => [true, code ?? true])],
  );
  await take({ steps, results, limit: 0 });
  for (const { execution_id: id, ends } of runs) {
    const { status, detail, error } = await client.executions.get(id);
    assert.match(`${status === "queued" ? detail : status} ${error}`, ends);
  }
});
