// How the dashboard reads labels and numbers, and puts the API's fields into words.

import assert from "node:assert/strict";
import { test } from "node:test";
import { expandPatchPhrase } from "../../src/api/job-input/schedule.ts";
import { parseExactJson } from "../../src/base/values.ts";
import { bulkCommand, selectionOf } from "../../src/dashboard/actions/bulk-operations.ts";
import { formatLabels, parseLabels } from "../../src/dashboard/editor/draft.ts";
import { fieldLabel, refusalText, valueText } from "../../src/dashboard/format/api-words.ts";
import { searchIn, sharedFilters, withLabel } from "../../src/dashboard/ui/facets.ts";

test("every label narrows a list and a bulk operation alike", () => {
  const query = new URLSearchParams({ q: 'eu team="data science" tier=1', label: withLabel("note=x\nenv=prod", "note=a, b=c") });
  const labels = "env=prod,note=a\\, b=c,team=data science,tier=1";
  assert.partialDeepStrictEqual(sharedFilters(query), { match: "eu", labels });
  const none = { namespace: "", status: "", last: "", type: "", queue: "", due: "", owner: "" };
  const select = selectionOf({ ...none, ...searchIn(query) }, 0) ?? assert.fail();
  assert.deepEqual(select, { labels: { env: "prod", note: "a, b=c", team: "data science", tier: "1" }, match: "eu" });
  assert.match(bulkCommand("pause", select), /--select env=prod --label 'note=a, b=c' /);
  assert.equal(selectionOf({ ...none, search: "", label: "tier=1\ntier=2" }, 0), undefined);
});

test("a label's value may have commas and backslashes", () => {
  const labels = { note: "a, b=c,", path: "C:\\", team: "x" };
  assert.deepEqual(parseLabels(formatLabels(labels)), labels);
  assert.deepEqual(parseLabels("city=Paris, France, tier=1,"), { city: "Paris, France", tier: "1" });
});

test("a number that JSON would change is refused", () => {
  for (const text of ["12345678901234567890", '{"id": [-9007199254740993]}', "1e999"])
    assert.throws(() => parseExactJson(text), /write it as a string/);
  assert.deepEqual(parseExactJson('[9007199254740991, 0.1, 1e21, "12345678901234567890"]'), [
    2 ** 53 - 1,
    0.1,
    1e21,
    "12345678901234567890",
  ]);
});

test("fields, durations and refusals are put into words, and users' text stays", () => {
  const refusals = [
    ["rate_limit.count", "expected 1 to 1000000, got 0", "Rate limit: must be 1 to 1000000, not 0"],
    ["expires", "must be at most P521W3D", "Expiry: must be at most 3650 d"],
    ["heartbeat_timeout", 'must be at least PT0.5S, not "PT1M"', 'Heartbeat timeout: must be at least 500 ms, not "PT1M"'],
  ] as const;
  for (const [field, why, text] of refusals) assert.equal(refusalText(field, `${field}: ${why}`), text);
  assert.equal(refusalText("job_id", "P1D hasn't finished"), "P1D hasn't finished");
  const values = [
    ["timeout", "PT1H30M", "1 h 30 min"],
    ["timeout", "PT1H30S", "1h30s"],
    ["description", "PT1H30M", "PT1H30M"],
    ["schedule.anchor", "1970-01-01T00:00:00.000Z", undefined],
    ["schedule.end_at", "2030-01-01T00:00:00.000Z", "a time"],
  ] as const;
  for (const [field, value, text] of values)
    assert.equal(
      valueText(field, value, () => "a time"),
      text,
    );
  assert.deepEqual(["schedule.dst.gap", "labels.cost_center", "constructor"].map(fieldLabel), [
    "DST gap",
    "labels.cost_center",
    "constructor",
  ]);
});

test("an update in words keeps the DST policy for every schedule that has a local time", () => {
  const dst = { gap: "skip", overlap: "both" } as const;
  const rule = { cron: "30 2 * * *", timezone: "Europe/Berlin", dst };
  for (const current of [rule, { any_of: [rule, rule] }]) {
    const expand = (when: string) => expandPatchPhrase({ when }, current, 0);
    assert.deepEqual(
      expand("daily at 2:15; Sundays at 2:45").any_of?.map((each) => each.dst),
      [dst, dst],
    );
    assert.deepEqual([expand("daily at 2:15").dst, expand("every 7 minutes").dst], [dst, null]);
  }
});
