// Draws random lists, filters and unfinished counts, and holds each list's headline against the rows.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  failuresHeadline,
  jobsHeadline,
  punctuationAfter,
  runsHeadline,
  type ListHeadline,
} from "../../src/dashboard/ui/list-headlines.ts";
import fc from "../support/fc.ts";

type Row = Readonly<Record<string, string>>;

const fields = {
  status: fc.constantFrom("running", "paused", "completed", "failed"),
  last: fc.constantFrom("completed", "failed", "unknown"),
  namespace: fc.constantFrom("shop", "finance"),
};
const anyRows = fc.array(fc.record(fields), { maxLength: 40, size: "max" });
const anyFilters = fc
  .record(fields)
  .chain((row) => fc.subarray(Object.entries(row)))
  .map((entries): Row => Object.fromEntries(entries));

/** What a reader takes each note to mean. */
const MEANINGS: Readonly<Record<string, Row>> = {
  "failed last time": { last: "failed" },
  "with an unknown result": { last: "unknown" },
  paused: { status: "paused" },
  "is paused": { status: "paused" },
  "are paused": { status: "paused" },
  failed: { status: "failed" },
  "of them failed": { status: "failed" },
};

function where(rows: readonly Row[], filters: Row): readonly Row[] {
  return rows.filter((row) => Object.entries(filters).every(([name, value]) => row[name] === value));
}

const active = (rows: readonly Row[]): readonly Row[] => rows.filter((row) => !["completed", "failed"].includes(row["status"] ?? ""));

function assertTrue({ text, notes }: ListHeadline, all: readonly Row[], filters: Row): void {
  const status = /\d (\w+) runs?/.exec(text)?.[1];
  // Unless the sentence mentions the search, it speaks of the whole cluster.
  const meant = where(all, /found|matching/.test(text) ? filters : status ? { status } : {});
  const said = text.startsWith("No ") ? 0 : Number(/\d+/.exec(text));
  assert.ok(text.startsWith("At least") ? said > 0 && said <= meant.length : said === meant.length, `${text} There are ${meant.length}.`);
  let isOfActive = false;
  for (const note of notes) {
    isOfActive ||= note.text === `Of the ${active(meant).length} unfinished`;
    if ([`Of the ${active(meant).length} unfinished`, `${meant.length - active(meant).length} finished`].includes(note.text)) continue;
    const scope = isOfActive ? active(all) : all;
    const [number, meaning] = [Number.parseInt(note.text, 10), MEANINGS[note.text.replace(/^\d+ /, "")]];
    assert.ok(meaning !== undefined && number > 0, note.text);
    assert.equal(number, where(isOfActive ? active(meant) : meant, meaning).length, note.text);
    if (note.filter)
      assert.equal(where(scope, { ...filters, [note.filter[0]]: note.filter[1] }).length, number, `the link of ${note.text}`);
  }
}

test("the headlines of jobs and runs are true, however far the node has counted, and their links list what they count", async () => {
  await fc.assert(
    fc.property(anyRows, anyFilters, fc.nat(60), (all, filters, scanned) => {
      const seen = where(all.slice(0, scanned), filters);
      const n = (filter: Row): number => where(seen, filter).length;
      const totals = { total: seen.length, complete: scanned >= all.length };
      const [failed, unknown] = [where(active(seen), { last: "failed" }).length, where(active(seen), { last: "unknown" }).length];
      const [paused, finished] = [n({ status: "paused" }), seen.length - active(seen).length];
      const jobs = jobsHeadline({ ...totals, failed, unknown, paused, finished, finishedFailed: n({ status: "failed" }) }, filters);
      for (const headline of [jobs, runsHeadline({ ...totals, failed: n({ status: "failed" }) }, filters)]) {
        if (headline === undefined) assert.ok(!totals.complete);
        else assertTrue(headline, all, filters);
      }
      if (totals.complete && paused > 0 && !filters["status"]) assert.match(JSON.stringify(jobs), /\d paused/);
      if (totals.complete && n({ status: "failed" }) > 0 && !filters["status"]) assert.match(JSON.stringify(jobs), /\d of them failed/);
      if (totals.complete && failed > 0 && !filters["last"]) assert.match(JSON.stringify(jobs), /\d failed/);
    }),
  );
});

test("the parts of one sentence add up to the total, although a failed job has finished too", () => {
  const types = [{ sleeping: 8, scheduled: 30 }] as never;
  const { text, notes = [] } =
    jobsHeadline({ total: 238, complete: true, finished: 200, failed: 0, unknown: 0, paused: 0 }, {}, 21, types) ?? {};
  const said = [text, ...notes.map((note, at) => note.text + punctuationAfter(notes, at))].join(" ");
  assert.equal(said, "238 jobs. 21 of them need you. 8 sleeping, 30 scheduled, 200 finished.");
});

test("the headline of failures is true, and a filter never makes it say that nothing needs you", async () => {
  await fc.assert(
    fc.property(anyRows, anyFilters, (all, filters) => {
      const found = where(all, filters);
      assertTrue(failuresHeadline(found.length, where(found, { status: "paused" }).length, filters), all, filters);
    }),
  );
});
