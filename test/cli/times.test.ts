// Tests that times are printed in the local time zone on a terminal, and in UTC when output is piped or --json is used.

import assert from "node:assert/strict";
import { test } from "node:test";
import { instantOfShown, timesFor, withTimes } from "../../src/cli/format/timestamps.ts";
import { fakeServer, ranWith } from "./helpers.ts";

const at = "2026-11-21T23:30:00.000Z";
const terminal = { TZ: "Europe/Berlin", NO_COLOR: "1" };

test("a terminal shows the zone's abbreviation, or its offset if English has none", () => {
  const cases = [
    ["Europe/Berlin", at, "2026-11-22 00:30:00 CET"],
    ["America/Los_Angeles", at, "2026-11-21 15:30:00 PST"],
    ["Asia/Kathmandu", at, "2026-11-22 05:15:00 UTC+5:45"],
    ["UTC", at, "2026-11-21 23:30:00 UTC"],
    ["Europe/Berlin", "2026-10-25T00:30:00Z", "2026-10-25 02:30:00 CEST"],
    ["Europe/Berlin", "2026-10-25T01:30:00Z", "2026-10-25 02:30:00 CET"],
  ] as const;
  for (const [TZ, instant, shown] of cases) {
    assert.equal(timesFor(true, { TZ })(instant), shown);
    assert.equal(instantOfShown(shown, { TZ }), new Date(instant).toISOString());
  }
  assert.equal(instantOfShown("2026-11-22 00:30:00 PST", terminal), undefined);
  assert.equal(timesFor(true, { TZ: ":/etc/localtime" })(at), timesFor(true, {})(at));
  assert.equal(withTimes(`ended at ${at}, like ${at}`, timesFor(true, terminal)), `ended at 2026-11-22 00:30:00 CET, like ${at}`);
});

test("every time in a message is reformatted, unless it is quoted or meant to be typed", () => {
  const piped = timesFor(false, {});
  for (const word of ["at", "after", "is", "shows"]) assert.equal(withTimes(`${word} ${at}`, piped), `${word} 2026-11-21 23:30:00Z`);
  const kept = `got "${at}"; use --at ${at} or the anchor ${at}, not 2026-13-45T00:00:00.000Z`;
  assert.equal(withTimes(kept, piped), kept);
});

test("no command shows UTC at a terminal in Berlin, and none shows local time in a pipe", async (t) => {
  const made = { name: "x", grants: [], made_at: at, made_by: "me", expires_at: at };
  const job = { job_id: "a", status: "scheduled", next_run: at, schedule_time: at, schedule: null };
  const run = { execution_id: "c-1", job_id: "a", status: "failed", scheduled_at: at, end_time: at, put_aside: { at } };
  const busiest = [{ at, count: 1, jobs: [] }];
  const server = await fakeServer(t, {
    "GET /api/v1/jobs": { body: [job] },
    "GET /api/v1/jobs/a": { body: { ...job, schedule: { cron: "0 9 * * *", start_at: at } } },
    "GET /api/v1/executions": { body: [run] },
    "GET /api/v1/executions/c-1": { body: run },
    "GET /api/v1/dead-letters": { body: [{ job_id: "a", ended_at: at }] },
    "GET /api/v1/queues": { body: [{ name: "q", max_concurrent: null, rate_limit: null, oldest_due_at: at }] },
    "GET /api/v1/users": { body: [made] },
    "GET /api/v1/tokens": { body: [made] },
    "GET /api/v1/audit": { body: [{ at }] },
    "GET /api/v1/secrets": { body: [{ name: "s", readable: true, updated_at: at }] },
    "GET /api/v1/forecast": { body: { steps: [{ at, count: 1 }], busiest, whole: true } },
  });
  const env = { ...server.env, ...terminal };
  const lists = ["job", "execution", "dead-letter", "queue", "user", "token", "audit", "secret"].map((group) => `${group} ls`);
  for (const line of [...lists, "job get a", "execution get c-1", "forecast"]) {
    const [shown, piped] = [await ranWith(line.split(" "), { env, isTTY: true }), await ranWith(line.split(" "), { env })];
    assert.match(shown.stdout, /2026-11-22 00:30:00 CET/, `${line}: ${shown.stderr}`);
    assert.doesNotMatch(shown.stdout, /2026-11-21/, line);
    assert.match(piped.stdout, /2026-11-21 23:30:00Z/, line);
    assert.doesNotMatch(piped.stdout, /CET|2026-11-21(?! \d\d:\d\d:\d\dZ)/, line);
  }
  assert.deepEqual(JSON.parse((await ranWith(["execution", "get", "c-1", "--json"], { env, isTTY: true })).stdout), run);
});

test("schedule next shows the weekday, the schedule's time, your own if it differs, and the distance", async () => {
  const next = async (...words: readonly string[]): Promise<string> =>
    (await ranWith(["schedule", "next", "--count", "1", ...words], { env: terminal, isTTY: true })).stdout;
  assert.equal(await next("0 9 * * 1-5", "--tz", "Europe/Berlin"), "Mon 2026-11-23 09:00:00 Europe/Berlin, in 1 d 22 h\n");
  assert.equal(await next("0 10 * * *"), "Sat 2026-11-21 10:00:00 UTC (11:00:00 CET your time), in 30 min\n");
  const tokyo = "Sun 2026-11-22 03:00:00 Asia/Tokyo (Sat 19:00:00 CET your time), in 8 h 30 min\n";
  assert.equal(await next("CRON_TZ=Asia/Tokyo 0 3 * * *"), tokyo);
  assert.match(await next("0 9 * * *", "--after", "2026-11-20 09:30:00 CET"), /^Fri 2026-11-20 09:00:00 UTC .*, 1 d ago\n$/);
});
