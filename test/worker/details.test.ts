// Tests the details of failed runs in alert messages: how they are fetched and worded, and that hostile output is harmless.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { OutputPart } from "../../src/api/backend.ts";
import { alertForms } from "../../src/protocol/alert-channels.ts";
import type { News, StoredNewsEvent } from "../../src/jobs/about.ts";
import type { Answer } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { investigator } from "../../src/threads/alertcontext.ts";
import type { OutputSources } from "../../src/threads/outputsearch.ts";
import { latenessOf, type Briefing, type FailedRun } from "../../src/worker/alerts/context.ts";
import { detailedText, discordStyle, plainStyle, slackStyle } from "../../src/worker/alerts/templates.ts";
import { alertPayload } from "../../src/worker/alerts/webhook.ts";
import { tailOf } from "../../src/worker/alerts/output-tail.ts";
import { HandMade, TestSystem, runnerWith, settled, startBatch, stopBatch } from "./fixtures.ts";

const atMs = Date.UTC(2026, 11, 20, 2, 10);
const failed: StoredNewsEvent = { event: "failed", atMs, jobId: "load", executionId: "x-1", attempts: 2, text: "exit code 3" };
const news: News = { events: [failed], more: 0 };
const briefing: Briefing = {
  ...news,
  timeZone: "Europe/Berlin",
  dashboardUrl: "https://pawl.example.com",
  runs: [{ executionId: "x-1", nodeId: "b", output: "reading\ndisk full" }],
};

function numbered(word: string, from: number, to: number): string[] {
  return Array.from({ length: to - from + 1 }, (_, at) => `${word} ${from + at}`);
}

test("runs that a restore left unknown aren't said to have failed", () => {
  const restored = { event: "failed", atMs, jobId: "load", text: "restore" } as const;
  assert.match(detailedText({ events: [restored], more: 0 }), /^load has an unknown outcome at .*: a backup was restored, /);
});

test("a failure is described with its time, node, output and next step", () => {
  assert.deepEqual(detailedText({ ...briefing, events: [failed, { ...failed, executionId: "x-2" }], more: 5 }).split("\n"), [
    "load failed at 2026-12-20 03:10:00 CET after 2 attempts: exit code 3",
    "Run x-1 on node b",
    "Last lines of output:",
    "| reading",
    "| disk full",
    "Full output: pawl execution logs x-1",
    "Dashboard: https://pawl.example.com/executions/x-1",
    "",
    "load failed at 2026-12-20 03:10:00 CET after 2 attempts: exit code 3 (run x-2)",
    "and 5 more",
  ]);
  assert.match(detailedText({ ...briefing, timeZone: "Mars/Olympus" }), /^load failed at 2026-12-20 02:10:00 UTC /);
});

test("services get the details, a webhook gets them as new fields, and a user's {{text}} stays short", () => {
  const sent = (payload: object): string => JSON.stringify(alertPayload(payload, briefing, "x-9"));
  const url = "https://example.com/hook";
  const forms = [alertForms.slack(url), alertForms.teams(url), alertForms.discord(url), alertForms.pagerduty("k".repeat(32))];
  for (const { payload } of [...forms, { payload: { url, body: "{{details}}" } }]) assert.match(sent(payload), /disk full/);
  assert.doesNotMatch(sent({ url, body: { text: "{{text}}" } }), /disk full/);
  const { body } = JSON.parse(sent({ url })) as { body: { text: string; details: string; events: object[] } };
  assert.equal(body.text, "load failed at 2026-12-20T02:10:00.000Z after 2 attempts: exit code 3");
  assert.equal(body.details, detailedText(briefing));
  assert.deepEqual(body.events, [
    {
      event: "failed",
      at: "2026-12-20T02:10:00.000Z",
      job_id: "load",
      execution_id: "x-1",
      attempts: 2,
      text: "exit code 3",
      node_id: "b",
      output: "reading\ndisk full",
      logs_command: "pawl execution logs x-1",
      dashboard_url: "https://pawl.example.com/executions/x-1",
    },
  ]);
});

test("the longest message fits every service, keeps the last line of output, and counts every event", () => {
  for (const filler of ["e", "*", "`", "😀"]) {
    for (const count of [1, 2, 3, 4, limits.alertEventsMax]) {
      const text = filler.repeat(512);
      const events = numbered("", 1, count).map((_, n) => ({ ...failed, jobId: `${n}`.padEnd(128, "_"), executionId: `x-${n}`, text }));
      const output = tailOf([{ stream: "stdout", text: `${`${text}\n`.repeat(30)}the end` }]);
      const runs = events.slice(0, limits.alertRunsMax).map(({ executionId }) => ({ executionId, nodeId: "n".padEnd(63, "_"), output }));
      const dashboardUrl = "https://".padEnd(limits.dashboardUrlMaxChars, "a");
      const notes = { late: { ageMs: 9e7, attempt: 300 }, undelivered: { count: 99_000, error: text } };
      for (const style of [plainStyle, slackStyle, discordStyle]) {
        const shown = detailedText({ events, more: 1_000, runs, dashboardUrl, ...notes }, style);
        assert.ok(shown.length <= style.maxChars && shown.isWellFormed(), `${shown.length} of ${style.maxChars}`);
        assert.match(shown, /the end/);
        const counted = Number(/and ([\d,]+) more$/.exec(shown)?.[1]?.replace(",", ""));
        assert.equal(counted + (shown.match(/[Rr]un x-/g)?.length ?? 0), 1_000 + count);
      }
    }
  }
});

test("output can't end its code block in Discord", () => {
  const runs = [{ executionId: "x-1", output: "`````\n[click](https://evil.example)\n```" }];
  const [before, inside, after, ...rest] = detailedText({ ...news, runs }, discordStyle).split("```");
  assert.deepEqual(
    [before, inside, after].map((part) => part?.includes("click")),
    [false, true, false],
  );
  assert.deepEqual(rest, []);
});

test("the streams share 20 lines, with errors last", () => {
  const tail = (out: number, err: number): string[] =>
    tailOf([
      { stream: "stderr", text: numbered("err", 1, err).join("\n") },
      { stream: "stdout", text: `${numbered("out", 1, out).join("\n")}\n\n` },
    ]).split("\n");
  assert.deepEqual(tail(50, 0), numbered("out", 31, 50));
  assert.deepEqual(tail(50, 2), [...numbered("out", 33, 50), ...numbered("err", 1, 2)]);
  assert.deepEqual(tail(50, 50), [...numbered("out", 41, 50), ...numbered("err", 41, 50)]);
});

test("escape sequences, control characters and progress bars are removed from output", () => {
  const text = "\u001b[1;31mred\u001b[0m\0\u202e\ud800\r\n10%\r100%\n\u001b]8;;https://evil.example\u001b\\link\u001b]8;;\u0007\ta\u2028b";
  assert.equal(tailOf([{ stream: "stdout", text }]), "red\ufffd\n100%\nlink  ab");
  assert.equal(tailOf([{ stream: "stdout", text: "x".repeat(100_000) }]).length, limits.alertOutputLineMaxChars);
});

test("a message is late a minute after it was due, but not for waiting out its interval", () => {
  const everyMs = 300_000;
  const late = (dueAfterMs: number, nowAfterMs: number): unknown => {
    return latenessOf(news, { dueAtMs: atMs + dueAfterMs, nowMs: atMs + nowAfterMs, everyMs, attempt: 2 })?.ageMs;
  };
  assert.deepEqual([late(1_000, 5_000), late(1_000, 61_000)], [undefined, 61_000]);
  assert.deepEqual([late(everyMs, everyMs + 5_000), late(3_600_000, 3_600_000)], [undefined, 3_600_000]);
});

type Cluster = {
  readonly ranOn?: string;
  readonly execution?: { readonly attempt: number; readonly status: string; readonly removal?: string };
  readonly job?: { readonly namespace?: string; readonly createdAtMs?: number };
  /** The stored output on each member. A member that isn't listed never responds. */
  readonly kept?: Readonly<Record<string, readonly OutputPart[] | "away">>;
  readonly includesOutput?: boolean;
};

/**
 * Fetches the details of the failed run x-1 on behalf of an alert. The alert runs as execution x-9 on member "a". Returns the details,
 * followed by the members that were asked.
 */
async function fetchDetails(cluster: Cluster): Promise<[FailedRun?, ...string[]]> {
  const { ranOn = "b", execution = { attempt: 2, status: "failed" }, job = {}, kept = {}, includesOutput = true } = cluster;
  const { namespace = "ops", createdAtMs = 0 } = job;
  const queried: string[] = [];
  const sources: OutputSources = {
    self: "a",
    query: async (query) =>
      Object.assign({ kind: query.kind } as Answer, {
        nodes: [],
        cluster: { members: [{ id: "a" }, { id: "b" }, { id: "c" }] },
        execution: "executionId" in query && query.executionId === "x-9" ? { jobId: "page", news } : { nodeId: ranOn, ...execution },
        job: "jobId" in query && query.jobId === "page" ? { spec: { namespace: "ops" } } : { spec: { namespace, class: {} }, createdAtMs },
      }),
    own: async () => undefined,
    ask: (node) =>
      new Promise((resolve) => {
        queried.push(node);
        const parts = kept[node];
        if (parts !== undefined) resolve(parts === "away" ? { parts: undefined, isAway: true } : { parts });
      }),
  };
  const system = new TestSystem();
  const found = investigator(sources, { includesOutput }, system)("x-9", limits.alertFetchMs);
  await settled();
  system.advance(limits.alertFetchMs);
  return [(await found)?.runs?.[0] as FailedRun, ...queried];
}

const written = [1, 2].map((attempt): OutputPart => ({ attempt, stream: "stdout", text: `attempt ${attempt}\n`, truncated: false }));

test("the last attempt's output comes from the member that ran it, or from any member for a worker", async () => {
  const run = { executionId: "x-1", output: "attempt 2" };
  assert.deepEqual(await fetchDetails({ kept: { b: written } }), [{ ...run, nodeId: "b" }, "b"]);
  assert.deepEqual(await fetchDetails({ ranOn: "w1", kept: { c: written } }), [{ ...run, nodeId: "w1" }, "b", "c"]);
  assert.deepEqual(await fetchDetails({ kept: { b: [] } }), [{ ...run, nodeId: "b", output: "" }, "b"]);
});

test("the output is that of the attempt that failed, although the event's count leaves out sleeps or includes replaced runs", async () => {
  const kept = { b: [1, 2, 3, 4].map((attempt) => ({ ...(written[0] as OutputPart), attempt, text: `attempt ${attempt}` })) };
  const outputOf = async (attempt: number, status: string): Promise<unknown> =>
    (await fetchDetails({ kept, execution: { attempt, status } }))[0]?.output;
  assert.equal(await outputOf(4, "failed"), "attempt 4");
  assert.equal(await outputOf(1, "cancelled"), "attempt 1");
  assert.equal(await outputOf(4, "running"), "attempt 3");
  assert.equal(await outputOf(4, "completed"), "attempt 3");
});

test("a member that is dead or silent doesn't hold up the message", async () => {
  const run = { executionId: "x-1", nodeId: "b", outputError: "couldn't be fetched: no answer from b" };
  assert.deepEqual(await fetchDetails({ kept: { b: "away" } }), [run, "b"]);
  assert.deepEqual(await fetchDetails({}), [run, "b"]);
  assert.match(detailedText({ ...news, runs: [run] }), /\nThe output couldn't be fetched: no answer from b\.\nFull output: pawl /);
});

test("no output is fetched of another namespace, of an earlier job with the same id, or with the setting off", async () => {
  const kept = { b: written };
  for (const cluster of [{ job: { namespace: "billing" } }, { job: { createdAtMs: atMs + 1 } }, { includesOutput: false }]) {
    const [run, ...queried] = await fetchDetails({ ...cluster, kept });
    assert.deepEqual([run?.nodeId, run?.output, queried], ["b", undefined, []]);
  }
});

test("H35c: no output is fetched of a run that was erased, or is past its keep", async () => {
  for (const removal of ["erased", "expired"]) {
    const [run, ...queried] = await fetchDetails({ kept: { b: written }, execution: { attempt: 2, status: "failed", removal } });
    assert.deepEqual([run?.output, queried], [undefined, []]);
  }
});

test("an alert leaves most of its timeout for delivery, goes out without findings, and isn't sent once it is cancelled", async () => {
  const executor = new HandMade();
  const allowed: number[] = [];
  const { runner, rows } = runnerWith([executor], 100, undefined, async (_, withinMs) => void allowed.push(withinMs));
  const start = { type: "hand", details: { news } };
  runner.start(
    startBatch([
      { ...start, sequence: 1, token: 1, timeoutMs: 1_000 },
      { ...start, sequence: 2, token: 2 },
    ]),
  );
  runner.stop(stopBatch(2, 2));
  await settled();
  assert.deepEqual(allowed, [250, limits.alertFetchMs]);
  assert.deepEqual(
    executor.contexts.map((context) => context.news?.runs),
    [[{ executionId: "x-1", outputError: "couldn't be fetched" }]],
  );
  assert.deepEqual(
    rows().map(({ sequence, outcome }) => [sequence, outcome]),
    [[2, "cancelled"]],
  );
});
