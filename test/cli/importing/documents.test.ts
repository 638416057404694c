// Importing Pawl jobs from YAML, and recognizing unsupported formats.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isForeign, refuseForeign } from "../../../src/cli/import/schedulers/detect.ts";
import { read } from "./translated.ts";

test("Pawl jobs in YAML, and common YAML mistakes", () => {
  const text = "# mine\n- job_id: a\n  job_type: noop\n  schedule: {cron: '*/5 * * * *'}\n---\njob_id: b\npayload: {n: 7}\n";
  const { jobs } = read(text, undefined, "f");
  assert.deepEqual(jobs, [
    { line: 2, text: "a", job: { job_id: "a", job_type: "noop", schedule: { cron: "*/5 * * * *" } } },
    { line: 6, text: "b", job: { job_id: "b", payload: { n: 7 } } },
  ]);
  const cases: readonly (readonly [string, RegExp])[] = [
    ["job_id: a\nschedule:\n  cron: */5 * * * *\n", /^f: line 3: a string that starts with \* needs quotes in YAML: "\*\/5 \* \* \* \*"$/],
    ["a:\n\tb: 2", /^f: line 2: YAML must be indented with spaces/],
    ["a:\u00a0b\nc: 1", /^f: line 1: .*no-break space/],
    ["a: [1\nb: 2", /^f: line \d, column \d+: syntax error/],
    ["n: 12345678901234567890", /^f: line 1: 12345678901234567890 has too many digits .*"12345678901234567890"$/],
  ];
  for (const [wrong, message] of cases) assert.throws(() => read(wrong, undefined, "f"), { message, code: "config" });
});

test("other formats are named, with what to do", () => {
  const rule = '{"Name":"nightly","ScheduleExpression":"cron(0 12 * * ? *)","State":"ENABLED"}';
  assert.ok(isForeign(rule) && !isForeign('{"job_type":"noop","ScheduleExpression":1}') && !isForeign('{"job_id":"a"}'));
  const texts: readonly (readonly [string, RegExp])[] = [
    ["job_id,job_type,cron\nping,http,*/5 * * * *\n", /a table with 3 columns \(CSV\)/],
    ["a;b;c;d\n1;2;3;4", /4 columns/],
    ['<?xml version="1.0"?>\n<Task>', /XML, such as a Windows Task Scheduler/],
    ["[Unit]\n[Timer]\nOnCalendar=daily", /a systemd unit/],
    ["```json\n[]\n```", /is Markdown \(remove/],
    ["// mine\n[]", /JSON with comments/],
    ["\u001b[1m*/5", /terminal color codes/],
    ["1 5 cron.daily nice run-parts /etc/cron.daily", /an anacrontab/],
    ["hello", /isn't in a supported format: JSON \(one job per line/],
  ];
  for (const [text, message] of texts) assert.throws(() => refuseForeign(text, "f"), { message, code: "config" });
});
