// The calendar API: what it accepts, how it normalizes dates, and how it explains invalid input.

import assert from "node:assert/strict";
import { test } from "node:test";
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
