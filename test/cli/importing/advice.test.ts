// EventBridge and Quartz jobs can't be imported. For each such job, the import suggests a command that creates a Pawl job with the same
// schedule.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scheduleSpecOf } from "../../../src/api/job-input/schedule.ts";
import { ranWith } from "../helpers.ts";
import { onlyReason, read } from "./translated.ts";

function flagsFor(content: unknown): string {
  const reason = onlyReason(content);
  return /pawl job add (.*) -- COMMAND$/.exec(reason)?.[1] ?? reason;
}

test("what `aws scheduler get-schedule` prints", () => {
  const zone = { ScheduleExpressionTimezone: "America/New_York" };
  const rows: readonly (readonly [string, object, string])[] = [
    [
      "cron(0 12 ? * 1 2027)",
      { ...zone, StartDate: "2027-03-01T00:00:00+01:00", EndDate: "2030-01-01T00:00:00Z", State: "DISABLED" },
      "--cron '0 12 * * SUN' --tz America/New_York --dst-gap skip " +
        "--start-at 2027-03-01T00:00:00+01:00 --end-at 2027-12-31T23:59:59 --paused",
    ],
    [
      "rate(1 day)",
      { ...zone, StartDate: 1_800_000_000, FlexibleTimeWindow: { Mode: "FLEXIBLE", MaximumWindowInMinutes: 15 } },
      "--every 1d --anchor 2027-01-15T08:00:00.000Z --jitter 15m",
    ],
    ["at(2027-11-20T13:00:00)", { ...zone, EndDate: "2020-01-01T00:00:00Z" }, "--at 2027-11-20T13:00:00 --tz America/New_York"],
  ];
  for (const [expression, fields, flags] of rows) {
    assert.equal(flagsFor({ Name: "a", GroupName: "shop", ScheduleExpression: expression, ...fields }), `--id shop.a ${flags}`);
  }
  const rate = onlyReason({ Name: "a", ScheduleExpression: "rate(5 minutes)", Target: { Arn: "arn:aws:lambda:f" } });
  assert.match(rate, /^Pawl can't invoke its EventBridge target arn:aws:lambda:f\. The file doesn't say when the rate started/);
  const Target = { Arn: "arn:aws:lambda:f", RetryPolicy: { MaximumEventAgeInSeconds: 600 } };
  assert.match(flagsFor({ ScheduleExpression: "cron(0 0 * * ? *)", Target }), / --expires 600s$/);
  assert.match(flagsFor({ ScheduleExpression: "cron(0 0 1 1 ? 2027/2)" }), /no year field for 2027\/2; add a job with --cron "0 0 1 1 \*"/);
  assert.match(flagsFor({ ScheduleExpression: "cron(0 0 ? * MON/2 *)" }), /'0 0 \* \* MON-SAT\/2'$/);
  assert.match(flagsFor({ ScheduleExpression: "cron(0 0 1 1 ?)" }), /expected cron\(\) with six fields/);
});

test("every rule of `aws events list-rules` is named by its line", async () => {
  const Arn = "arn:aws:events:eu-west-1:1:rule/a";
  const Rules = [
    { Name: "noon", Arn, ScheduleExpression: "cron(0 12 * * ? *)" },
    { Name: "upload", Arn, EventPattern: "{}" },
  ];
  const { code, stderr } = await ranWith(["job", "import", "-", "--dry-run"], { input: JSON.stringify({ Rules }, undefined, 4) });
  assert.match(stderr, /^line 3: noon: .* --id noon --cron '0 12 \* \* \*' -- COMMAND\nline 8: upload: .* reacts to events/m);
  assert.equal(code, 1);
  assert.match(onlyReason({ Schedules: [{ Name: "a", Arn: "arn:aws:scheduler:eu-west-1:1:schedule/default/a" }] }), /get-schedule/);
});

test("every trigger of a Quartz file is named by its line", () => {
  const { refused } = read(`<?xml version="1.0"?>
<job-scheduling-data version="2.0"><schedule>
  <!-- <trigger><cron><name>old</name></cron></trigger>
  -->
  <trigger><simple><name>poll</name><repeat-interval>1000</repeat-interval></simple></trigger>
  <trigger>
    <cron><name>close books</name><job-name>a</job-name><calendar-name>holidays</calendar-name>
      <start-time>2027-02-01T00:00:00.0</start-time><cron-expression><![CDATA[0 15 10 ? * 6L]]></cron-expression></cron>
  </trigger>
</schedule></job-scheduling-data>`);
  assert.deepEqual(
    refused.map(({ line, text }) => [line, text]),
    [
      [5, "poll"],
      [6, "close books"],
    ],
  );
  const flags = "--id close-books --cron '0 15 10 * * FRIL' --start-at 2027-02-01T00:00:00.0Z --calendar holidays -- COMMAND";
  assert.ok(refused[1]?.reason.endsWith(flags) && refused[1].reason.includes("assumed to be UTC"), refused[1]?.reason);
});

test("with a time zone, an error asks for a local time", () => {
  const timezone = "Europe/Berlin";
  const rows: readonly (readonly [object, RegExp])[] = [
    [{ every: "P2W", anchor: "05/01/2026 09:00" }, /^schedule\.anchor: expected a local time like 2026-01-05T09:00 or 2026-05-01T09:00,/],
    [{ every: "P2W", anchor: "5.1.2026 7:30" }, /like 2026-01-05T07:30, got/],
    [{ every: "P2W", anchor: "2027-03-04" }, /like 2027-03-04T09:00, got/],
    [{ at: "12/24/2026 18:00" }, /^schedule\.at: expected a local time like 2026-12-24T18:00, got/],
    [{ cron: "0 9 * * *", end_at: "soon" }, /^schedule\.end_at: expected a local time like 2026-01-05T09:00, got "soon"$/],
    [{ every: "PT6H", anchor: "2026-01-05T09:00" }, /to count hours, remove timezone and use the anchor 2026-01-05T08:00:00\.000Z$/],
  ];
  for (const [schedule, message] of rows) assert.throws(() => scheduleSpecOf({ ...schedule, timezone }), { code: "invalid", message });
});
