// Tests what alerts send to chat and paging services, and how their responses are handled. A local server stands in for them.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { after, test } from "node:test";
import { alertForms, type AlertForm } from "../../src/protocol/alert-channels.ts";
import type { StoredNewsEvent } from "../../src/jobs/about.ts";
import type { Briefing } from "../../src/worker/alerts/context.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { alertPayload, incidentEvents } from "../../src/worker/alerts/webhook.ts";
import { severityOf } from "../../src/worker/alerts/message.ts";
import { parseRequest } from "../../src/worker/request.ts";
import { TestSystem, contextOf } from "./fixtures.ts";

type Sent = { event_action: string; dedup_key: string; payload?: { summary: string; severity: string; custom_details: { text: string } } };

const KEY = "0123456789abcdef0123456789abcdef";
const received: Sent[] = [];
/** Queued responses. When there are none, the server responds with 202. */
const replies: (readonly [status: number, body: string])[] = [];
const server = createServer(
  (request, response) =>
    void json(request).then((body) => {
      const [status, text] = replies.shift() ?? [202, ""];
      if (status < 300) received.push(body as Sent);
      response.writeHead(status).end(text);
    }),
);
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/s3cretT0ken`;
const executor = httpExecutor({ system: new TestSystem(), allowAddresses: ["127.0.0.0/8"] });
after(() => {
  executor.close?.();
  server.close();
});

function newsOf(...events: string[]): Briefing {
  return {
    more: 0,
    events: events.map((each, atMs) => {
      const [jobId, event] = each.split(" ") as [string, StoredNewsEvent["event"]];
      return { event, atMs, jobId, executionId: `space-${atMs}`, text: "" };
    }),
  };
}

async function deliver({ payload }: AlertForm, news: Briefing, overrides: Partial<RunContext> = {}): Promise<string | undefined> {
  const outcome = await executor.run(contextOf(payload, { news, ...overrides }).context);
  return outcome.ok ? undefined : outcome.error;
}

const pagerduty = alertForms.pagerduty(KEY, url);
const actions = (): string[] => received.splice(0).map((each) => `${each.event_action} ${each.dedup_key.replace("pawl/space/", "")}`);

test("a job's failures share an incident, which only its own recovery resolves", async () => {
  const cases: readonly (readonly [events: string[], sent: string[]])[] = [
    [["a failed", "a failed"], ["trigger failed/a"]],
    [["a recovered"], ["resolve failed/a"]],
    [
      ["a failed", "a recovered"],
      ["trigger failed/a", "resolve failed/a"],
    ],
    [["a recovered", "a failed"], ["trigger failed/a"]],
    [
      ["a@x failed", "a@y recovered"],
      ["trigger failed/a@x", "resolve failed/a@y"],
    ],
    [
      ["a overdue", "a recovered", "a warned"],
      ["trigger overdue/a", "trigger warned/a", "resolve failed/a"],
    ],
    [["a test"], ["trigger space-m6"]],
  ];
  for (const [index, [events, sent]] of cases.entries()) {
    assert.equal(await deliver(pagerduty, newsOf(...events), { executionId: `space-m${index}` }), undefined);
    assert.deepEqual(actions(), sent, events.join());
  }
});

test("each incident of a combined message has its own title, severity and output", async () => {
  const runs = [
    { executionId: "space-0", output: "disk full" },
    { executionId: "space-1", output: "3 rows skipped" },
  ];
  await deliver(pagerduty, { ...newsOf("a failed", "b warned"), runs });
  const seen = received.splice(0).map(({ payload }) => [payload?.summary, payload?.severity, payload?.custom_details.text.match(/\| .*/g)]);
  assert.deepEqual(seen, [
    ["a failed", "error", ["| disk full"]],
    ["b completed with a warning", "warning", ["| 3 rows skipped"]],
  ]);
});

test("cluster problems resolve too, and keys fit PagerDuty and differ between clusters", () => {
  const keyOf = (event: "cluster" | "recovered", text: string, executionId: string): string | undefined => {
    return incidentEvents({ events: [{ event, atMs: 0, text }], more: 0 }, executionId)[0]?.key;
  };
  assert.equal(keyOf("cluster", "node b is unreachable", "prod-1"), keyOf("recovered", "node b is unreachable", "prod-2"));
  assert.notEqual(keyOf("cluster", "node b is unreachable", "prod-1"), keyOf("recovered", "node b is unreachable", "staging-2"));
  assert.match(keyOf("cluster", "x".repeat(300), "prod-1") ?? "", /^.{20,255}$/);
});

test("a storm is one incident, and counted repeats and recoveries are no storm", async () => {
  await deliver(pagerduty, { ...newsOf("a failed", "b recovered"), more: 80 });
  assert.deepEqual(actions(), ["trigger space-1z", "resolve failed/b"]);
  const calm = { ...newsOf("b recovered"), more: 80, counted: { repeats: 50, recoveries: 30 } };
  await deliver(pagerduty, calm);
  assert.deepEqual(actions(), ["resolve failed/b"]);
  assert.deepEqual([severityOf(calm), severityOf({ ...calm, more: 81 })], ["info", "error"]);
});

test("a retry continues at the event that was refused", async () => {
  const news = newsOf("a failed", "a recovered", "b recovered");
  let checkpoint: string | undefined;
  replies.push([202, ""], [202, ""], [429, ""]);
  assert.match((await deliver(pagerduty, news, { save: (text) => void (checkpoint = text) })) ?? "", /^HTTP 429/);
  assert.equal(await deliver(pagerduty, news, { checkpoint }), undefined);
  assert.deepEqual(actions(), ["trigger failed/a", "resolve failed/a", "resolve failed/b"]);
  await deliver(pagerduty, news, { checkpoint, executionId: "space-other" });
  assert.equal(actions().length, 3);
});

test("a refusal quotes the receiver's reason, without secrets or output, even with status 200", async () => {
  const [slack, teams, webhook] = [alertForms.slack(url), alertForms.teams(url), alertForms.webhook(url)];
  const cases: readonly (readonly [AlertForm, status: number, body: string, ending: string])[] = [
    [slack, 404, "channel_not_found\n", 'HTTP 404, expected 200-299 ("channel_not_found")'],
    [slack, 200, '{"ok":false,"error":"not_authed"}', 'refused the message: "not_authed"'],
    [slack, 502, "<html>Bad gateway</html>", "200-299"],
    [slack, 400, `\u001b${"x".repeat(20_000)}`, `("${"x".repeat(197)}...")`],
    [teams, 400, '{"error":{"code":"WorkflowTriggerIsNotEnabled","message":"Off."}}', '("WorkflowTriggerIsNotEnabled: Off.")'],
    [teams, 200, "Microsoft Teams endpoint returned HTTP error 429", 'returned HTTP error 429"'],
    [pagerduty, 400, `{"message":"Event object is invalid","errors":["bad key ${KEY}"]}`, '("Event object is invalid: bad key ***")'],
    [webhook, 404, "Cannot POST /hooks/s3cretT0ken", '("Cannot POST /hooks/***")'],
  ];
  for (const [form, status, body, ending] of cases) {
    replies.push([status, body]);
    assert.equal((await deliver(form, newsOf("a failed")))?.slice(-ending.length), ending);
  }
  replies.push([400, "bad request: private output"]);
  const runs = [{ executionId: "space-0", output: "private output" }];
  assert.equal(await deliver(webhook, { ...newsOf("a failed"), runs }), "HTTP 400, expected 200-299");
});

test("Discord gets the User-Agent that it asks for, and is asked to confirm the message", () => {
  const { payload } = alertForms.discord("https://discord.com/api/webhooks/1/t?thread_id=2");
  const request = parseRequest(alertPayload(payload, newsOf(), "x-1"));
  assert.match(request.headers["user-agent"] ?? "", /^DiscordBot \(pawl, \d+\.\d+\.\d+.*\)$/);
  assert.equal(request.url.search, "?thread_id=2&wait=true");
});
