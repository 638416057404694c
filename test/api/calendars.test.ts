// The calendar API: what it accepts, how it normalizes dates, and how it explains invalid input.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conditions } from "../../src/jobs/health/conditions.ts";
import type { HealthFacts } from "../../src/jobs/health/facts.ts";
import { ask, face } from "./harness.ts";

const path = "/api/v1/calendars/de-by";

test("a calendar is set whole, listed with its next holidays, and deleted", async () => {
  const { api } = await face();
  const christmas = ["Christmas", "Closed"].map((name) => ({ date: "2026-12-25", name }));
  const dates = [{ date: "2027-01-01", name: "New Year" }, ...christmas];
  const set = await ask(api, "PUT", path, { dates, weekend: ["SUN", "SAT"] });
  const expected = {
    name: "de-by",
    weekend: ["SUN", "SAT"],
    dates: [
      { date: "2026-12-25", name: "Christmas, Closed" },
      { date: "2027-01-01", name: "New Year" },
    ],
    updated_at: "1970-01-01T00:00:00.000Z",
    updated_by: "admin",
  };
  assert.deepEqual([set.statusCode, set.json()], [200, expected]);
  assert.deepEqual((await ask(api, "GET", path)).json(), expected);
  assert.equal((await ask(api, "GET", "/api/v1/calendars")).json()[0].days, 2);
  assert.deepEqual((await ask(api, "DELETE", path)).json(), { status: "deleted", calendar: "de-by" });
  assert.equal((await ask(api, "DELETE", path)).statusCode, 404);
});

test("changing a calendar reports the jobs left with no due times", async () => {
  const { api, backend } = await face();
  backend.stopped = [{ jobId: "a" }, { jobId: "b" }];
  const set = await ask(api, "PUT", path, { weekend: ["SAT", "SUN"] });
  assert.deepEqual(set.json().never_due, { count: 2, job_ids: ["a", "b"] });
  assert.deepEqual((await ask(api, "GET", "/api/v1/calendars")).json()[0].never_due, { count: 2, job_ids: ["a", "b"] });
});

test("an invalid calendar is rejected with the field and an example", async () => {
  const { api, backend } = await face();
  const refusals: readonly (readonly [unknown, RegExp])[] = [
    [{ dates: [{ date: "2026-02-30" }] }, /dates\[0\]\.date: 2026-02-30 is not a valid date; use a date like 2026-12-25/],
    [{ dates: [{ date: "25.12.2026" }] }, /dates/],
    [{ dates: ["2026-12-25"] }, /dates/],
    [{ weekend: ["Saturday"] }, /weekend/],
    [{ dates: Array.from({ length: 4097 }, () => ({ date: "2026-12-25" })) }, /dates.*4,?096/],
  ];
  for (const [body, why] of refusals) {
    const response = await ask(api, "PUT", path, body);
    assert.equal(response.statusCode, 400, response.body);
    assert.match(response.json().detail, why);
  }
  assert.equal(backend.changes.length, 0);
  await ask(api, "PUT", path, { dates: [{ date: "2026-12-25" }] });
  assert.match((await ask(api, "GET", "/api/v1/calendars/de-bx")).json().detail, /did you mean de-by\?/);
});

test("a new job can't use a calendar that has run out, and health warns before one in use does", async () => {
  const { api } = await face();
  const submit = async (dates: readonly object[]): Promise<string> => {
    await ask(api, "PUT", path, { dates, weekend: ["SUN"] });
    return (await ask(api, "POST", "/api/v1/jobs", { job_type: "noop", schedule: { cron: "0 9 * * *", calendar: { name: "de-by" } } }))
      .body;
  };
  assert.match(await submit([{ date: "2020-12-25" }]), /de-by has no holidays after 2020-12-25/);
  assert.match(await submit([{ date: "2020-12-25" }, { date: "2099-01-01" }]), /submitted/);
  assert.match(await submit([]), /submitted/);
  const warningsAt = (day: string): number => {
    const rest = { hasMajority: true, isPaused: false, members: [], undeliveredAlerts: [], withdrawn: [] };
    const facts: HealthFacts = { ...rest, nowMs: Date.parse(day), calendarEnds: [{ name: "de-by", date: "2026-12-26" }] };
    return conditions.calendar_ends.find(facts).length;
  };
  assert.deepEqual(["2026-12-01", "2026-12-20", "2027-03-01"].map(warningsAt), [0, 1, 1]);
});
