// Tests the wording of alert messages. Also checks that a message is escaped when it is inserted into a payload.

import assert from "node:assert/strict";
import { test } from "node:test";
import { alertForms } from "../../src/protocol/alert-channels.ts";
import type { News, StoredNewsEvent } from "../../src/jobs/about.ts";
import { limits } from "../../src/limits.ts";
import { alertPayload } from "../../src/worker/alerts/webhook.ts";
import { newsForm, severityOf, alertText, alertTitle } from "../../src/worker/alerts/message.ts";
import { Template, wordsOf } from "../../src/worker/alerts/templates.ts";

const atMs = Date.UTC(2026, 11, 20, 2, 10);
const failed: StoredNewsEvent = {
  event: "failed",
  atMs,
  jobId: "load",
  executionId: "x-1",
  scheduledAtMs: atMs - 60_000,
  attempts: 3,
  text: "exit code 1",
};

function newsOf(event: Partial<StoredNewsEvent>, more = 0): News {
  return { events: [{ ...failed, ...event }], more };
}

test("each event reads as a sentence", () => {
  const cluster = { jobId: undefined, executionId: undefined, scheduledAtMs: undefined, attempts: undefined };
  const cases: [Partial<StoredNewsEvent>, string, string][] = [
    [{}, "load failed", "load failed at 2026-12-20T02:10:00.000Z after 3 attempts: exit code 1"],
    [{ attempts: 1, text: "" }, "load failed", "load failed at 2026-12-20T02:10:00.000Z"],
    [{ event: "recovered", text: "" }, "load recovered", "load recovered at 2026-12-20T02:10:00.000Z"],
    [{ event: "missed", text: "downtime" }, "load missed a run", "load missed a run, due at 2026-12-20T02:09:00.000Z: downtime"],
    [{ event: "overdue", text: "still running" }, "load is overdue", "load is overdue, due at 2026-12-20T02:09:00.000Z: still running"],
    [{ ...cluster, event: "cluster", text: "b is away" }, "b is away", "b is away at 2026-12-20T02:10:00.000Z"],
    [{ ...cluster, event: "recovered", text: "b is away" }, "Resolved: b is away", "Resolved: b is away at 2026-12-20T02:10:00.000Z"],
    [{ ...cluster, event: "test", text: "page-me works" }, "Test alert", "Test alert: page-me works"],
  ];
  for (const [event, title, text] of cases) assert.deepEqual([alertTitle(newsOf(event)), alertText(newsOf(event))], [title, text]);
});

test("a storm is summarized within the length limits", () => {
  const events = Array.from({ length: limits.alertEventsMax }, (_, n) => ({ ...failed, jobId: `job-${n}`, text: "e".repeat(512) }));
  const storm = { events, more: 99_980 };
  assert.equal(alertTitle(storm), "job-0 failed, and 99,999 more");
  const lines = alertText(storm).split("\n");
  assert.ok(alertText(storm).length <= limits.alertTextMaxChars && lines.length > 10, `${lines.length} lines`);
  assert.equal(lines.at(-1), `and ${(100_001 - lines.length).toLocaleString("en-US")} more`);
  assert.match(alertText(newsOf({ text: "e".repeat(512) })), /e{512}$/);
  const short = { events: events.map((event) => ({ ...event, text: "x" })), more: 0 };
  assert.equal(alertText(short).split("\n").length, limits.alertEventsMax);
  assert.ok(alertTitle(newsOf({ jobId: "j".repeat(128) }, 99_999)).length <= limits.alertTitleMaxChars);
});

test("only recoveries and tests aren't errors", () => {
  assert.equal(severityOf(newsOf({ event: "recovered" })), "info");
  assert.equal(severityOf({ events: [failed, { ...failed, event: "recovered" }], more: 0 }), "error");
});

test("event text is never read as a placeholder, and has no line breaks", () => {
  const words = wordsOf(newsOf({ text: "{{title}}\r\n$& \u001b[31mred\ud800 {{text}}" }), "x-9");
  const filled = new Template(words).fill({ a: ["{{text}} of {{ execution_id }}", 1, null], "{{text}}": "{{other}}" });
  const text = "load failed at 2026-12-20T02:10:00.000Z after 3 attempts: {{title}} $& [31mred\ufffd {{text}}";
  assert.deepEqual(filled, { a: [`${text} of x-9`, 1, null], "{{text}}": "{{other}}" });
  const many = "{{text}}".repeat(limits.alertPlacesMax + 1);
  assert.throws(() => new Template(words).fill(many), { code: "unprocessable", message: /^payload: at most 32 placeholders/ });
});

test("a request stays well-formed with any event text", () => {
  const news = newsOf({ text: 'a "b" & <c>\n☃' });
  const line = 'load failed at 2026-12-20T02:10:00.000Z after 3 attempts: a "b" & <c>';
  const render = (payload: object): Record<string, unknown> => alertPayload(payload, news, "x-9") as Record<string, unknown>;
  const times = { at: "2026-12-20T02:10:00.000Z", scheduled_at: "2026-12-20T02:09:00.000Z" };
  const run = { job_id: "load", execution_id: "x-1", logs_command: "pawl execution logs x-1" };
  const events = [{ event: "failed", ...times, ...run, attempts: 3, text: 'a "b" & <c>\n☃' }];
  const { details } = wordsOf(news, "x-9");
  assert.deepEqual(render({ url: "http://a/" }), { url: "http://a/", body: { text: `${line} ☃`, details, events, more: 0 } });
  const method = "get";
  assert.deepEqual(render({ url: "http://a/?q={{title}}&b=1", method }), { url: "http://a/?q=load%20failed&b=1", method, body: undefined });
  assert.deepEqual(render({ url: "u", body: '{"t":"{{text}}"}' })["body"], JSON.stringify({ t: `${line} ☃` }));
  const form = { "Content-Type": "application/x-www-form-urlencoded" };
  assert.equal(render({ url: "u", headers: form, body: "m={{title}}&p=1" })["body"], "m=load%20failed&p=1");
  assert.deepEqual(render({ url: "u", headers: { title: "{{text}}" }, body: "x" })["headers"], { title: `${line} ?` });
});

test("the text and the JSON say which events an earlier message failed to deliver", () => {
  const news = { ...newsOf({}, 4), undelivered: { count: 3, error: "HTTP 500,\nexpected 200-299" } };
  const note = "An earlier message failed to deliver 3 of these events: HTTP 500, expected 200-299";
  assert.equal(alertText(news), `${alertText(newsOf({}, 4))}\n${note}`);
  assert.deepEqual(newsForm(news), { ...newsForm(newsOf({}, 4)), undelivered: news.undelivered });
  const events = Array.from({ length: limits.alertEventsMax }, () => ({ ...failed, text: "e".repeat(512) }));
  const long = alertText({
    events,
    more: 99_980,
    undelivered: { count: 99_000, error: "x".repeat(512) },
    late: { ageMs: 9e7, attempt: 300 },
  });
  assert.ok(long.length <= limits.alertTextMaxChars);
  assert.match(long, /more\nThis message is late.*\nAn earlier message failed to deliver 99,000 /);
});

test("a late message says how old its first event is", () => {
  const noteOf = (ageMs: number, attempt: number): unknown => alertText({ ...newsOf({}), late: { ageMs, attempt } }).split("\n")[1];
  assert.equal(noteOf(61_000, 1), "This message is late: its first event was 1 min ago.");
  assert.equal(noteOf(11_520_000, 7), "This message is late: its first event was 3 h 12 min ago, and this is attempt 7 to deliver it.");
});

test("Discord is called with the API version whose Retry-After is in seconds", () => {
  const urlOf = (url: string): unknown => (alertPayload({ url }, newsOf({}), "x-9") as { url: string }).url;
  const current = "https://discord.com/api/v10/webhooks/1/t?thread_id=2";
  for (const version of ["", "v6/", "v10/"]) assert.equal(urlOf(`https://discord.com/api/${version}webhooks/1/t?thread_id=2`), current);
  assert.equal(urlOf("https://canary.discordapp.com/api/webhooks/1/t"), "https://canary.discordapp.com/api/v10/webhooks/1/t");
  const others = ["https://discord.com/api/v9/webhooks/1/t", "https://discord.com.example/api/webhooks/1/t", "https://a/api/webhooks/1/t"];
  for (const url of others) assert.equal(urlOf(url), url);
  assert.equal(alertForms.discord("https://discord.com/api/webhooks/1/t?thread_id=2").payload["url"], current);
});

test("a link in an error stays text in Discord", () => {
  const url = "https://discord.com/api/webhooks/1/t";
  const contentOf = (payload: unknown, text: string): string => {
    return (alertPayload(payload, newsOf({ text }), "x-9") as { body: { content: string } }).body.content;
  };
  const link = "\\[click](https://evil.example) **now**";
  const escaped = String.raw`: \\\[click\](https\://evil.example) \*\*now\*\*`;
  assert.ok(contentOf(alertForms.discord(url).payload, link).includes(escaped));
  assert.ok(contentOf({ url, body: { content: "**Ops:** {{text}}" } }, link).endsWith("[click] (https://evil.example) **now**"));
});
