// Tests the warnings that `pawl alert add` prints. Also checks that `pawl alert test` doesn't claim that an alert works when it may not.
// Uses a fake server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeServer, ranWith } from "./helpers.ts";

test("an alert that won't do what its author expects is added with a warning", async (t) => {
  const fake = await fakeServer(t, {
    "PUT /api/v1/secrets/*": { body: { name: "a" } },
    "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "a" } },
  });
  const key = "k".repeat(32);
  const cases: readonly (readonly [flags: string[], warning: RegExp])[] = [
    [["--teams", "https://acme.webhook.office.com/webhookb2/x"], /Office 365 connector, which Microsoft has retired/],
    [["--slack", "http://chat.example.com/hooks/x"], /travel unencrypted/],
    [["--pagerduty", key], /unless the alert also reports recovered jobs/],
    [["--teams", "https://acme.example.com/workflows/x"], /^$/],
    [["--pagerduty-eu", key, "--on", "failed,recovered"], /^$/],
  ];
  for (const [flags, warning] of cases) {
    const { code, stderr } = await ranWith(["alert", "add", ...flags], { env: fake.env });
    assert.equal(code, 0);
    assert.match(/^warning: .*/m.exec(stderr)?.[0] ?? "", warning);
  }
  assert.match(JSON.stringify(fake.asked.at(-1)?.body), /"url":"https:\/\/events\.eu\.pagerduty\.com\/v2\/enqueue"/);
});

test("a test says when real events are dropped, or when its email was only caught", async (t) => {
  let alert = {};
  let mails: object[] = [];
  const fake = await fakeServer(t, {
    "POST /api/v1/alerts/a/test": { body: { status: "triggered", job_id: "a", execution_id: "x-1" } },
    "GET /api/v1/executions/x-1": { body: { status: "completed", job_id: "a", execution_id: "x-1", job_type: "email" } },
    "GET /api/v1/alerts": () => ({ body: [{ job_id: "a", paused: false, muted_until: null, ...alert }] }),
    "GET /api/v1/inbox": () => ({ body: mails }),
  });
  const verdict = async (): Promise<string> => (await ranWith(["alert", "test", "a"], { env: fake.env })).stdout;
  assert.match(await verdict(), /^a works: the mail server accepted/);
  mails = [{ execution_id: "x-1" }];
  assert.match(await verdict(), /caught in the inbox, and no email was sent/);
  alert = { muted_until: "2026-11-21T10:30:00.000Z" };
  assert.match(await verdict(), /^a is muted until .* and drops real events/);
  alert = { paused: true };
  assert.match(await verdict(), /^a is paused and drops real events/);
});
