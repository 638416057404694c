// Pawl's own messages call a job by its name. Whatever programs read keeps its id.

import assert from "node:assert/strict";
import { test } from "node:test";
import { subcommandOf } from "../../src/descriptions/imported-commands.ts";
import type { StoredNewsEvent } from "../../src/jobs/about.ts";
import type { Answer } from "../../src/jobs/views.ts";
import { limits } from "../../src/limits.ts";
import { alertForms } from "../../src/protocol/alert-channels.ts";
import { investigator } from "../../src/threads/alertcontext.ts";
import type { OutputSources } from "../../src/threads/outputsearch.ts";
import type { Briefing } from "../../src/worker/alerts/context.ts";
import { detailedText, discordStyle, plainStyle, slackStyle, wordsOf } from "../../src/worker/alerts/templates.ts";
import { alertPayload, toldPayloads } from "../../src/worker/alerts/webhook.ts";
import { buildEmail } from "../../src/worker/email/message.ts";
import { TestSystem } from "./fixtures.ts";

const [ORDER, LABEL, URL] = ["default:order:2001", "k3x9a2bq-7:label", "https://example.com/hook"];
const atMs = Date.UTC(2026, 11, 20, 2, 10);
const events: StoredNewsEvent[] = [
  { event: "failed", atMs, jobId: LABEL, executionId: "k3x9a2bq-8", text: "no tariff" },
  { event: "failed", atMs, jobId: ORDER, executionId: "k3x9a2bq-7", text: `${LABEL} failed: no tariff` },
];

/** What a member finds out about these events. `label` changes the child. */
async function briefing(name = "order 2001", label: object = {}): Promise<Briefing> {
  const job = (jobId: string, jobType: string, relatives: object): object => ({
    jobId,
    spec: { namespace: "default", class: { jobType } },
    createdAtMs: 0,
    actions: ["put_aside"],
    relatives,
  });
  const parent = { role: "child", jobId: ORDER, name, status: "failed" };
  const jobs: Record<string, object> = {
    [ORDER]: job(ORDER, "order", { name }),
    [LABEL]: { ...job(LABEL, "label", { name: `${name} / label`, parent }), ...label },
  };
  const query: OutputSources["query"] = async (asked) =>
    Object.assign({ kind: asked.kind } as Answer, {
      execution: { news: { events } },
      job: asked.kind === "job" ? jobs[asked.jobId] : undefined,
    });
  const found = await investigator({ query } as OutputSources, { includesOutput: false, timeZone: "UTC" }, new TestSystem())("x-9", 1);
  return { events, more: 0, ...found };
}

function email(news: Briefing, subject?: string): ReturnType<typeof buildEmail> {
  const context = { payload: { to: "ops@example.com", subject }, news, executionId: "x-9" };
  return buildEmail(context as never, { address: "pawl@example.com" } as never);
}

test("an email names the job and its parent, and has the commands that lead to them", async () => {
  const { subject, text } = email(await briefing());
  assert.equal(subject, `order 2001 / label failed, and 1 more (${(await briefing()).events[0]?.jobId})`);
  assert.deepEqual(text.split("\n"), [
    "order 2001 / label failed at 2026-12-20 02:10:00 UTC: no tariff",
    `It is a child of order 2001 (${ORDER}), which has failed.`,
    `Run k3x9a2bq-8 of job ${LABEL}`,
    "Full output: pawl execution logs k3x9a2bq-8",
    `What you can do: pawl dead-letter show ${ORDER}`,
    "Dashboard: pawl dashboard prints its address; search for the job's id there",
    "",
    "order 2001 failed at 2026-12-20 02:10:00 UTC: order 2001 / label failed: no tariff",
    `Run k3x9a2bq-7 of job ${ORDER}`,
    "Full output: pawl execution logs k3x9a2bq-7",
    `What you can do: pawl dead-letter show ${ORDER}`,
    "Dashboard: pawl dashboard prints its address; search for the job's id there",
  ]);
  assert.match(detailedText({ ...(await briefing()), runs: [] }), /^order 2001 failed .* \(job default:order:2001, run k3x9a2bq-7\)$/m);
});

test("a key can't become an encoded word of the subject", async () => {
  assert.doesNotMatch(email(await briefing("order =?utf-8?B?4oCu?=")).subject ?? "", /=\?/);
});

test("placeholders, a webhook's text and PagerDuty's keys keep the id", async () => {
  const [news, bare] = [await briefing(), { events, more: 0 }];
  assert.deepEqual({ ...wordsOf(news, "x-9"), details: "" }, { ...wordsOf(bare, "x-9"), details: "" });
  assert.equal(email(news, "{{title}}").subject, `${LABEL} failed, and 1 more`);
  const { body } = alertPayload({ url: URL }, news, "x-9") as { body: { text: string; events: Record<string, unknown>[] } };
  assert.equal(body.text, wordsOf(bare, "x-9").text);
  const { job_id: id, job_type: type, display_name: name, belongs_to: parent } = body.events[0] ?? {};
  assert.deepEqual([id, type, name], [LABEL, "label", "order 2001 / label"]);
  assert.deepEqual(parent, { job_id: ORDER, display_name: "order 2001", role: "child" });
  const incidents = JSON.stringify(toldPayloads(alertForms.pagerduty("k".repeat(32)).payload, news, "x-9"));
  assert.match(incidents, /"dedup_key":"pawl\/x\/failed\/default:order:2001","payload":{"summary":"order 2001 failed"/);
});

test("a key stays text, and a long one fits", async () => {
  const news = await briefing(`order <!channel>\r\nBcc: {{text}} ${"*".repeat(500)}`);
  const { subject } = email(news);
  assert.match(subject, /^order <!channel> Bcc: {{text}} \*+\.\.\. failed, and 1 more \(k3x9a2bq-7:label\)$/);
  assert.ok(subject.lastIndexOf(" (") <= limits.alertTitleMaxChars);
  assert.match(JSON.stringify(alertPayload(alertForms.slack(URL).payload, news, "x-9")), /"text":"order &lt;!channel&gt; Bcc/);
  for (const style of [plainStyle, slackStyle, discordStyle]) {
    const text = detailedText(news, style);
    assert.ok(text.length <= style.maxChars);
    assert.doesNotMatch(text, /^Bcc/m);
  }
});

test("an imported job is told apart by its subcommand, and by no other argument", () => {
  const of = (id: string, script: string): string | undefined => subcommandOf(id, { argv: ["sh", "-c", script] });
  const command = of("web1-manage-4173b2", "cd /srv/manage && venv/bin/python ./manage.py send_invoices --key hunter2");
  assert.equal(command, "manage.py send_invoices");
  for (const script of ["manage.py hunter2", "manage.py -p secret", "manage.py", "other.py run"])
    assert.equal(of("manage-4173b2", script), undefined);
  assert.equal(of("manage", "manage.py migrate"), undefined);
  const [jobId, jobType] = ["web1-manage-4173b2", "shell"];
  const news = {
    events: [{ event: "failed", atMs, jobId, text: "" }],
    more: 0,
    jobs: [{ jobId, jobType, name: jobId, command, isDeadLetter: true }],
  } as const;
  assert.equal(email(news).subject, "web1-manage-4173b2 (manage.py send_invoices) failed");
});

test("a later job with the id, in another namespace, gives the message no name", async () => {
  const news = await briefing("order 2001", { createdAtMs: atMs + 1, spec: { namespace: "billing", class: {} } });
  assert.doesNotMatch(JSON.stringify(email(news)), /\/ label/);
});

test("a key mentions nobody in a custom body for Slack or Discord", async () => {
  const body = { text: "{{title}} {{text}} {{details}}" };
  const sent = async (url: string, name: string): Promise<string> => {
    const news = await briefing(name);
    const named = { ...news, events: news.events.map((event) => ({ ...event, text: name })) };
    return JSON.stringify((alertPayload({ url, body }, named, "x-9") as { body: unknown }).body);
  };
  assert.match(await sent("https://hooks.slack.com/services/T/B/x", "<!channel>"), /^[^<]*&lt;!channel&gt;[^<]*$/);
  assert.doesNotMatch(await sent("https://discord.com/api/webhooks/1/t", "@everyone <@&123456789012345678>"), /@/);
  assert.match(await sent(URL, "<!channel> @here"), /<!channel> @here/);
});

test("long names, a note and a long link still fit in a message", async () => {
  const news = await briefing("*".repeat(500));
  const runs = ["k3x9a2bq-8", "k3x9a2bq-7"].map((executionId) => ({ executionId, nodeId: "_".repeat(63), output: "" }));
  const long = { ...news, runs, dashboardUrl: `https://example.com/${"p".repeat(900)}` };
  for (const style of [slackStyle, discordStyle]) assert.ok(detailedText(long, style).length <= style.maxChars);
});
