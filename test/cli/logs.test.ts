// Tests which run `pawl job logs` picks, and how `pawl job ls` shows a job's last result.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeServer, ranWith, type Canned } from "./helpers.ts";

const at = "2026-11-21T09:00:00.000Z";
const job = { body: { job_id: "a", status: "scheduled" } };

function run(id: string | null, status: string, error: string | null = null): object {
  const hasStarted = ["running", "failed", "completed"].includes(status);
  return { execution_id: id, status, error, scheduled_at: at, start_time: hasStarted ? at : null, attempt: hasStarted ? 1 : 0 };
}

function followed(text: string): Canned {
  const events = [
    ["output", { attempt: 1, stream: "stdout", text }],
    ["end", { status: "completed" }],
  ] as const;
  return { text: events.map(([event, data]) => `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`).join("") };
}

test("job logs prints the newest run that has started, and names it on stderr", async (t) => {
  const parts = [{ attempt: 1, stream: "stdout", text: "out\n", truncated: false }];
  const unstarted = [run("c-4", "queued"), run(null, "skipped"), run("c-3", "cancelled")];
  const runs = [...unstarted, run("c-2", "failed", "exit 1"), run("c-1", "completed")];
  const { env } = await fakeServer(t, {
    "GET /api/v1/jobs/a": job,
    "GET /api/v1/executions": { body: runs },
    "GET /api/v1/executions/c-2": { body: runs[3] },
    "GET /api/v1/executions/c-2/logs": { body: parts },
    "GET /api/v1/executions/c-4/logs": followed("new\u0007\n"),
  });
  const stderr = "run c-2, started 2026-11-21 09:00:00Z, failed: exit 1\n";
  assert.deepEqual(await ranWith(["job", "logs", "a"], { env }), { code: 0, stdout: "out\n", stderr });
  assert.deepEqual(JSON.parse((await ranWith(["job", "logs", "a", "--json"], { env })).stdout), parts);
  const following = await ranWith(["job", "logs", "-f", "a"], { env, isTTY: true });
  assert.equal(following.stdout, "new^G\n", "a queued run is followed, and can't control the terminal");
  assert.deepEqual(await ranWith(["job", "logs", "c-2"], { env }), { code: 0, stdout: "out\n", stderr });
  assert.equal((await ranWith(["job", "logs", "b"], { env })).code, 4);
});

test("job logs says when there is no run, and -f waits for the first one", async (t) => {
  let asked = 0;
  const { env } = await fakeServer(t, {
    "GET /api/v1/jobs/a": job,
    "GET /api/v1/jobs/p": { body: { status: "paused" } },
    "GET /api/v1/executions": () => ({ body: ++asked < 5 ? [] : [run("c-2", "queued"), run("c-1", "running")] }),
    "GET /api/v1/executions/c-1/logs": followed("first\n"),
  });
  const none = await ranWith(["job", "logs", "a"], { env });
  assert.deepEqual([none.code, none.stdout], [0, ""]);
  assert.match(none.stderr, /^a hasn't run yet.*pawl job why a\n$/);
  assert.match((await ranWith(["job", "logs", "p", "-f"], { env })).stderr, /^p hasn't run yet/);
  const waited = await ranWith(["job", "logs", "a", "-f"], { env });
  assert.equal(waited.stdout, "first\n");
  assert.match(waited.stderr, /^waiting for the first run of a.*\nrun c-1, .*running\ncompleted\n$/);
});

test("job ls shows the time and the result of a run that was triggered", async (t) => {
  const listed = { ...job.body, schedule_time: null, last_run: null, recent: [run("c-1", "failed")] };
  const { env } = await fakeServer(t, { "GET /api/v1/jobs": { body: [listed] } });
  assert.match((await ranWith(["job", "ls"], { env })).stdout, /^a +scheduled +2026-11-21 09:00:00Z +failed$/m);
});

test("job logs of a run without output is no error", async (t) => {
  const { env } = await fakeServer(t, {
    "GET /api/v1/jobs/a": job,
    "GET /api/v1/executions": { body: [run("c-1", "completed")] },
    "GET /api/v1/executions/c-1/logs": { status: 404, body: { code: "not_found", detail: "no output is kept of execution c-1" } },
  });
  const { code, stdout, stderr } = await ranWith(["job", "logs", "a"], { env });
  assert.deepEqual([code, stdout, stderr.split("\n")[1]], [0, "", "It printed nothing, or its output is no longer kept."]);
  assert.equal((await ranWith(["job", "logs", "a", "--json"], { env })).stdout, "[]\n");
});

test("a terminal sees where each attempt begins and ends; a pipe gets the output alone", async (t) => {
  const parts = [1, 2].map((attempt) => ({ attempt, stream: "stdout", text: "out", truncated: false }));
  const { env } = await fakeServer(t, { "GET /api/v1/executions/c-1/logs": { body: parts } });
  const logs = ["execution", "logs", "c-1"];
  assert.deepEqual(await ranWith(logs, { env }), { code: 0, stdout: "outout", stderr: "" });
  const stderr = "--- attempt 1 ---\n--- attempt 2 ---\n";
  assert.deepEqual(await ranWith(logs, { env, isTTY: true }), { code: 0, stdout: "out\nout\n", stderr });
});
