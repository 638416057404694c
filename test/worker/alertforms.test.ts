// Checks alert requests against each service's documented fields, types and length limits. A local server stands in for all the services
// and rejects any request that doesn't conform.

import assert from "node:assert/strict";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";
import { Type } from "typebox";
import { Value } from "typebox/value";
import type { News } from "../../src/jobs/about.ts";
import { alertForms, type AlertForm } from "../../src/protocol/alert-channels.ts";
import { limits } from "../../src/limits.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { TestSystem, contextOf } from "./fixtures.ts";

const strict = { additionalProperties: false } as const;
const text = (maxLength: number) => Type.String({ minLength: 1, maxLength });

// oxfmt-ignore
/** From Slack's docs: "Sending messages using incoming webhooks", "Section block" and "Text object". */
const slack = Type.Object({
  text: text(40_000),
  blocks: Type.Array(Type.Object({
    type: Type.Literal("section"),
    text: Type.Object({ type: Type.Literal("plain_text"), text: text(3_000), emoji: Type.Boolean() }, strict),
  }, strict), { maxItems: 50 }),
}, strict);

/**
 * Based on Microsoft's guide "Send Adaptive Cards using an Incoming Webhook". The RichTextBlock and TextRun types come from Adaptive Cards
 * 1.2.
 */
const run = Type.Object(
  {
    type: Type.Literal("TextRun"),
    text: text(20_000),
    weight: Type.Optional(Type.Enum(["lighter", "default", "bolder"])),
    size: Type.Optional(Type.Enum(["small", "default", "medium", "large", "extraLarge"])),
  },
  strict,
);
// oxfmt-ignore
const teams = Type.Object({
  type: Type.Literal("message"),
  attachments: Type.Array(Type.Object({
    contentType: Type.Literal("application/vnd.microsoft.card.adaptive"),
    contentUrl: Type.Null(),
    content: Type.Object({
      $schema: Type.Literal("http://adaptivecards.io/schemas/adaptive-card.json"),
      type: Type.Literal("AdaptiveCard"),
      version: Type.Literal("1.2"),
      body: Type.Array(Type.Object({ type: Type.Literal("RichTextBlock"), inlines: Type.Array(run, { minItems: 1 }) }, strict)),
    }, strict),
  }, strict), { minItems: 1 }),
}, strict);

/** From Discord's docs: "Execute Webhook" and "Allowed Mentions Object". */
const discord = Type.Object(
  { content: text(2_000), allowed_mentions: Type.Object({ parse: Type.Array(Type.Enum(["roles", "users", "everyone"])) }, strict) },
  strict,
);

// oxfmt-ignore
/** From PagerDuty's docs: "Send an Alert Event". */
const pagerduty = Type.Object({
  routing_key: Type.String({ minLength: 32, maxLength: 32 }),
  event_action: Type.Enum(["trigger", "acknowledge", "resolve"]),
  dedup_key: text(255),
  payload: Type.Optional(Type.Object({
    summary: text(1_024), source: text(1_024), severity: Type.Enum(["critical", "error", "warning", "info"]),
    custom_details: Type.Object({ text: Type.String() }, strict),
  }, strict)),
}, strict);

const webhook = Type.Object({ text: text(4_000), details: text(8_000), events: Type.Array(Type.Object({})), more: Type.Integer() }, strict);

/** Each service's request schema and success status, by URL path. */
const services = {
  slack: [slack, 200],
  teams: [teams, 202],
  discord: [discord, 204],
  pagerduty: [pagerduty, 202],
  webhook: [webhook, 200],
} as const;
type Service = keyof typeof services;
const KEY = "0123456789abcdef0123456789ABCDEF";

const received: unknown[] = [];
const server = http.createServer((request, response) => {
  const [schema, status] = services[(request.url ?? "").slice(1) as Service];
  let sent = "";
  request
    .setEncoding("utf8")
    .on("data", (part: string) => (sent += part))
    .on("end", () => {
      const body = JSON.parse(sent) as unknown;
      const isRight = request.method === "POST" && request.headers["content-type"] === "application/json" && Value.Check(schema, body);
      received.push(body);
      response.writeHead(isRight ? status : 400).end(isRight ? undefined : JSON.stringify([...Value.Errors(schema, body)]));
    });
});
await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const executor = httpExecutor({ system: new TestSystem(), allowAddresses: ["127.0.0.0/8"] });
after(() => {
  executor.close?.();
  server.close();
});

const error = '<!channel> @everyone "quoted" & **bold** {{text}}\r\n'.padEnd(512, "☃");
const failed = { event: "failed", atMs: 0, jobId: "j".repeat(128), executionId: "x-1", attempts: 3, text: error } as const;
const storm: News = { events: Array.from({ length: limits.alertEventsMax }, () => failed), more: 99_980 };
const single: News = { events: [{ event: "recovered", atMs: 0, jobId: "load", text: "" }], more: 0 };

const forms: Readonly<Record<Service, AlertForm>> = {
  slack: alertForms.slack(`${base}/slack`),
  teams: alertForms.teams(`${base}/teams`),
  discord: alertForms.discord(`${base}/discord`),
  pagerduty: alertForms.pagerduty(KEY, `${base}/pagerduty`),
  webhook: alertForms.webhook(`${base}/webhook`),
};

for (const [name, { job_type: type, payload }] of Object.entries(forms)) {
  test(`${name} takes one event, and a storm`, async () => {
    assert.equal(type, "http");
    executor.validate(payload);
    for (const news of [single, storm]) {
      const { context, text: output } = contextOf(payload, { news });
      assert.deepEqual(await executor.run(context), { ok: true }, output("response"));
    }
  });
}

test("services get the text verbatim, without active mentions", () => {
  const sent = JSON.stringify(received);
  assert.ok(sent.includes("<!channel> @everyone") && !sent.includes("{{title}}"));
  for (const each of received) if (Value.Check(slack, each)) assert.doesNotMatch(each.text, /[<>&]/);
  const incidents = received.filter((each) => Value.Check(pagerduty, each)).map(({ dedup_key: key, payload }) => [key, payload?.severity]);
  assert.deepEqual(incidents, [
    ["pawl/space/failed/load", undefined],
    ["space-1z", "error"],
  ]);
});

test("an invalid URL or key is refused with its field", () => {
  assert.throws(() => alertForms.slack("#ops"), { code: "invalid", field: "slack", message: /^slack: expected a webhook URL/ });
  assert.throws(() => alertForms.pagerduty("https://events.pagerduty.com"), { code: "invalid", field: "pagerduty" });
  assert.deepEqual(alertForms.email("ops@example.com"), { job_type: "email", payload: { to: "ops@example.com" } });
  assert.deepEqual(alertForms.command('wall "$PAWL_TEXT"'), { job_type: "shell", payload: { command: 'wall "$PAWL_TEXT"' } });
});
