// Tests how the dashboard describes dependencies, failures and alerts, and how it parses the forms for them.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { DEFAULT_ALERT, alertChannels, alertCommand, alertDefinition, type AlertKind } from "../../src/dashboard/alerts/channels.ts";
import { graphStatuses, combineStatuses } from "../../src/dashboard/graph/job-states.ts";
import { definitionCommand } from "../../src/dashboard/editor/cli-command.ts";
import { redriveMany } from "../../src/dashboard/runs/dead-letters.ts";
import { lastRun } from "../../src/dashboard/jobs/last-run.ts";
import { alertStatus, describeRecipient } from "../../src/dashboard/alerts/describe.ts";
import type { Alert, Graph, RecentRun } from "../../src/dashboard/app/types.ts";

type Node = Graph["nodes"][number];

const BLOCKED = { state: "blocked" } as const;

function node(job_id: string, last_status: string | null = null, more: Partial<Node> = {}): Node {
  return { job_id, last_status, status: "waiting", state: more.running ? "running" : "idle", running: 0, ...more };
}

test("every job blocked by a failure shows what it waits for, but an on-failure job isn't blocked", () => {
  const edge = { on: "success", met: false } as const;
  const graph: Graph = {
    nodes: [node("a", "failed"), node("b", "completed", BLOCKED), node("c"), node("page", "completed"), node("d", null, { running: 1 })],
    edges: [
      { from: "a", to: "b", ...edge },
      { from: "b", to: "c", ...edge },
      { ...edge, from: "a", to: "page", on: "failure" },
    ],
    more: 0,
  };
  const words = [...graphStatuses(graph)].map(([id, { state, word }]) => `${id}: ${state}: ${word}`);
  assert.deepEqual(words, [
    "a: failed: Failed",
    "b: blocked: Waiting for a",
    "c: blocked: Waiting for b",
    "page: completed: Completed",
    "d: running: Running",
  ]);
  const all = [...graphStatuses(graph).values()];
  assert.deepEqual(combineStatuses(all), { state: "failed", word: "1 failed, 2 blocked" });
  assert.deepEqual(combineStatuses(all.slice(3, 4)), { state: "completed", word: "All completed" });
});

test("a job that the chain's run hasn't reached doesn't show the previous run's result", () => {
  const states = (first: Node, second: Node, met = false): string => {
    const edges = ["ab", "bc", "cd"].map(([from = "", to = ""]) => ({ from, to, on: "success" as const, met: met && from === "a" }));
    const nodes = [first, second, node("c", "failed"), node("d", "completed", BLOCKED)];
    return [...graphStatuses({ nodes, edges, more: 0 }).values()].map(({ state }) => state).join(" ");
  };
  const [a, b] = [node("a", "completed"), node("b", "completed")];
  assert.equal(states(a, b), "completed completed failed blocked");
  assert.equal(states(a, node("b", "completed", { running: 1 })), "completed running waiting waiting");
  assert.equal(states(node("a", "failed", { running: 1 }), b), "running waiting waiting waiting");
  assert.equal(states(a, { ...b, status: "paused", state: "paused" }, true), "completed paused waiting waiting");
  assert.equal(states(node("a", "failed"), { ...b, ...BLOCKED }), "failed blocked blocked blocked");
  assert.equal(states(node("a", "failed"), b), "failed completed failed blocked", "a was set aside");
  assert.equal(states(a, { ...b, state: "waiting", running: 1 }), "completed waiting waiting waiting");
});

test("a job that is waiting normally for others shows its last run", () => {
  const recent: RecentRun[] = [{ execution_id: "x", scheduled_at: "", status: "completed", took_ms: 1 }];
  assert.equal(lastRun({ status: "waiting", state: "idle", recent }).state, "completed");
  assert.equal(lastRun({ status: "waiting", state: "blocked", recent }).word, "Waiting");
});

test("each alert kind has a label, and creates the same job as the CLI", () => {
  const targets: Readonly<Record<AlertKind, string>> = {
    email: "ops@example.com",
    slack: "https://hooks.slack.com/x",
    teams: "https://a.example/x",
    discord: "https://discord.com/x",
    pagerduty: "a".repeat(32),
    "pagerduty-eu": "a".repeat(32),
    webhook: "https://a.example/hook",
    command: "bin/tell",
  };
  const reported = Object.entries(targets).map(([kind, target]) => {
    const made = alertDefinition({ ...DEFAULT_ALERT, kind: kind as AlertKind, target }) as { job_type: string; payload: unknown };
    return [alertChannels[kind as AlertKind].label, describeRecipient(made.job_type, made.payload)];
  });
  assert.deepEqual(reported, [
    ["Email", "ops@example.com"],
    ["Slack", "Slack"],
    ["Teams", "a.example"],
    ["Discord", "Discord"],
    ["PagerDuty", "PagerDuty"],
    ["PagerDuty EU", "PagerDuty"],
    ["Webhook", "a.example"],
    ["Command", "bin/tell"],
  ]);
  const late = { ...DEFAULT_ALERT, target: "a@b.example", on: ["overdue"], after: "1h 30m", pattern: "etl-*", id: "late" };
  assert.deepEqual(alertDefinition(late), {
    job_id: "late",
    job_type: "email",
    payload: { to: "a@b.example" },
    alert: { on: ["overdue"], after: "PT1H30M", match: { job_id: "etl-*" } },
  });
  assert.equal(alertCommand(late), "pawl alert add late --on overdue --after 1h30m --match 'etl-*' --email a@b.example");
  const orders = { ...late, pattern: "", type: "order", skipsChildren: true };
  assert.match(JSON.stringify(alertDefinition(orders)), /"match":{"job_type":"order","skip_children":true}/);
  assert.match(alertCommand(orders), / --type order --skip-children --email /);
  for (const wrong of [{ target: "" }, { on: [] }, { after: "soon" }]) assert.throws(() => alertDefinition({ ...late, ...wrong }));
});

test("a delivery failure outranks an alert's other states", () => {
  const alert: Alert = {
    job_id: "a",
    job_type: "http",
    on: ["failed"],
    match: {},
    after: null,
    at_most_every: "PT5M",
    paused: false,
    pending: 0,
    next_at: null,
    told_at: null,
    muted_until: null,
    error: null,
  };
  const rows = [
    [{ error: "gone", paused: true }, "Not delivered"],
    [{ paused: true }, "Paused"],
    [{ muted_until: "2026-02-12T10:42:18Z", pending: 2 }, "Muted"],
    [{ late: { delivered_at: "2026-02-12T10:42:18Z", waited_ms: 7_000, error: null }, pending: 2 }, "Delivered late"],
    [{ pending: 2 }, "2 to send"],
    [{}, "Nothing sent yet"],
    [{ told_at: "2026-02-12T10:42:18Z" }, "Ready"],
  ] as const;
  for (const [more, word] of rows) assert.equal(alertStatus({ ...alert, ...more }).word, word);
});

test("a job's dependencies are shown as flags", () => {
  const fields = {
    job_type: "noop",
    depends_on: [
      { job_id: "a", on: "success" },
      { job_id: "b", on: "completion" },
    ],
    keep_result: true,
  };
  const reported = "pawl job add --type noop --keep-result --after a --after b:completion";
  assert.equal(definitionCommand(["pawl", "job", "add"], fields), reported);
});

/** Mocks a bulk redrive that rejects one job. Returns the jobs that were requested. */
function mockRedrive(t: TestContext, refused: string): unknown[] {
  const requested: unknown[] = [];
  t.mock.method(globalThis, "fetch", async (_: string, { body }: { body: string }) => {
    const { jobs } = JSON.parse(body) as { jobs: { job_id: string }[] };
    requested.push(...jobs);
    const reported = jobs.filter(({ job_id: id }) => id === refused);
    const why = { code: "conflict", message: "it runs already" };
    return Response.json({ redriven: jobs.length - reported.length, refused: reported.map(({ job_id }) => ({ job_id, ...why })) });
  });
  return requested;
}

test("a bulk redrive lists the jobs that were rejected", async (t) => {
  const ids = Array.from({ length: 1_200 }, (_, i) => `j-${i}`);
  const requested = mockRedrive(t, "j-1100");
  const seen = new Map([
    ["j-0", { execution_id: "x-0", status: "unknown" }],
    ["j-1", { execution_id: "x-1", status: "failed" }],
    ["j-2", { execution_id: "x-2", status: "failed", workflow: true }],
    ["j-3", { execution_id: "x-3", status: "failed", aside_warning: "it has also failed its parent" }],
  ] as const);
  const reported: number[] = [];
  assert.deepEqual(await redriveMany(ids, seen, (done) => reported.push(done)), ["j-1100: it runs already"]);
  assert.deepEqual(reported, [1_000, 1_200]);
  assert.equal(requested.length, 1_200);
  // If a run's outcome is unknown, the redrive request includes its execution id. The user has checked only that run, so a later run must
  // not be redriven in its place.
  assert.deepEqual(requested.slice(0, 2), [{ job_id: "j-0", execution_id: "x-0" }, { job_id: "j-1" }]);
  assert.deepEqual(requested.slice(2, 4), [
    { job_id: "j-2", execution_id: "x-2" },
    { job_id: "j-3", execution_id: "x-3" },
  ]);
});
