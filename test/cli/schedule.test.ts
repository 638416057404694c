// `pawl schedule next`, in this process and as a program.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { fakeServer, ranWith } from "./helpers.ts";

const main = join(import.meta.dirname, "../../src/cli/main.ts");

async function next(...argv: readonly string[]): Promise<unknown> {
  const { code, stdout, stderr } = await ranWith(["schedule", "next", ...argv, "--json"]);
  assert.deepEqual([code, stderr], [0, ""]);
  return JSON.parse(stdout);
}

test("as a program: JSON for programs, lines for people, no server and no colours", () => {
  const argv = [main, "schedule", "next", "0 9 * * 1-5", "--tz", "Europe/Berlin", "--after", "2026-11-20T08:00:00Z", "--count", "2"];
  const env = { PATH: process.env["PATH"] ?? "", HOME: "/nonexistent", FORCE_COLOR: "3" };
  const json = spawnSync(process.execPath, [...argv, "--json"], { encoding: "utf8", env });
  assert.deepEqual([json.status, JSON.parse(json.stdout)], [0, ["2026-11-23T08:00:00.000Z", "2026-11-24T08:00:00.000Z"]]);
  const lines = spawnSync(process.execPath, argv, { encoding: "utf8", env });
  assert.equal(lines.stdout, "2026-11-23T08:00:00.000Z\n2026-11-24T08:00:00.000Z\n");
  const bad = spawnSync(process.execPath, [main, "schedule", "next", "61 * * * *"], { encoding: "utf8", env });
  assert.deepEqual([bad.status, bad.stdout], [2, ""]);
  assert.match(bad.stderr, /^pawl: the expression: [^\n]+\n$/);
});

test("starts strictly after --after, or after now", async () => {
  assert.deepEqual(await next("*/5 * * * * *", "--after", "2026-11-21T00:00:05Z", "--count", "1"), ["2026-11-21T00:00:10.000Z"]);
  assert.deepEqual(await next("* * * * *", "--count", "1"), ["2026-11-21T09:31:00.000Z"]);
  assert.equal((await next("@daily") as string[]).length, 5);
});

test("the policies for changes of clocks are passed on", async () => {
  const gap = ["30 2 * * *", "--tz", "Europe/Berlin", "--after", "2026-03-28T12:00:00Z", "--count", "1"];
  assert.deepEqual(await next(...gap), ["2026-03-29T01:00:00.000Z"]);
  assert.deepEqual(await next(...gap, "--dst-gap", "skip"), ["2026-03-30T00:30:00.000Z"]);
  const twice = ["30 2 * * *", "--tz", "Europe/Berlin", "--after", "2026-10-24T12:00:00Z", "--count", "2"];
  assert.deepEqual(await next(...twice), ["2026-10-25T00:30:00.000Z", "2026-10-26T01:30:00.000Z"]);
  assert.deepEqual(await next(...twice, "--dst-overlap", "second"), ["2026-10-25T01:30:00.000Z", "2026-10-26T01:30:00.000Z"]);
  assert.deepEqual(await next(...twice, "--dst-overlap", "both"), ["2026-10-25T00:30:00.000Z", "2026-10-25T01:30:00.000Z"]);
});

test("what cannot be is refused with the reason", async () => {
  for (const flag of ["--tz=Mars/Base", "--after=soon", "--count=0", "--dst-gap=x"]) {
    const { code, stdout, stderr } = await ranWith(["schedule", "next", "* * * * *", flag]);
    assert.deepEqual([code, stdout], [2, ""], flag);
    assert.match(stderr, /^(pawl|error): .*(Mars\/Base|--after|--count|--dst-gap)/);
  }
});

test("preview asks the server, and its refusal is the command's", async (t) => {
  const path = "POST /api/v1/schedules/preview";
  const good = await fakeServer(t, { [path]: { body: { results: [{ next: ["2026-11-21T10:00:00.000Z"] }] } } });
  const ran = await ranWith(["schedule", "preview", "@hourly", "--count", "1"], { env: good.env });
  assert.deepEqual(ran, { code: 0, stdout: "2026-11-21T10:00:00.000Z\n", stderr: "" });
  assert.deepEqual(good.asked[0]?.body, { schedules: [{ cron: "@hourly", count: 1 }] });
  const bad = await fakeServer(t, { [path]: { body: { results: [{ error: { code: "invalid", detail: "not so" } }] } } });
  assert.deepEqual(await ranWith(["schedule", "preview", "x"], { env: bad.env }), { code: 2, stdout: "", stderr: "pawl: not so\n" });
});

test("next asks for the days of a calendar, and tells what it left out; what is said besides is not among the instants", async (t) => {
  const calendar = { name: "de-by", weekend: ["SAT", "SUN"], dates: [{ date: "2026-11-23", name: "Closed" }] };
  const { env } = await fakeServer(t, { "GET /api/v1/calendars/de-by": { body: calendar } });
  const argv = ["schedule", "next", "0 9 * * *", "--calendar", "de-by", "--count", "1"];
  const told = "days off in de-by: Sun 2026-11-22";
  assert.deepEqual(await ranWith(argv, { env }), {
    code: 0, stdout: "2026-11-24T09:00:00.000Z\n", stderr: `skipped because of ${told}, Mon 2026-11-23 (Closed)\n`,
  });
  const moved = await ranWith([...argv, "--on-holiday", "next", "--json"], { env });
  assert.deepEqual(JSON.parse(moved.stdout), ["2026-11-24T09:00:00.000Z"]);
  assert.match(moved.stderr, /^moved .*Sun 2026-11-22 to Tue 2026-11-24, Mon 2026-11-23 \(Closed\) to Tue 2026-11-24\n$/);
  const alone = await ranWith(["schedule", "next", "@daily", "--on-holiday", "next"]);
  assert.deepEqual([alone.code, alone.stderr], [2, "pawl: --on-holiday needs --calendar\n"]);
});

test("an H is that of the job that is named, else of an example", async () => {
  const hourly = ["schedule", "next", "H * * * *", "--count", "1", "--job-id"];
  const named = await ranWith([...hourly, "report"]);
  const example = await ranWith([...hourly, "example"]);
  const unnamed = await ranWith(hourly.slice(0, -1));
  assert.equal(named.stderr, "");
  assert.notEqual(named.stdout, example.stdout);
  assert.equal(unnamed.stdout, example.stdout);
  assert.match(unnamed.stderr, /^H depends on the job's ID; these times are for a job named "example"/);
});

test("a schedule in words prints its times, and on standard error how it was understood", async () => {
  const { stdout, stderr } = await ranWith(["schedule", "next", "weekdays at 9:30", "--tz", "Europe/Berlin", "--count", "2"]);
  assert.equal(stdout, "2026-11-23T08:30:00.000Z\n2026-11-24T08:30:00.000Z\n");
  assert.equal(stderr, "At 09:30, Monday to Friday, Europe/Berlin\n");
  const refused = await ranWith(["schedule", "next", "every blue moon"]);
  assert.equal(refused.code, 2);
  assert.match(refused.stderr, /unknown word "blue"/);
});

test("job add --when answers with the schedule and its next three times", async (t) => {
  const next = ["2026-11-23T12:00:00.000Z", "2026-11-30T12:00:00.000Z", "2026-12-07T12:00:00.000Z"];
  const server = await fakeServer(t, {
    "POST /api/v1/jobs": { status: 201, body: { job_id: "a", status: "submitted" } },
    "GET /api/v1/jobs/a": { body: { schedule: { cron: "0 12 * * 1", timezone: "UTC" }, schedule_text: "At 12:00, Monday, UTC" } },
    "POST /api/v1/schedules/preview": { body: { results: [{ next }] } },
  });
  const { code, stderr } = await ranWith(["job", "add", "--id", "a", "--type", "noop", "--when", "Mondays at noon"], { env: server.env });
  assert.equal(code, 0, stderr);
  assert.deepEqual(server.asked[0]?.body, { job_id: "a", job_type: "noop", schedule: { when: "Mondays at noon" } });
  assert.match(stderr, /^At 12:00, Monday, UTC\n {2}Mon 2026-11-23 12:00:00 UTC.*\n {2}Mon 2026-11-30 .*\n {2}Mon 2026-12-07 .*\n$/);
});

test("an error about a schedule in words names no flag that wasn't given", async () => {
  const { stderr } = await ranWith(["schedule", "next", "every 3 days at 9:00, beginning with 2127-01-11 until 2127-01-10"]);
  assert.match(stderr, /^pawl: the schedule: no run is scheduled before /);
});
