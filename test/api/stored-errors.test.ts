// The replicated state stores some errors in an old wording. Tests that callers get the current wording.

import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { REWORDINGS, shownRefusal } from "../../src/api/responses/stored-errors.ts";
import { PawlError } from "../../src/base/errors.ts";
import { ask, face } from "./harness.ts";

test("stored errors are reworded, and others are left alone", () => {
  const rows = [
    ["anna may see this job, but not change it so", "anna can see this job, but isn't allowed to make this change"],
    ["there are 100 alerts, which is all that fit; delete one", "the limit of 100 alerts has been reached; delete one"],
    ["9 jobs run after a, which is all that can", "the limit of 9 jobs that run after a has been reached"],
    ["shop has as many jobs as it may have, 2; delete some", "the namespace shop has reached its limit of 2 jobs; delete some"],
    ["job a has run and ended (completed); choose another job_id", "job a has already finished (completed); choose another job_id"],
    [
      "schedule.calendar: no due time is left: all are on days off of x",
      "schedule.calendar: no runs are left, because all fall on days off in x",
    ],
    ["all 5 live executions are in use; retry when some have ended", "the limit of 5 unfinished runs was reached; try again later"],
    ['there is no queue "job a has run and ended"', 'there is no queue "job a has run and ended"'],
  ] as const;
  for (const [stored, shown] of rows) assert.equal(shownRefusal(stored), shown);
});

test("apply still stores the texts that are reworded", () => {
  const folder = join(import.meta.dirname, "../../src/jobs");
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".ts"));
  const source = names.map((name) => readFileSync(join(folder, name), "utf8")).join("\n");
  const templates = [...source.matchAll(/`([^`\n]+)`/g)].map(([, text = ""]) => text.replaceAll(/\$\{[^}]*\}/g, "1"));
  const texts = templates.flatMap((text) => [text, `depends_on: ${text}`, `schedule.calendar: ${text}`]);
  assert.deepEqual(
    REWORDINGS.filter(([stored]) => !texts.some((text) => stored.test(text))),
    [],
  );
});

test("the API uses the current wording", async (t) => {
  const { api, backend } = await face();
  t.after(() => api.close());
  backend.failure = new PawlError("unprocessable", "depends_on: there is no job a; make it first", { field: "depends_on" });
  const response = await ask(api, "POST", "/api/v1/jobs", { job_type: "noop", schedule: { every: "PT1M" } });
  assert.equal(response.json<{ detail: string }>().detail, "depends_on: there is no job a; create it first");
});
