// How the dashboard's form edits a job definition, and the update that it sends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { typeable } from "../../src/base/values.ts";
import {
  changesOf,
  differences,
  formatHeaders,
  parseHeaders,
  toIsoDuration,
  shellScriptOf,
  rebaseDraft,
  formatEnv,
  parseEnv,
  withField,
  withResource,
  shellSplit,
  scheduleOf,
  targetOf,
} from "../../src/dashboard/editor/draft.ts";
import { assignErrors } from "../../src/dashboard/editor/field-errors.ts";
import { mergedChange, type Mergeable } from "../../src/api/job-input/merge-patch.ts";

test("an update has only changed fields, with null for removed ones", () => {
  const was = {
    description: "a",
    labels: { team: "x", tier: "1" },
    payload: { url: "a", body: "b" },
    timeout: "PT1H",
    schedule: { cron: "0 7 * * *", timezone: "UTC", dst: { gap: "skip", overlap: "first" } },
  };
  assert.deepEqual(changesOf(was, structuredClone(was)), {});
  assert.deepEqual(changesOf(was, { ...was, schedule: { every: "PT5M" } }), {
    schedule: { cron: null, timezone: null, dst: null, every: "PT5M" },
  });
  // An update replaces the labels or the payload as a whole, so the complete value must be sent.
  const { timeout: _, ...others } = was;
  assert.deepEqual(changesOf(was, { ...others, labels: { team: "y" }, payload: { url: "c" } }), {
    labels: { team: "y" },
    payload: { url: "c" },
    timeout: null,
  });
});

test("differences are listed by field", () => {
  assert.deepEqual(differences({ a: { b: 1, c: [1] }, d: "x" }, { a: { b: 2, c: [1] }, e: true }), [
    { field: "a.b", was: 1, now: 2 },
    { field: "d", was: "x", now: undefined },
    { field: "e", was: undefined, now: true },
  ]);
});

test("intervals accept informal spellings", () => {
  const rows = [
    ["10m", "PT10M"],
    ["1h 30m", "PT1H30M"],
    ["90 s", "PT90S"],
    ["2 days", "P2D"],
    ["pt5s", "PT5S"],
  ] as const;
  for (const [text, iso] of rows) assert.equal(toIsoDuration(text), iso);
  assert.deepEqual(["500 ms", "1.5 s", "1 h 30 min", "1s 1ms"].map(toIsoDuration), ["PT0.5S", "PT1.5S", "PT1H30M", "PT1.001S"]);
  for (const text of ["", "soon", "10", "6M", "1 month", "please"]) assert.equal(toIsoDuration(text), undefined, text);
});

test("my changes go on top of theirs value by value, but kinds of schedule and types of job don't mix", () => {
  const was = { job_type: "http", payload: { url: "a" }, schedule: { cron: "0 7 * * *", timezone: "UTC" }, labels: { a: "1", b: "2" } };
  const cron = { schedule: { cron: "0 8 * * *", timezone: "UTC" } };
  const every = { schedule: { every: "PT5M" } };
  const shell = { job_type: "shell", payload: { argv: ["true"] } };
  const rows = [
    [cron, { schedule: { cron: "0 7 * * *", timezone: "Asia/Tokyo" } }, { schedule: { cron: "0 8 * * *", timezone: "Asia/Tokyo" } }],
    [{ payload: { url: "a", body: "x" } }, { payload: { url: "b" } }, { payload: { url: "b", body: "x" } }],
    [{ labels: { a: "1" } }, { labels: { a: "1", b: "2", c: "3" } }, { labels: { a: "1", c: "3" } }],
    [cron, every, cron],
    [{ owner: "me" }, every, { owner: "me", ...every }],
    [{ payload: { url: "b" } }, shell, { payload: { url: "b" } }],
    [cron, shell, { ...cron, ...shell }],
  ] as const;
  for (const [mine, theirs, both] of rows)
    assert.deepEqual(rebaseDraft(was, { ...was, ...mine }, { ...was, ...theirs }), { ...was, ...both });
});

test("an error appears at its field, using form labels", () => {
  const labels = new Map([
    ["payload.headers", "Headers"],
    ["placement.tags", "Tags"],
    ["schedule.cron", "Cron"],
    ["timeout", "Limit"],
  ]);
  const rows = [
    ["payload.headers.Host", "is set by Pawl", "payload.headers", "Host: is set by Pawl"],
    ["placement.tags.0", "has 99 characters", "placement.tags", "It has 99 characters"],
    ["schedule", "this schedule never fires", "schedule.cron", "This schedule never fires"],
    ["schedule.cron", "is empty", "schedule.cron", "This can't be empty"],
    ["timeout", 'see payload.headers, not "payload.headers"', "timeout", 'See “Headers”, not "payload.headers"'],
  ] as const;
  for (const [field, why, at, text] of rows) {
    assert.deepEqual(assignErrors([{ field, detail: `${field}: ${why}` }], labels), { placed: new Map([[at, text]]), others: [] });
  }
  assert.deepEqual(assignErrors([{ field: "misfire", detail: "misfire: no" }], labels).others, ["Misfire: no"]);
});

test("only sh -c is shown as a command line", () => {
  assert.equal(shellScriptOf({ argv: ["sh", "-c", "echo a"] }), "echo a");
  assert.equal(shellScriptOf({ argv: ["echo", "a"] }), undefined);
  assert.deepEqual([withField({ url: "a", method: "GET" }, "url", ""), withField(null, "url", "b")], [{ method: "GET" }, { url: "b" }]);
});

test("secret references survive editing headers and variables", () => {
  const secret = { $secret: "stripe", prefix: "Bearer " };
  const headers = { authorization: secret, "x-team": "a: b" };
  assert.equal(formatHeaders({ headers }), 'authorization: {"$secret":"stripe","prefix":"Bearer "}\nx-team: a: b');
  assert.deepEqual(parseHeaders(formatHeaders({ headers })), headers);
  const env = { TOKEN: secret, MODE: " fast=1", EMPTY: "", JSON: '{"a":1}' };
  assert.deepEqual(parseEnv(formatEnv({ env }) ?? ""), env);
  assert.equal(formatEnv({ env: { A: "b\nc" } }), undefined);
  for (const text of ["MODE", "A-B=1", "=x"]) assert.equal(parseEnv(text), undefined, text);
});

test("a container's command is split like a shell would, and joined again", () => {
  const rows = [
    ["resize --all", ["resize", "--all"]],
    ["sh -c 'a | b'", ["sh", "-c", "a | b"]],
    ["  a  ", ["a"]],
    ["", []],
    [`a'b c'"d \\"e\\" \\f" '' \\ g`, ['ab cd "e" \\f', "", " g"]],
  ] as const;
  for (const [text, words] of rows) {
    assert.deepEqual(shellSplit(text), words, text);
    assert.deepEqual(shellSplit(typeable(words)), words);
  }
  for (const text of ["it's", 'a "b', "a \\"]) assert.equal(shellSplit(text), undefined, text);
});

test("container resources are set in one place", () => {
  const fields = { payload: { image: "a", memory_mb: 64 }, resources: { memory_mb: 64, cpu: 1 } };
  assert.deepEqual(withResource(fields, "memory_mb", 128), { payload: { image: "a" }, resources: { cpu: 1, memory_mb: 128 } });
  assert.deepEqual(withResource({ payload: { image: "a", cpu: 2 } }, "cpu", undefined), { payload: { image: "a" }, resources: undefined });
});

test("one field takes words or cron, and another a URL or a command", () => {
  for (const cron of ["0 9 * * MON", "*/5", "H H(1-5) * * *", "@daily", "TZ=UTC 0 9 * * *", "0 9 * * * # a; b"])
    assert.deepEqual(scheduleOf(cron), { cron });
  for (const when of ["", "Hourly", "5 minutes after each run ends", "2027-01-05 9:00", "@reboot", "0 9 * * *; 0 5 * * 1"])
    assert.deepEqual(scheduleOf(when), { when });
  for (const text of ["", "htt", " HTTPS://a/b\n"]) assert.equal(targetOf(text)["job_type"], "http", text);
  for (const text of ["httpd -t", "http ", "curl https://a"]) assert.equal(shellScriptOf(targetOf(text)["payload"]), text);
});

test("the node's merge of an update gives what the form shows", () => {
  const [cron, timezone] = ["0 9 * * *", "Europe/Berlin"];
  const edits: [Partial<Mergeable>, Partial<Mergeable>][] = [
    [{ schedule: { every: "P1D", timezone } }, { schedule: { cron, timezone } }],
    [{ schedule: { cron, dst: { gap: "skip" } } }, { schedule: { cron, dst: {} } }],
    [{ alert: { on: ["failed"], match: { job_id: "a*" } } }, { alert: { on: ["failed"], match: {} } }],
  ];
  for (const [before, after] of edits)
    assert.deepEqual(mergedChange(changesOf(before, after), { schedule: null, ...before } as Mergeable), after);
});
