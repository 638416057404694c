// The search for a schedule's first run begins in 1970 if it has no start, and that is further from an anchor than any cron search goes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testPawl } from "../../src/testing/test-pawl.ts";

test("an interval in local time can have an end without a start", async () => {
  await using pawl = await testPawl({ jobs: [], now: "2027-01-08T00:00:00Z" });
  const submit = (end: string) => {
    const schedule = { every: "P14D", anchor: "2027-01-11T09:00", timezone: "Europe/Berlin", end_at: end };
    return pawl.client.jobs.submit({ job_id: "review", job_type: "noop", schedule });
  };
  await assert.rejects(submit("2027-01-10T00:00"), { field: "schedule.end_at", message: /no run is scheduled before Sun 2027-01-10/ });
  await submit("2027-06-30T00:00");
  assert.equal((await pawl.client.jobs.get("review")).next_run, "2027-01-11T08:00:00.000Z");
});
